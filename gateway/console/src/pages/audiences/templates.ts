/** Conditions to start from, written for the schema at hand. */
import { countedOrderOf, isBirthday, moneyOf, orderOf, pointsAmong } from '../../core/guesses';
import { RFM_GROUPS, rfmCondition, rfmOf, rfmTerms } from '../../core/rfm';
import type { Schema, SchemaEvent } from '../../core/schema';
import { quoted } from '../../editor/tokens';

export const FAMILIES = {
  rfm: ['champions', 'promising', 'slipping', 'leaving'],
  lifecycle: ['prospects', 'newcomers', 'active', 'asleep'],
  birthday: ['today', 'week', 'month', 'best'],
  winBack: ['lost', 'lapsed', 'once', 'browsing', 'expiring', 'coupon'],
} as const;

export type Template = (typeof FAMILIES)[keyof typeof FAMILIES][number];
export type Lack = 'order' | 'amount' | 'birth' | 'levels' | 'view' | 'ledger' | 'kind';

const VIEW = /^(view|browse|page_?view|view_product|product_viewed|浏览)$/i;

const eventOf = (schema: Schema, pattern: RegExp): SchemaEvent | undefined =>
  schema.events.find(({ name }) => pattern.test(name));

/** The condition, or the part of a schema that it lacks. `quintiles` is the row of RFM's bounds. */
export function conditionOf(template: Template, schema: Schema, quintiles?: unknown[]): string | { lacks: Lack } {
  const order = orderOf(schema.events);
  const view = eventOf(schema, VIEW) ?? eventOf(schema, /cart/i);
  const birth = schema.traits.find((trait) => trait.type === 'date' && isBirthday(trait));
  const ledger = pointsAmong(schema.traits);
  const level = schema.levels[Math.floor(schema.levels.length / 2)];
  const [o, b] = [quoted(order?.name ?? ''), quoted(birth?.name ?? '')];
  const ordering = (text: string): string | { lacks: Lack } => (order ? text : { lacks: 'order' });
  const born = (text: string): string | { lacks: Lack } => (birth ? text : { lacks: 'birth' });
  const [sold, group] = [countedOrderOf(schema), RFM_GROUPS.find(({ name }) => name === template)];
  const rfm: string | { lacks: Lack } =
    group && sold && moneyOf(sold)
      ? rfmCondition(rfmOf(rfmTerms(sold), quintiles), group)
      : { lacks: sold ? 'amount' : 'order' };
  return {
    champions: rfm,
    promising: rfm,
    slipping: rfm,
    leaving: rfm,
    prospects: ordering(`count(${o}, ever) = 0`),
    newcomers: ordering(`first(${o}) > 30d ago`),
    active: ordering(`last(${o}) > 90d ago and first(${o}) <= 30d ago`),
    asleep: ordering(`last(${o}) <= 90d ago`),
    lost: ordering(`last(${o}) <= 180d ago`),
    today: born(`anniversary(${b}) = 0`),
    week: born(`anniversary(${b}) < 7`),
    month: born(`month(${b}) = month(today)`),
    best: level ? born(`anniversary(${b}) < 7 and level >= ${quoted(level.name)}`) : { lacks: 'levels' as const },
    lapsed: ordering(`count(${o}, ever) >= 2 and last(${o}) between 365d ago and 90d ago`),
    once: ordering(`count(${o}, ever) = 1 and last(${o}) between 180d ago and 30d ago`),
    browsing: view
      ? ordering(`last(${quoted(view.name)}) > 7d ago and not last(${o}) > 7d ago`)
      : { lacks: 'view' as const },
    expiring: ledger ? `expiring(${quoted(ledger.name)}, this_month) > 0` : { lacks: 'ledger' as const },
    coupon: schema.coupon_event ? `expiring(${schema.coupon_event}.unused, 3d) > 0` : { lacks: 'kind' as const },
  }[template];
}
