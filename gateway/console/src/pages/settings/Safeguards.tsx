/** What a schema needs for safe messages: a consent purpose, and its answers. */
import type { SchemaEdit, SchemaPreview } from 'openapi';
import type { JSX, RenderableProps } from 'preact';
import { post } from '../../core/api';
import * as format from '../../core/format';
import { useAction, useLoad } from '../../core/load';
import { serverText } from '../../core/refusals';
import { href } from '../../core/route';
import type { Schema } from '../../core/schema';
import { may } from '../../core/session';
import { sentences, texts } from '../../core/texts';
import { consentName } from '../../core/words';
import { quotedPath } from '../../editor/tokens';
import { Button } from '../../ui/controls';
import { Failure, Loaded, Notice, toast } from '../../ui/states';
import { applyEdit } from './applying';

const t = texts({
  applied: ['The schema is changed.', '数据模型已更新。'],
  noPurpose: [
    'No consent is recorded for this channel, so its messages also reach members who have said no.',
    '系统尚未记录该渠道的授权，已拒收的会员也会收到消息。',
  ],
  addPurpose: [(name: string) => `Add the consent “${name}”`, (name: string) => `添加授权用途“${name}”`],
  askPurpose: [
    (name: string) => `Ask an admin to add the consent “${name}”, under Settings, Fields.`,
    (name: string) => `请联系管理员，在“设置 > 字段”中添加授权用途“${name}”。`,
  ],
  nobody: [
    (name: string) => `No member has the consent “${name}” yet, so nobody gets this message.`,
    (name: string) => `还没有会员授权“${name}”，因此没有人会收到消息。`,
  ],
  tagged: [
    (n: string, tag: string) => `Members who have only the tag ${tag}, which is no consent: ${n}.`,
    (n: string, tag: string) => `有 ${n} 位会员只有标签 ${tag}，标签不等于授权。`,
  ],
  again: [
    'If your list of members has a column for it, import that column again. Each yes and no is then recorded.',
    '如果会员名单中有授权列，请再次导入该列，同意和拒收都会被记录。',
  ],
  import: ['Import the column of consents', '导入授权列'],
  askImport: ['Ask an admin to import it.', '请联系管理员导入。'],
});

interface OfferProps {
  schema: Schema;
  /** The button's text. */
  label: string;
  /** Stands in its place if the account cannot make the change. */
  ask: string;
  /** Undefined: it takes an edit by hand. */
  readEdit: (signal: AbortSignal) => Promise<SchemaEdit | undefined>;
  /** In the page's own words, in place of the preview's. */
  effects?: string;
  onApplied: () => void;
}

const effectsOf = ({ changes, changes_parts, notes, notes_parts }: SchemaPreview): string =>
  sentences(
    ...changes.map((text, i) => serverText(text, changes_parts?.[i])),
    ...notes.map((text, i) => serverText(text, notes_parts?.[i])),
  );

/** A change of the schema in one click, beside its effects. */
export function Offer({ schema, label, ask, readEdit, effects, onApplied }: OfferProps): JSX.Element {
  const read = async (signal: AbortSignal): Promise<{ edit?: SchemaEdit; preview?: SchemaPreview }> => {
    const edit = may('design') ? await readEdit(signal) : undefined;
    return { edit, preview: edit && (await post<SchemaPreview>('/v1/schema/preview', edit, signal)) };
  };
  const load = useLoad(read, [ask, schema.version]);
  const apply = useAction(async () => {
    const { edit, preview } = load.data ?? {};
    await applyEdit({ ...edit }, preview, load.reload);
    toast(t.applied);
    onApplied();
  });
  const offer = ({ preview }: { preview?: SchemaPreview }): JSX.Element =>
    preview?.refused.length === 0 ? (
      <div class="row">
        <Button little busy={apply.isBusy} onClick={apply.run}>
          {label}
        </Button>
        <span class="small">{effects ?? effectsOf(preview)}</span>
      </div>
    ) : (
      <p>{ask}</p>
    );
  return (
    <>
      <Loaded load={load}>{offer}</Loaded>
      {apply.error && <Failure error={apply.error} />}
    </>
  );
}

export const Warning = ({ children }: RenderableProps<object>): JSX.Element => (
  <Notice tone="warn">
    <div class="stack tight">{children}</div>
  </Notice>
);

interface PurposeProps {
  schema: Schema;
  /** Of marketing, such as sms. */
  channel: string;
  effects?: string;
  onAdded: (name: string) => void;
}

export function PurposeOffer({ schema, channel, effects, onAdded }: PurposeProps): JSX.Element {
  const name = `marketing.${channel}`;
  return (
    <Offer
      {...{ schema, effects }}
      label={t.addPurpose(consentName(name))}
      ask={t.askPurpose(consentName(name))}
      readEdit={() => Promise.resolve({ add: { consents: { marketing: [channel] } } })}
      onApplied={() => onAdded(name)}
    />
  );
}

export const NoPurpose = (props: PurposeProps): JSX.Element => (
  <Warning>
    <p>{t.noPurpose}</p>
    <PurposeOffer {...props} />
  </Warning>
);

/** An import makes these tags of a column whose consent the schema lacks. */
const TAGS: Record<string, string> = { 'marketing.sms': 'sms', 'marketing.email': 'newsletter' };

/** Shows while nobody has the consent, or fewer people than have only its tag. */
export function Unanswered({ consent }: { consent: string }): JSX.Element | null {
  const [holds, tag] = [`consent(${quotedPath(consent)})`, TAGS[consent]];
  const count = async (expr: string, signal: AbortSignal): Promise<number> =>
    (await post<{ count: number }>('/v1/segments/count', { expr }, signal)).count;
  const { data } = useLoad(
    async (signal) => ({
      holders: await count(holds, signal),
      tagged: tag ? await count(`tag(${tag}) and not ${holds}`, signal) : 0,
    }),
    [consent],
  );
  if (!data || data.holders > data.tagged) return null;
  const facts = [
    data.holders === 0 && t.nobody(consentName(consent)),
    tag && data.tagged > 0 && t.tagged(format.number(data.tagged), tag),
  ];
  return (
    <Warning>
      <p>{sentences(...facts, t.again)}</p>
      <p>{may('import') ? <a href={href('data', 'import', 'consents')}>{t.import}</a> : t.askImport}</p>
    </Warning>
  );
}
