/** The days, weeks or months of a trend, and its report, which has one column for each. */
import { dateBefore } from '../../core/format';
import type { Schema } from '../../core/schema';
import { tokensOf } from '../../editor/tokens';
import { explain, type Figures, isExpired, type Query, readFigures } from './query';
import { earlier, hasPeriod, PERIOD, withPeriod } from './syntax';

export type Unit = 'day' | 'week' | 'month';

/** A report has at most 16 columns and 31 totals, and an average takes two totals. */
export const STEPS: Record<Unit, number> = { day: 14, week: 12, month: 12 };
/** As many as the charts have colours. */
const GROUPS = 8;
const DAY_MS = 86_400_000;

export interface Step {
  name: string;
  /** Its first and last day, as days before today. */
  from: number;
  to: number;
}

/** The oldest first. A week begins on Monday, and the last step ends today. */
function stepsOf(today: string, unit: Unit): Step[] {
  const now = new Date(today);
  const startOf = (back: number): number => {
    if (unit === 'day') return back;
    if (unit === 'week') return ((now.getUTCDay() + 6) % 7) + 7 * back;
    return (now.getTime() - Date.UTC(now.getUTCFullYear(), now.getUTCMonth() - back)) / DAY_MS;
  };
  return Array.from({ length: STEPS[unit] }, (_, back) => ({
    name: dateBefore(today, startOf(back)).slice(0, unit === 'month' ? 7 : 10),
    from: startOf(back),
    to: back === 0 ? 0 : startOf(back - 1) + 1,
  })).reverse();
}

/** It names dates, because the cluster's day may have ended since `today` was read. */
function columnOf(measure: string, today: string, { from, to }: Step): string {
  if (!hasPeriod(measure)) return earlier(measure, dateBefore(today, to));
  return withPeriod(measure, `${dateBefore(today, from)}..${dateBefore(today, to)}`);
}

export interface TrendFigures extends Figures {
  /** As it was typed. */
  measure: string;
  unit: Unit;
  /** Those of the last columns. */
  steps: Step[];
}

type TrendQuery = Query & { measure: string };

/** Leaves out the steps beyond `keep_days`. Only the cluster knows how far windows and computed traits reach. */
export async function readTrend(
  schema: Schema,
  query: TrendQuery,
  unit: Unit,
  signal: AbortSignal,
): Promise<TrendFigures> {
  const { measure } = query;
  const words = new Set(tokensOf(measure).map((token) => token.value));
  const kept = Math.min(...schema.events.filter(({ name }) => words.has(name)).map((event) => event.keep_days));
  const all = stepsOf(schema.today, unit);
  let steps = all.filter((step) => step.to === 0 || (hasPeriod(measure) ? step.from : step.to) < kept);
  for (; ; steps = steps.slice(1)) {
    // `count` comes first, so that the largest groups do.
    const columns = ['count', ...steps.map((step) => columnOf(measure, schema.today, step))];
    try {
      const figures = await readFigures({ ...query, measure: columns.join(', ') }, GROUPS, signal);
      return { ...figures, measure, unit, steps };
    } catch (error) {
      const typed = { ...query, measure: withPeriod(measure, '1d'.padEnd(PERIOD.length)) };
      if (!isExpired(error) || steps.length === 1) return explain(error, typed, signal);
    }
  }
}
