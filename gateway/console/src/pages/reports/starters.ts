/** The computed traits that most member programmes have, in the names of this schema. */
import type { Catalogue } from '../../core/catalogue';
import { moneyOf, purchaseOf, refundOf } from '../../core/guesses';
import type { SchemaEvent } from '../../core/schema';
import { texts } from '../../core/texts';
import { fieldName } from '../../core/words';
import { joinedFields } from '../../editor/names';
import { quoted, quotedPath } from '../../editor/tokens';

const t = texts({
  stage: ['Lifecycle stage', '生命周期'],
  stageHint: [
    'New for 30 days after the first purchase, asleep after 90 days without one, lost after 180.',
    '首购 30 天内为新客，90 天未购为预流失，180 天未购为流失；后两者合称沉睡客户。',
  ],
  net: ['Net spend', '净消费额'],
  netHint: [
    (days: number) => `The spend of the last ${days} days, after refunds.`,
    (days: number) => `近 ${days} 天扣除退款后的消费金额。`,
  ],
  tier: ['Tier by spend', '消费层级'],
  tierHint: ['High from a net spend of 5,000, medium from 1,000.', '净消费满 5,000 为高消费，满 1,000 为中消费。'],
  new: ['new', '新客'],
  active: ['active', '活跃'],
  asleep: ['asleep', '预流失'],
  lost: ['lost', '流失'],
  favourite: [(column: string) => `Favourite: ${column}`, (column: string) => `偏好：${column}`],
  favouriteHint: ['The value that most of the member’s items had.', '会员所购商品中出现次数最多的取值。'],
  prospect: ['prospect', '潜客'],
  high: ['high', '高消费'],
  medium: ['medium', '中消费'],
  low: ['low', '低消费'],
});

export interface Starter {
  name: string;
  title: string;
  hint: string;
  measure: string;
}

/** Labels are quoted, because a bare one may be the name of a trait. */
const caseOf = (arms: [condition: string, label: string][], otherwise: string): string =>
  `case ${arms.map(([condition, label]) => `${condition}: "${label}"`).join(', ')}, else "${otherwise}"`;

function stageOf(event: string): Starter {
  const arms: [string, string][] = [
    [`first(${event}) > 30d ago`, t.new],
    [`last(${event}) > 90d ago`, t.active],
    [`last(${event}) > 180d ago`, t.asleep],
    [`count(${event}, ever) >= 1`, t.lost],
  ];
  return { name: 'stage', title: t.stage, hint: t.stageHint, measure: caseOf(arms, t.prospect) };
}

export function startersOf({ schema, traits }: Catalogue): Starter[] {
  const purchase = purchaseOf(schema);
  if (!purchase) return [];
  const event = quoted(purchase.name);
  if (!moneyOf(purchase)) return [stageOf(event)];

  const refund = refundOf(schema.events);
  const days = Math.min(365, purchase.keep_days, refund?.keep_days ?? Infinity);
  const sumOf = (e: SchemaEvent): string => `sum(${quoted(e.name)}.${quoted(moneyOf(e) ?? '')}, ${days}d)`;
  const net = refund ? `${sumOf(purchase)} - ${sumOf(refund)}` : sumOf(purchase);
  const spend = traits.some(({ name, type }) => name === 'net' && type === 'number') ? 'net' : net;
  const tiers: [string, string][] = [
    [`${spend} >= 5000`, t.high],
    [`${spend} >= 1000`, t.medium],
  ];
  const favourites = joinedFields({ path: `${event}.line`, fields: purchase.lines }, /enum/).map(({ name }) => ({
    name: `favourite_${name.replace(/.*\./, '')}`,
    title: t.favourite(fieldName(`${purchase.name}.line.${name}`)),
    hint: t.favouriteHint,
    measure: `top(${event}.line.${quotedPath(name)}, ${days}d)`,
  }));
  return [
    stageOf(event),
    { name: 'net', title: t.net, hint: t.netHint(days), measure: net },
    { name: 'tier', title: t.tier, hint: t.tierHint, measure: caseOf(tiers, t.low) },
    ...favourites,
  ];
}
