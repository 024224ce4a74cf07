/** A template as one member would read it, with its length and its cost. */
import type { TemplatePreview } from 'openapi';
import type { JSX } from 'preact';
import { post } from '../../core/api';
import * as format from '../../core/format';
import { canBeGiven, readKinds } from '../../core/kinds';
import { useLoad, useSettled } from '../../core/load';
import { ANY_ORDER, readTop } from '../../core/sample';
import { session } from '../../core/session';
import { Store, useStore } from '../../core/store';
import { sentences, texts } from '../../core/texts';
import { quoted } from '../../editor/tokens';
import { Failure, Notice } from '../../ui/states';
import { laneName } from '../automations/Journey';
import { stepName } from '../automations/parts';
import { reasonName } from '../automations/reasons';
import type { Gift } from '../automations/tree';
import { Brief } from '../person/Brief';
import { Search } from '../person/Search';
import { type Channel, type TemplateDefinition, templatePath } from './answers';
import './messages.css';

const t = texts({
  title: ['Preview', '消息预览'],
  blank: ['The message appears here.', '这里显示会员收到的消息。'],
  member: ['Preview for another member', '换一位会员预览'],
  size: [
    (length: number, parts: number, cost: string) => `${length} characters · billed as ${parts} · ${cost} a member`,
    (length: number, parts: number, cost: string) => `${length} 字 · 按 ${parts} 条计费 · 每人 ${cost}`,
  ],
  skipped: [(why: string) => `This member would not get it: ${why}`, (why: string) => `这位会员不会收到：${why}`],
  cut: [
    (value: string, most: number) => `“${value}” was cut to ${most} characters.`,
    (value: string, most: number) => `“${value}”已截短为 ${most} 个字。`,
  ],
  page: [(page: string) => `Opens ${page}`, (page: string) => `点击后打开 ${page}`],
  anyCoupon: ['The coupon is only an example.', '优惠券仅为示例。'],
  days: [
    (day: string) => `The coupon’s dates are as if it were given on ${day}.`,
    (day: string) => `优惠券的日期按 ${day} 发放计算。`,
  ],
  number: ['The coupon’s number is only an example.', '券码仅为示例。'],
  order: ['This member’s last order stands as an example.', '订单以这位会员最近的一笔为例。'],
  noCoupon: ['Members who get no coupon before this step do not get the message.', '在此步骤之前没有得到优惠券的会员，不会收到这条消息。'],
  nobody: ['No member can be reached yet, so these values are examples.', '还没有可触达的会员，以上为示例内容。'],
});

const PAUSE_MS = 350;
const COUPON = /^run\.coupon\./;

/** All previews show the One-ID that was chosen last. */
const chosen = new Store<string | undefined>(undefined);
session.subscribe(() => chosen.set(undefined));

interface Props {
  definition: TemplateDefinition;
  channels: Channel[];
  /** Of `giftsBefore`. Without a gift, the newest kind stands for one. */
  gifts?: (Gift | undefined)[];
}

export const giftName = ({ lanes, step }: Gift): string => [...lanes.map(laneName), stepName(step.name)].join(' › ');
const valuesOf = ({ values = {} }: TemplateDefinition, source: RegExp) =>
  Object.values(values).filter(({ of }) => source.test(of));
export const namedGifts = (definition: TemplateDefinition, gifts: Props['gifts'] = []): Gift[] =>
  gifts.flatMap((gift) => (gift && valuesOf(definition, COUPON).length > 0 ? [gift] : []));

type BubbleProps = Omit<Props, 'gifts'> & { member?: string; waits: boolean; gift?: Gift; title?: string };

function Bubble({ definition, channels, member: key, waits, gift, title }: BubbleProps): JSX.Element {
  const { kind: coupon, day } = gift ?? {};
  const { sign_name } = channels.find(({ name }) => name === definition.channel) ?? {};
  const values = Object.values(definition.values ?? {});
  const text = JSON.stringify(definition);
  const isSettled = useSettled(text, PAUSE_MS) === text;
  const isWhole = !waits && definition.text.trim() && values.every(({ of }) => of);
  const read = async (signal: AbortSignal): Promise<TemplatePreview> => {
    const needsKind = !coupon && valuesOf(definition, COUPON).length > 0;
    const kind = needsKind ? (await readKinds(signal)).find(canBeGiven)?.name : coupon;
    // The provider's id does not change the text, and is often typed last.
    const body = { key, coupon: kind, day, definition: { ...definition, code: definition.code || '0' } };
    return post(`${templatePath('preview')}/preview`, body, signal);
  };
  const load = useLoad(isWhole && isSettled ? read : null, [text, key, coupon, day], { keep: true });
  const preview = isWhole && !load.error ? load.data : undefined;
  const plain = definition.text && (sign_name ? `【${sign_name}】` : '') + definition.text;
  return (
    <div class="stack tight" aria-busy={waits || load.isLoading || !isSettled}>
      {title && <span class="field-label">{title}</span>}
      <div class="messages-phone">
        <p class={plain ? '' : 'muted'}>{preview?.text || plain || t.blank}</p>
        {preview?.page && <span class="muted small">{t.page(preview.page)}</span>}
      </div>
      {preview && !preview.skipped && (
        <p class="messages-size">
          {t.size(preview.characters, preview.parts, format.price(preview.cost, preview.currency, 4))}
        </p>
      )}
      {preview?.skipped && <Notice tone="warn">{t.skipped(reasonName(preview.skipped))}</Notice>}
      {preview?.values.map(({ name, value, state, max = 0 }) =>
        state === 'cut' && <p key={name} class="muted small">{t.cut(value, max)}</p>)}
      {load.error && <Failure error={load.error} />}
    </div>
  );
}

/** It shows one message for each coupon that a variant or a branch gives. */
export function Phone({ definition, channels, gifts = [] }: Props): JSX.Element {
  const { ids = [] } = channels.find(({ name }) => name === definition.channel) ?? {};
  const expr = ids[0] ? `has(${quoted(ids[0])})` : 'true';
  const sample = useLoad((signal) => readTop({ expr, sort: ANY_ORDER, limit: 1 }, signal), [expr]);
  const key = useStore(chosen) ?? sample.data?.oneIds[0];
  const named = namedGifts(definition, gifts);
  const bubble = { definition, channels, member: key, waits: sample.isLoading };
  const has = (source: RegExp): boolean => valuesOf(definition, source).length > 0;
  const days = [...new Set(named.map(({ day }) => day))].join(' / ') || format.today();
  const examples = sentences(has(COUPON) && named.length === 0 && t.anyCoupon,
    has(/^run\.coupon\.\w+_day/) && t.days(days), has(/^run\.coupon\.number/) && t.number,
    has(/^run\.order\./) && t.order);
  const skips = gifts.includes(undefined) && valuesOf(definition, COUPON).some((value) => !value.default);
  return (
    <div class="stack tight" role="group" aria-label={t.title}>
      {named.length === 0 && <Bubble {...bubble} />}
      {named.map((gift) => (
        <Bubble key={gift.step.id} {...bubble} gift={gift} title={gifts.length > 1 ? giftName(gift) : ''} />
      ))}
      {examples && <p class="muted small">{examples}</p>}
      {skips && <Notice tone="warn">{t.noCoupon}</Notice>}
      <span class="field-label">{t.member}</span>
      <Search label={t.member} onPick={({ one_id }) => chosen.set(one_id)} />
      {key ? <Brief oneId={key} /> : !sample.isLoading && <p class="muted small">{t.nobody}</p>}
    </div>
  );
}
