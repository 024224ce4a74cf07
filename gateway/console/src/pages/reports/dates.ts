/** Ranges of dates, and their days, weeks and months. A date is a text such as 2026-11-11, so texts compare rightly. */
import { dateBefore } from '../../core/days';

/** Both ends belong to it. */
export interface Days {
  from: string;
  to: string;
}

export const UNITS = ['day', 'week', 'month'] as const;
export type Unit = (typeof UNITS)[number];

export const dateAfter = (date: string, days: number): string => dateBefore(date, -days);
export const lengthOf = ({ from, to }: Days): number => (Date.parse(to) - Date.parse(from)) / 86_400_000 + 1;
export const windowOf = ({ from, to }: Days): string => `${from}..${to}`;
export const daysName = ({ from, to }: Days): string => (from === to ? from : `${from} – ${to}`);

const MONTHS = { month: 1, quarter: 3, year: 12 };
type Span = Unit | keyof typeof MONTHS;

/** The first day of the date's span, or of one that is `ahead` spans later. A week begins on Monday. */
function startOf(date: string, span: Span, ahead = 0): string {
  const day = new Date(date);
  if (span === 'day') return dateAfter(date, ahead);
  if (span === 'week') return dateAfter(date, 7 * ahead - ((day.getUTCDay() + 6) % 7));
  const month = (Math.floor(day.getUTCMonth() / MONTHS[span]) + ahead) * MONTHS[span];
  return new Date(Date.UTC(day.getUTCFullYear(), month)).toISOString().slice(0, 10);
}

/** A range is `30d`, `12_week`, `this_month`, `last_quarter` or the like, or two dates with `..` between them. */
export function daysOf(range: string, today: string): Days {
  if (range.includes('..')) {
    const [from = today, to = today] = range.split('..').map((date) => (date < today ? date : today));
    return from <= to ? { from, to } : { from: to, to: from };
  }
  const [which, span = 'day'] = range.split('_') as [string, Span?];
  if (which === 'last') return { from: startOf(today, span, -1), to: dateBefore(startOf(today, span), 1) };
  return { from: startOf(today, span, which === 'this' ? 0 : 1 - parseInt(which)), to: today };
}

/** The last so many days stay relative, so that an audience with this window moves along. */
export const movingWindowOf = (range: string, days: Days): string =>
  range.endsWith('d') ? `${lengthOf(days)}d` : windowOf(days);

/** The part of a day, week or month that lies within a range. */
export interface Step extends Days {
  /** The first day of the whole week or month. */
  start: string;
  name: string;
}

/** The oldest first. */
export function stepsOf(days: Days, unit: Unit): Step[] {
  const steps: Step[] = [];
  for (let from = days.from; from <= days.to; from = startOf(from, unit, 1)) {
    const end = dateBefore(startOf(from, unit, 1), 1);
    const name = unit === 'month' ? from.slice(0, 7) : from;
    steps.push({ from, to: end < days.to ? end : days.to, start: startOf(from, unit), name });
  }
  return steps;
}

/** The unit, or the next longer one that needs at most so many steps. */
export const unitWithin = (days: Days, unit: Unit, most: number): Unit =>
  UNITS.slice(UNITS.indexOf(unit)).find((other) => stepsOf(days, other).length <= most) ?? 'month';

/** The measure that gives the `start` of a date's step. */
export const stepKey = (date: string, unit: Unit): string => (unit === 'day' ? date : `${unit}_of(${date})`);

export const COMPARISONS = ['year', 'previous'] as const;
export type Comparison = (typeof COMPARISONS)[number];

const isFirst = (date: string): boolean => date.endsWith('-01');
const areMonths = ({ from, to }: Days): boolean => isFirst(from) && isFirst(dateAfter(to, 1));

/** Whole months stay whole. Dates that the earlier month lacks are left out, so none may remain. */
function monthsBefore(days: Days, months: number): Days | undefined {
  const into = (date: string, passed: number): string => {
    const [same, next] = [dateAfter(startOf(date, 'month', -months), passed), startOf(date, 'month', 1 - months)];
    return same < next ? same : next;
  };
  const from = into(days.from, Number(days.from.slice(8)) - 1);
  const to = dateBefore(into(days.to, areMonths(days) ? 31 : Number(days.to.slice(8))), 1);
  return from <= to ? { from, to } : undefined;
}

/** The days to compare with. `range` tells what they are a part of: 1 to 5 January may be of a month or of a year. */
export function comparedDays(days: Days, range: string, kind: Comparison): Days | undefined {
  if (kind === 'year') return monthsBefore(days, 12);
  if (range.includes('..') && areMonths(days)) return monthsBefore(days, stepsOf(days, 'month').length);
  const [which, span = 'day'] = range.split('_') as [string, Span?];
  const count = Number(which) || 1;
  if (span !== 'day' && span !== 'week') return monthsBefore(days, count * MONTHS[span]);
  const length = span === 'week' ? 7 * count : lengthOf(days);
  return { from: dateBefore(days.from, length), to: dateBefore(days.to, length) };
}
