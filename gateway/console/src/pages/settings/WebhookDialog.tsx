import type { WebhookChange, WebhookEntry } from 'openapi';
import type { JSX } from 'preact';
import { call } from '../../core/api';
import type { Catalogue } from '../../core/catalogue';
import type { Lines } from '../../core/saving';
import { common, texts } from '../../core/texts';
import { consentName, menuName, menuNamespace, valueName } from '../../core/words';
import { Check, Checks, Choice, type Choices, Entry } from '../../ui/fields';
import { Notice } from '../../ui/states';
import { ChangeDialog, type FormProps, pathOf, SecretDialog, useEntrySave, useSecret } from './changes';
import { type Bind, choicesOf, including, numberOf, useDraft } from './inputs';
import { words } from './words';

const t = texts({
  nameRule: ['A lower-case letter, then also digits and _.', '以小写字母开头，可含数字和下划线。'],
  add: ['New webhook', '新建推送'],
  subject: ['Posts', '推送内容'],
  url: ['URL', '推送地址'],
  allowed: [(all: string) => `Allowed: ${all}`, (all: string) => `允许的地址：${all}`],
  kept: ['Empty: it stays', '留空表示不变'],
  segment: ['Audience', '人群'],
  ids: ['Identities to send', '附带的识别号'],
  consent: ['Required consent', '所需授权'],
  from: ['Begins with', '起点'],
  now: ['Changes from now on', '仅推送今后的变动'],
  start: ['All present members', '先推送现有全部会员'],
  aside: ['Most refused posts to set aside', '最多搁置的失败条数'],
  parallel: ['Posts at a time', '同时发送的请求数'],
  timeout: ['Timeout in seconds', '超时（秒）'],
  posts: ['Most posts for one person', '每人最多推送次数'],
  per: ['Within, such as 7d or 24h', '在多长时间内（7d 即 7 天，24h 即 24 小时）'],
  newSecret: ['Replace the secret', '更换签名密钥'],
  restart: ['Begin again', '重新开始'],
  drops: ['It begins again, and undelivered changes are dropped.', '保存后将重新开始，尚未推送的变动会被丢弃。'],
  secretOf: [(name: string) => `The secret of ${name}`, (name: string) => `${name} 的签名密钥`],
  signs: ['The receiver checks each post’s signature with it.', '接收方用它校验每次推送的签名。'],
});
export { t as webhookWords };

export const audienceName = (name: string): string => valueName('segment', name);
export const NAME = '[a-z][a-z0-9_]*';

export const subjects = texts({
  segment: ['Entries and exits of an audience', '进入或离开人群'],
  fields: ['Changes of fields', '字段变动'],
  steps: ['Messages of automations', '自动化的消息'],
});

export const subjectOf = (hook: Partial<WebhookEntry>): keyof typeof subjects =>
  hook.segment ? 'segment' : hook.fields ? 'fields' : 'steps';

type Draft = Record<'name' | 'url' | 'subject' | 'segment' | 'consent' | 'from', string> &
  Record<'aside' | 'parallel' | 'timeout' | 'posts' | 'per', string> &
  Record<'fields' | 'ids', string[]> &
  Record<'newSecret' | 'restart', boolean>;

const draftOf = (hook?: Partial<WebhookEntry>): Draft => ({
  name: hook?.name ?? '',
  url: '',
  subject: hook ? subjectOf(hook) : 'segment',
  segment: hook?.segment ?? '',
  fields: hook?.fields ?? [],
  consent: hook?.consent ?? '',
  ids: hook?.ids ?? [],
  from: hook?.from ?? 'now',
  aside: String(hook?.set_aside ?? 0),
  parallel: String(hook?.parallel ?? 8),
  timeout: String(hook?.timeout_seconds ?? 15),
  posts: String(hook?.cap?.posts ?? ''),
  per: hook?.cap?.per ?? '7d',
  newSecret: !hook,
  restart: false,
});

/** A change of these restarts the webhook. */
const watchedBy = (draft: Draft): object => ({
  segment: draft.subject === 'segment' ? draft.segment : undefined,
  fields: draft.subject === 'fields' ? draft.fields : undefined,
  consent: draft.consent || undefined,
});

const bodyOf = (draft: Draft): object => ({
  ...watchedBy(draft),
  url: draft.url || undefined,
  ids: draft.ids.length ? draft.ids : undefined,
  parallel: numberOf(draft.parallel),
  timeout_seconds: numberOf(draft.timeout),
  new_secret: draft.newSecret || undefined,
  ...(draft.subject === 'steps'
    ? draft.posts && { cap: { posts: Number(draft.posts), per: draft.per } }
    : { from: draft.from, set_aside: numberOf(draft.aside), restart: draft.restart }),
});

