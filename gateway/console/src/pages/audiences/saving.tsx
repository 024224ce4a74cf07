/** Reading, saving and deleting an audience's definition. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, call, get } from '../../core/api';
import type { SegmentDefinitions } from '../../core/catalogue';
import { useAction } from '../../core/load';
import { go } from '../../core/route';
import { common, texts } from '../../core/texts';
import { valueName } from '../../core/words';
import { Dialog, Field } from '../../ui/controls';
import { Sentence } from '../../ui/Sentence';
import { Notice, toast } from '../../ui/states';
import { useEdit } from '../automations/Entrants';

const t = texts({
  title: ['Save the audience', '保存人群'],
  follows: [
    'A saved audience follows the data: members enter and exit by themselves.',
    '已保存的人群随数据实时更新，会员自动进出。',
  ],
  long: ['A name has at most 64 letters, or 21 Chinese characters.', '名称最多 21 个汉字或 64 个字母。'],
  replace: ['Replace', '覆盖'],
  exists: [
    'An audience of this name exists. Replacing it also changes all that use it, such as other audiences and webhooks.',
    '已有同名人群。覆盖后，引用它的其他人群和数据推送也会随之改变。',
  ],
  saved: [(name: string) => `Saved “${name}”`, (name: string) => `已保存“${name}”`],
  delete: [(name: string) => `Delete “${name}”?`, (name: string) => `删除“${name}”？`],
  lost: [
    'Its condition and its daily sizes are deleted. The members stay.',
    '将删除该人群的条件和每日人数记录，会员数据不受影响。',
  ],
  deleted: [(name: string) => `Deleted “${name}”`, (name: string) => `已删除“${name}”`],
});

export type Saved = SegmentDefinitions['segments'][number];

export const pathOf = (name: string): string => `/v1/segments/${encodeURIComponent(name)}`;

/** null: there is none of this name. */
export async function readSaved(name: string, signal?: AbortSignal): Promise<Saved | null> {
  try {
    return (await get<SegmentDefinitions>(pathOf(name), signal)).segments[0] ?? null;
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return null;
    throw error;
  }
}

interface SaveProps {
  expr: string;
  proposal?: string;
  onSaved: (name: string) => void;
  onClose: () => void;
}

export function SaveDialog({ expr, proposal = '', onSaved, onClose }: SaveProps): JSX.Element {
  const [typed, setTyped] = useState(proposal);
  const [found, setFound] = useState<Saved>();
  const name = typed.trim();
  const old = found?.name === name ? found : undefined;
  const isLong = new TextEncoder().encode(name).length > 64;
  const edit = useEdit(pathOf(name), { expr });
  const save = useAction(async () => {
    const present = await readSaved(name);
    const replaces = present && present.expr !== expr;
    if (replaces && ((await edit.ask()) || present.expr !== old?.expr)) return setFound(present);
    await edit.save();
    toast(t.saved(name));
    return onSaved(name);
  });
  // A browser takes "." and ".." in a path for folders.
  const disabled = isLong || /^\.{0,2}$/.test(name);
  const confirm = { ...save, text: old ? t.replace : common.save, danger: old !== undefined, disabled };
  return (
    <Dialog title={t.title} onClose={onClose} confirm={confirm}>
      <Field label={common.name} hint={isLong ? t.long : t.follows}>
        <input
          value={typed}
          onFocus={(event) => event.currentTarget.select()}
          aria-invalid={isLong}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </Field>
      {old && (
        <Notice tone="warn">
          <p>{t.exists}</p>
          <Sentence text={old.expr} />
        </Notice>
      )}
      {edit.notice}
    </Dialog>
  );
}

export function DeleteDialog({ name, onClose }: { name: string; onClose: () => void }): JSX.Element {
  const shown = valueName('segment', name);
  const drop = useAction(async () => {
    await call('DELETE', pathOf(name));
    toast(t.deleted(shown));
    go('audiences');
  });
  return (
    <Dialog title={t.delete(shown)} onClose={onClose} confirm={{ ...drop, text: common.delete, danger: true }}>
      <p>{t.lost}</p>
    </Dialog>
  );
}
