/** The dialogs that change an account, a source, a webhook or a channel. */
import { Copy, Pencil, Trash2 } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError, get, send } from '../../core/api';
import { useAction } from '../../core/load';
import { FieldError, type Lines, type Save, useSave } from '../../core/saving';
import { session } from '../../core/session';
import { common, texts } from '../../core/texts';
import { Button, Dialog } from '../../ui/controls';
import { Badge, type Column } from '../../ui/data';
import { Entry } from '../../ui/fields';
import { Notice, toast } from '../../ui/states';
import { useUses } from '../../ui/Uses';
import { words } from './words';

const t = texts({
  password: ['Your own password', '您的登录密码'],
  why: ['Confirm that it is you. This lasts five minutes.', '请验证身份后再提交，5 分钟内无需再次输入。'],
  once: ['Copy it now. It is never shown again.', '请立即复制并妥善保存，关闭后将无法再次查看。'],
  copy: ['Copy', '复制'],
  copied: ['Copied', '已复制'],
  inFile: ['In a file', '文件配置'],
  deleted: ['Deleted.', '已删除。'],
  accounts: ['Its sessions end at once.', '该账号将立即退出登录，且无法再登录。'],
  sources: ['Its key stops working at once.', '其密钥将立即失效，使用该密钥的系统将无法再接入。'],
  channels: ['Messages that use it will wait.', '用到该通道的消息将一直等待，不会发出。'],
  webhooks: [
    'Undelivered changes are dropped. Automations that post to it will wait.',
    '尚未推送的变动将被丢弃；用到它的自动化步骤将一直等待。',
  ],
});

export type Kind = 'accounts' | 'sources' | 'webhooks' | 'channels';

export interface Stored {
  name: string;
  origin: 'file' | 'cluster';
  version?: number;
  author?: string;
}

export const pathOf = (kind: Kind, name: string): string => `/v1/${kind}/${encodeURIComponent(name)}`;

async function readEntry<E extends Stored>(kind: Kind, name: string): Promise<E | undefined> {
  if (kind === 'accounts' || kind === 'sources') return get(pathOf(kind, name));
  return (await get<Record<Kind, E[]>>(`/v1/${kind}`))[kind].find((entry) => entry.name === name);
}

interface Edited<E> extends Pick<FormProps<E>, 'entry'> {
  name: string;
  linesOf: (entry: E) => Lines;
  /** The answer holds a secret. */
  rewrites?: boolean;
}

export function useEntrySave<E extends Stored>(kind: Kind, { entry, name, linesOf, rewrites }: Edited<E>): Save {
  const read = async (): Promise<{ version: number; lines: Lines; isForeign: boolean } | null> => {
    const now = await readEntry<E>(kind, name);
    if (!now) return null;
    const isForeign = now.author !== `account:${session.value?.name ?? ''}`;
    return { version: now.origin === 'file' ? -1 : (now.version ?? 0), lines: linesOf(now), isForeign };
  };
  const taken = (): Error => new FieldError(common.name, common.taken);
  return useSave({ version: entry?.version ?? 0, read, rewrites, taken });
}

interface ChangeProps {
  title: string;
  deletes?: boolean;
  disabled?: boolean;
  change: () => Promise<void>;
  onClose: () => void;
  children: ComponentChildren;
}

/** Asks for the admin's password if the gateway does, and stays open for an answer that may hold a secret. */
export function ChangeDialog({ title, deletes, disabled, change, onClose, children }: ChangeProps): JSX.Element {
  const [password, setPassword] = useState<string>();
  const isAsked = password !== undefined;
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => box.current?.querySelector('input')?.focus(), [isAsked]);
  const action = useAction(async () => {
    if (isAsked) await send('POST', '/v1/confirm', { password });
    setPassword(undefined);
    await change().catch((error: unknown) => {
      if (!(error instanceof ApiError && error.code === 'needs_password')) throw error;
      setPassword('');
    });
  });
  const text = deletes ? common.delete : common.save;
  const confirm = { ...action, text, danger: deletes, disabled };
  return (
    <Dialog title={title} wide={!deletes} staysOpen={action.isBusy} confirm={confirm} onClose={onClose}>
      {children}
      {isAsked && (
        <Notice tone="accent">
          <div ref={box}>
            <Entry
              required
              type="password"
              autocomplete="current-password"
              label={t.password}
              hint={t.why}
              value={password}
              onChange={setPassword}
            />
          </div>
        </Notice>
      )}
    </Dialog>
  );
}

