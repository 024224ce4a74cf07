/** The reports of a trend, which have one column for each day, week or month. */
import type { Catalogue } from '../../core/catalogue';
import { allOf, anyOf, noneOf } from '../../editor/joins';
import { type Days, type Step, stepsOf, type Unit, windowOf } from './dates';
import { behind, inGroup } from './members';
import { type Cell, isExpired, NoPast, type Query, type Reader } from './query';
import { earlier, hasPeriod, partsOf, withPeriod } from './syntax';

/** A report has at most 16 columns and 31 totals, and an average takes two totals. */
const COLUMNS = 14;
export const STEPS_MAX = 100;

export interface TrendQuestion {
  expr: string;
  by: string;
  /** As it was typed. */
  measure: string;
  days: Days;
  unit: Unit;
}

export interface Line {
  keys: Cell[] | 'others' | 'total';
  /** Absent if no condition selects its members. */
  condition?: string;
  /** One for each step, and then that of the whole range. */
  cells: Cell[];
}

export interface TrendFigures extends TrendQuestion {
  count: number;
  steps: Step[];
  /** There are more groups than lines. */
  isCut: boolean;
  /** The total is last. */
  lines: Line[];
}

/** It names dates, because the cluster's day may have ended since `today` was read. */
const columnOf = (measure: string, days: Days): string =>
  hasPeriod(measure) ? withPeriod(measure, windowOf(days)) : earlier(measure, days.to);

export function behindStep(catalogue: Catalogue, measure: string, days: Days): string {
  if (hasPeriod(measure)) return behind(catalogue, columnOf(measure, days));
  const condition = behind(catalogue, measure);
  return condition === 'true' ? condition : earlier(condition, days.to);
}

/** Each group with its figure for each of the spans. */
export async function readLines(query: Query & { measure: string }, spans: Days[], reader: Reader) {
  const lines = new Map<string, { keys: Cell[]; cells: Cell[] }>();
  for (let at = 0; at < spans.length; at += COLUMNS) {
    const columns = spans.slice(at, at + COLUMNS).map((days) => columnOf(query.measure, days));
    for (const row of await reader.rows({ ...query, measure: columns.join(', ') })) {
      const keys = row.slice(0, -columns.length);
      const line = lines.get(JSON.stringify(keys)) ?? { keys, cells: spans.map(() => null) };
      line.cells.splice(at, columns.length, ...row.slice(keys.length));
      lines.set(JSON.stringify(keys), line);
    }
  }
  return lines;
}

/** Leaves out the steps beyond `keep_days`. Only the cluster knows how far windows and computed traits reach. */
async function keptSteps({ measure, days, unit }: TrendQuestion, reader: Reader): Promise<Step[]> {
  const steps = stepsOf(days, unit);
  let [low, high] = [0, steps.length];
  for (let at = 0; low < high; at = (low + high) >> 1) {
    try {
      await reader.rows({ expr: 'false', measure: columnOf(measure, steps[at] ?? days) });
      high = at;
    } catch (error) {
      if (!isExpired(error)) throw error;
      low = at + 1;
    }
  }
  return steps.slice(low);
}

/** The groups are the greatest by the measure: of the whole range, or at its end. */
export async function readTrend(catalogue: Catalogue, q: TrendQuestion, reader: Reader): Promise<TrendFigures> {
  const { expr, by, measure } = q;
  const steps = await keptSteps(q, reader);
  if (!steps[0]) throw new NoPast('expired');
  const days = { ...q.days, from: steps[0].from };
  if (days.from > q.days.from) reader.cutAt = days.from;
  const column = columnOf(measure, days);
  const top = await reader.series({ expr, by, measure: column, sort: String(partsOf(by).length + 1) });
  const named = by.trim() ? top.rows : [];
  const conditions = named.map((row) => inGroup(catalogue, top, row));
  const isCut = top.groups > top.rows.length;
  const hasOthers = isCut && conditions.every((one) => one !== undefined);
  const read = (condition: string, keys?: string) =>
    readLines({ expr: allOf(expr, condition), by: keys, measure }, [...steps, days], reader);
  const readWhole = async (keys: 'others' | 'total', condition: string): Promise<Line[]> =>
    [...(await read(condition)).values()].map(({ cells }) => ({ keys, condition, cells }));
  const [groups, others, total] = await Promise.all([
    named.length > 0 ? read(hasOthers ? anyOf(conditions) : 'true', by) : undefined,
    hasOthers ? readWhole('others', noneOf(conditions)) : [],
    readWhole('total', 'true'),
  ]);
  const lines = named.map((row, i): Line => {
    const keys = row.slice(0, -1);
    return { keys, condition: conditions[i], cells: groups?.get(JSON.stringify(keys))?.cells ?? [] };
  });
  return { ...q, days, steps, isCut, count: top.count, lines: [...lines, ...others, ...total] };
}