export const webhookLines = (hook: Partial<WebhookEntry>): Lines => [
  [common.name, hook.name ?? ''],
  [t.url, hook.host ? new URL(hook.host).origin : ''],
  [t.subject, hook.segment ? audienceName(hook.segment) : (hook.fields?.map(menuName).join(', ') ?? subjects.steps)],
  [t.consent, hook.consent ? consentName(hook.consent) : ''],
  [t.ids, hook.ids?.map(menuNamespace).join(', ') ?? ''],
  [t.from, subjectOf(hook) === 'steps' ? '' : t[hook.from ?? 'now']],
  [t.aside, String(hook.set_aside ?? 0)],
  [t.posts, hook.cap ? `${hook.cap.posts} / ${hook.cap.per}` : ''],
  [t.parallel, String(hook.parallel ?? 8)],
  [t.timeout, String(hook.timeout_seconds ?? 15)],
];

const optional = (all: string[], word: (name: string) => string, chosen: string): Choices =>
  including([['', common.none], ...all.map((name): [string, string] => [name, word(name)])], [chosen]);

function Consent({ bind, catalogue }: { bind: Bind<Draft>; catalogue: Catalogue }): JSX.Element {
  const consents = optional(catalogue.schema.consents ?? [], consentName, bind('consent').value);
  return <Choice label={t.consent} choices={consents} {...bind('consent')} />;
}

function Content({ draft, bind, catalogue }: { draft: Draft; bind: Bind<Draft>; catalogue: Catalogue }): JSX.Element {
  const { schema, traits, segments } = catalogue;
  const level: Choices = schema.levels.length ? [['level', words.level]] : [];
  const fields = including([...choicesOf([...schema.traits, ...traits]), ...level], draft.fields);
  const ids = including(choicesOf(schema.identities, menuNamespace), draft.ids);
  return (
    <>
      <div class="settings-grid">
        <Choice label={t.subject} choices={Object.entries(subjects)} {...bind('subject')} />
        {draft.subject === 'segment' && (
          <Choice label={t.segment} choices={optional(segments, audienceName, draft.segment)} {...bind('segment')} />
        )}
        <Consent bind={bind} catalogue={catalogue} />
      </div>
      {draft.subject === 'fields' && (
        <Checks title={words.fields} options={fields} values={draft.fields} onChange={bind('fields').onChange} />
      )}
      <Checks title={t.ids} options={ids} values={draft.ids} onChange={bind('ids').onChange} />
    </>
  );
}

const Delivery = ({ bind }: { bind: Bind<Draft> }): JSX.Element => (
  <div class="settings-grid">
    {bind('subject').value === 'steps' ? (
      <>
        <Entry type="number" label={t.posts} {...bind('posts')} />
        <Entry label={t.per} {...bind('per')} />
      </>
    ) : (
      <>
        <Choice label={t.from} choices={Object.entries({ now: t.now, start: t.start })} {...bind('from')} />
        <Entry type="number" label={t.aside} {...bind('aside')} />
      </>
    )}
    <Entry type="number" label={t.parallel} {...bind('parallel')} />
    <Entry type="number" label={t.timeout} {...bind('timeout')} />
  </div>
);

type Props = FormProps<WebhookEntry> & { catalogue: Catalogue; targets: string[] };

export function WebhookDialog({ entry, catalogue, targets, onClose }: Props): JSX.Element {
  const [draft, bind] = useDraft(draftOf(entry));
  const [secret, finish] = useSecret(onClose);
  const { name } = draft;
  const save = useEntrySave('webhooks', { entry, name, linesOf: webhookLines, rewrites: draft.newSecret });
  const change = async (): Promise<void> => {
    const mine = webhookLines({ ...bodyOf(draft), name, host: draft.url || entry?.host });
    const put = (version: number): Promise<WebhookChange> =>
      call('PUT', pathOf('webhooks', name), { ...bodyOf(draft), version });
    finish((await save(mine, put))?.secret);
  };
  if (secret) return <SecretDialog title={t.secretOf(draft.name)} text={secret} hint={t.signs} onClose={onClose} />;
  const hasPosition = entry && subjectOf(entry) !== 'steps';
  const restarts = draft.restart || JSON.stringify(watchedBy(draft)) !== JSON.stringify(watchedBy(draftOf(entry)));
  const disabled = draft.subject === 'segment' ? !draft.segment : draft.subject === 'fields' && !draft.fields.length;
  const hint = t.allowed(targets.join(', ') || common.none);
  return (
    <ChangeDialog title={entry ? words.edit(entry.name) : t.add} disabled={disabled} change={change} onClose={onClose}>
      <div class="settings-grid">
        {!entry && <Entry required pattern={NAME} label={common.name} hint={t.nameRule} {...bind('name')} />}
        <Entry type="url" required={!entry} label={t.url} hint={hint} placeholder={entry && t.kept} {...bind('url')} />
      </div>
      <Content draft={draft} bind={bind} catalogue={catalogue} />
      <Delivery bind={bind} />
      {entry && <Check label={t.newSecret} checked={draft.newSecret} onChange={bind('newSecret').onChange} />}
      {hasPosition && <Check label={t.restart} checked={draft.restart} onChange={bind('restart').onChange} />}
      {hasPosition && restarts && <Notice tone="warn">{t.drops}</Notice>}
    </ChangeDialog>
  );
}