/** Browsers have a clipboard only over https and on loopback. A click selects the text anywhere. */
export function Secret({ text }: { text: string }): JSX.Element {
  const [isCopied, setCopied] = useState(false);
  const copy = useAction(() => navigator.clipboard.writeText(text).then(() => setCopied(true)));
  return (
    <>
      <Notice tone="warn">{t.once}</Notice>
      <div class="row">
        <pre class="settings-code settings-secret grow">{text}</pre>
        {isSecureContext && (
          <Button icon={Copy} onClick={copy.run}>
            {isCopied ? t.copied : t.copy}
          </Button>
        )}
      </div>
    </>
  );
}

export const SecretDialog = (props: Record<'title' | 'text' | 'hint', string> & FormProps<never>): JSX.Element => (
  <Dialog title={props.title} onClose={props.onClose}>
    <Secret text={props.text} />
    <p class="muted">{props.hint}</p>
  </Dialog>
);

export interface FormProps<E> {
  /** Absent: a new one. */
  entry?: E;
  onClose: () => void;
}

/** The secret that a save has returned, and the function that takes it. Without one, that closes the form. */
export function useSecret(onClose: () => void): [string | undefined, (secret?: string) => void] {
  const [secret, setSecret] = useState<string>();
  const finish = (): void => {
    toast(words.saved);
    onClose();
  };
  return [secret, (made) => (made ? setSecret(made) : finish())];
}

type RemovalProps<E> = Required<FormProps<E>> & Pick<Edited<E>, 'linesOf'> & { kind: Kind };

function Removal<E extends Stored>({ kind, entry, linesOf, onClose }: RemovalProps<E>): JSX.Element {
  const save = useEntrySave(kind, { entry, name: entry.name, linesOf });
  const uses = useUses(kind, kind === 'channels' || kind === 'webhooks' ? entry.name : undefined);
  const change = async (): Promise<void> => {
    await save(null, (version) => send('DELETE', `${pathOf(kind, entry.name)}?version=${version}`));
    toast(t.deleted);
    onClose();
  };
  return (
    <ChangeDialog deletes title={words.remove(entry.name)} disabled={uses.isLoading} change={change} onClose={onClose}>
      <p>{t[kind]}</p>
      {uses.list}
    </ChangeDialog>
  );
}

/** The list lacks the restrictions of an entry that the gateway cannot parse, so an edit would drop them. */
const isReadable = (entry: Stored): boolean => !('usable' in entry) || 'role' in entry || 'rights' in entry;

interface Changes<E> {
  add: () => void;
  /** Each row's buttons. */
  column: Column<E>;
  dialog: ComponentChildren;
}

/** A cancelled dialog reloads the list too, since it may have met a newer version. */
export function useChanges<E extends Stored>(
  kind: Kind,
  reload: () => void,
  form: (props: FormProps<E>) => ComponentChildren,
  linesOf: (entry: E) => Lines = () => [],
): Changes<E> {
  const [open, setOpen] = useState<{ entry?: E; removed?: E }>();
  const onClose = (): void => {
    setOpen(undefined);
    reload();
  };
  const cell = (entry: E): JSX.Element =>
    entry.origin === 'file' ? (
      <Badge>{t.inFile}</Badge>
    ) : (
      <>
        {isReadable(entry) && (
          <Button little kind="quiet" icon={Pencil} label={words.edit(entry.name)} onClick={() => setOpen({ entry })} />
        )}
        <Button
          little
          kind="quiet"
          icon={Trash2}
          label={words.remove(entry.name)}
          onClick={() => setOpen({ removed: entry })}
        />
      </>
    );
  const removal = open?.removed && <Removal {...{ kind, linesOf, onClose }} entry={open.removed} />;
  return {
    add: () => setOpen({}),
    column: { title: '', cell, number: true },
    dialog: removal ?? (open && form({ entry: open.entry, onClose })),
  };
}
