/** The members by the values of a measure that is not saved yet, and whose type is so unknown. */
import { type Figures, isRefusal, partOf, readFigures } from './query';

const BARS = 12;
const PERCENTS = [10, 25, 50, 75, 90, 99];
const DATE = /^\d{4}-\d\d-\d\d$/;

/** Round bounds near the percentiles. Zero gets a range of its own, because most sums of most members are zero. */
async function readRanges(measure: string, signal: AbortSignal): Promise<Figures> {
  const percentiles = PERCENTS.map((percent) => `percentile((${measure}), ${percent})`).join(', ');
  const { rows } = await readFigures({ expr: 'true', measure: percentiles }, 1, signal);
  const found = (rows[0] ?? []).map((value) => (typeof value === 'number' ? Number(value.toPrecision(2)) : value));
  const bounds = [...new Set(found)].flatMap((value, i, all) =>
    value === 0 && Number(all[i + 1] ?? Infinity) > 1 ? [0, 1] : [value],
  );
  return readFigures({ expr: 'true', by: `ranges((${measure}), ${bounds.join(', ')})` }, BARS, signal);
}

/** By single values, unless they are many numbers or dates. */
export async function readDistribution(measure: string, signal: AbortSignal): Promise<Figures> {
  let figures: Figures;
  try {
    figures = await readFigures({ expr: 'true', by: measure }, BARS, signal);
  } catch (error) {
    if (!isRefusal(error) || partOf(error)) throw error;
    // A refusal without a place is that of too many groups.
    return readRanges(measure, signal).catch(() => Promise.reject(error));
  }
  const isOrdered = figures.rows.some(([value]) => typeof value === 'number' || DATE.test(value ?? ''));
  return figures.groups > BARS && isOrdered ? readRanges(measure, signal).catch(() => figures) : figures;
}
