/**
 * The console's one definition of RFM. Each buyer of a period scores 1 to 5 for recency, frequency and money, by the
 * quintiles of these buyers. Equal values score alike. "Value" is the mean of the last two scores, rounded down.
 */
import { allOf, anyOf } from '../editor/joins';
import { quoted } from '../editor/tokens';
import { dateBefore } from './days';
import { moneyOf } from './guesses';
import type { rfmNames } from './rfmNames';
import type { SchemaEvent } from './schema';

export const RFM_DAYS = 365;
export const SCORES = [1, 2, 3, 4, 5];
const PERCENTS = [20, 40, 60, 80];

/** The least and the greatest score. */
export type Band = readonly [number, number];

export interface RfmGroup {
  name: keyof typeof rfmNames;
  recency: Band;
  value: Band;
}

/** The best first. They cover the grid, and each axis has three bands. */
export const RFM_GROUPS: RfmGroup[] = [
  { name: 'champions', recency: [4, 5], value: [4, 5] },
  { name: 'slipping', recency: [3, 3], value: [4, 5] },
  { name: 'leaving', recency: [1, 2], value: [4, 5] },
  { name: 'promising', recency: [4, 5], value: [2, 3] },
  { name: 'cooling', recency: [3, 3], value: [2, 3] },
  { name: 'risky', recency: [1, 2], value: [2, 3] },
  { name: 'trying', recency: [4, 5], value: [1, 1] },
  { name: 'drifting', recency: [3, 3], value: [1, 1] },
  { name: 'dormant', recency: [1, 2], value: [1, 1] },
];

/** The period's last day, four measures, and three conditions of which each member satisfies one. */
export type RfmTerms = Record<'end' | 'last' | 'days' | 'orders' | 'spend' | 'bought' | 'earlier' | 'never', string>;

/** The orders have money. The period is by default the last year. */
export function rfmTerms(order: SchemaEvent, period?: { window: string; end: string }): RfmTerms {
  const { window, end } = period ?? { window: `${Math.min(RFM_DAYS, order.keep_days)}d`, end: 'today' };
  const event = quoted(order.name);
  const orders = `count(${event}, ${window})`;
  const last = `last(${event}, ${window})`;
  return {
    end,
    last,
    days: `${end} - ${last}`,
    orders,
    spend: `sum(${event}.${quoted(moneyOf(order) ?? '')}, ${window})`,
    bought: `${orders} >= 1`,
    earlier: `${orders} = 0 and count(${event}, ever) >= 1`,
    never: `count(${event}, ever) = 0`,
  };
}

export interface Rfm extends RfmTerms {
  /** The greatest value of each of the lower four fifths. */
  bounds: Record<'days' | 'orders' | 'spend', number[]>;
}

/** The report whose one row `rfmOf` takes. */
export const quintilesQuery = ({ bought, days, orders, spend }: RfmTerms, expr: string) => ({
  expr: allOf(expr, bought),
  measure: [days, orders, spend].flatMap((m) => PERCENTS.map((percent) => `percentile(${m}, ${percent})`)).join(', '),
});

export function rfmOf(terms: RfmTerms, row: unknown[] = []): Rfm {
  const of = (n: number): number[] => PERCENTS.map((_, i) => Number(row[n * PERCENTS.length + i] ?? 0));
  return { ...terms, bounds: { days: of(0), orders: of(1), spend: of(2) } };
}

function fifthOf(rfm: Rfm, part: keyof Rfm['bounds']): string {
  const arms = rfm.bounds[part].flatMap((bound, i, all) =>
    bound === all[i - 1] ? [] : `${rfm[part]} <= ${bound}: ${i + 1}`,
  );
  return `(case ${arms.join(', ')}, else 5)`;
}

export const recencyScore = (rfm: Rfm): string => `6 - ${fifthOf(rfm, 'days')}`;
export const valueScore = (rfm: Rfm): string => `floor((${fifthOf(rfm, 'orders')} + ${fifthOf(rfm, 'spend')}) / 2)`;

/** Undefined if no value has such a score. */
function scoring(rfm: Rfm, part: 'orders' | 'spend', [least, most]: Band): string | undefined {
  const [above, upTo] = [rfm.bounds[part][least - 2], rfm.bounds[part][most - 1]];
  if (least > 5 || most < 1 || (above !== undefined && above === upTo)) return undefined;
  if (part === 'orders' && upTo === (above ?? 0) + 1) return `${rfm.orders} = ${upTo}`;
  return allOf(
    above === undefined ? 'true' : `${rfm[part]} > ${above}`,
    upTo === undefined ? 'true' : `${rfm[part]} <= ${upTo}`,
  );
}

/** In plain comparisons, which an audience shows as rows: for each score of frequency, the spend that it needs. */
export function rfmCondition(rfm: Rfm, { recency, value }: Omit<RfmGroup, 'name'>): string {
  const [above, upTo] = [rfm.bounds.days[4 - recency[1]], rfm.bounds.days[5 - recency[0]]];
  const dayOf = (days: number): string => (rfm.end === 'today' ? `${days}d ago` : dateBefore(rfm.end, days));
  const ways = SCORES.flatMap((f) => {
    const orders = scoring(rfm, 'orders', [f, f]);
    const spend = scoring(rfm, 'spend', [2 * value[0] - f, 2 * value[1] + 1 - f]);
    return orders && spend ? allOf(orders, spend) : [];
  });
  return allOf(
    above === undefined ? 'true' : `${rfm.last} < ${dayOf(above)}`,
    upTo === undefined ? 'true' : `${rfm.last} >= ${dayOf(upTo)}`,
    anyOf(ways),
  );
}

/** The name of a member's group, as a measure. The first arm that holds wins, so lower bounds are enough. */
export function rfmMeasure(rfm: Rfm, names: typeof rfmNames): string {
  const arms = RFM_GROUPS.map(({ name, recency, value }) => {
    const condition = allOf(
      recency[0] > 1 ? `${rfm.days} <= ${rfm.bounds.days[5 - recency[0]]}` : 'true',
      value[0] > 1 ? `${valueScore(rfm)} >= ${value[0]}` : 'true',
    );
    return `${condition === 'true' ? 'else' : `${condition}:`} "${names[name]}"`;
  });
  return `case ${rfm.never}: "${names.never}", ${rfm.orders} = 0: "${names.earlier}", ${arms.join(', ')}`;
}
