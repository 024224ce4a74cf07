/** The answer of GET /v1/activity, as the sums of a period and of the one before it. */
import { get } from '../../core/api';
import { comparedDays, type Days, daysOf, lengthOf } from '../reports/dates';
import { readFigures } from '../reports/query';

export const KEPT_DAYS = 400;

export const FIGURES = ['newMembers', 'events', 'merges'] as const;
export type Figure = (typeof FIGURES)[number];

type Count = number | null;
type Row = [day: string, channel: string | null, events: Count, newMembers: Count, merges: Count, incomplete: number];

/** Null is unknown, or hidden from the account. */
export type Sums = Record<Figure, Count>;

export interface Channel {
  /** Null: all others. */
  name: string | null;
  sums: Sums;
  /** One for each day of the period. */
  days: Sums[];
}

export interface Period {
  range: string;
  days: string[];
  /** Some of its days are no longer kept. */
  isCut: boolean;
  sums: Sums;
  /** Missing unless both periods were counted whole. */
  before?: Sums;
  /** The last day of the period that was not counted whole. */
  incompleteUntil?: string;
  /** The largest first, and the others last. */
  channels: Channel[];
  /** By the members' join date, if the schema has one. `sums.newMembers` also has imported members of long standing. */
  joined?: { now: number; before: number; undated: number };
}

const figuresBy = (of: (figure: Figure) => Count): Sums => ({
  newMembers: of('newMembers'),
  events: of('events'),
  merges: of('merges'),
});

const sumOf = (parts: Sums[]): Sums =>
  figuresBy((f) => parts.reduce<Count>((sum, part) => (part[f] === null ? sum : (sum ?? 0) + part[f]), null));

const sumsOf = ([, , events, newMembers, merges]: Row): Sums => ({ newMembers, events, merges });

/** A channel without a row has 0 on each day that is known. */
function channelsOf(rows: Row[], days: string[]): Channel[] {
  const places = new Map(days.map((day, i) => [day, i]));
  const zeros: Sums[] = [];
  for (const row of rows) zeros[places.get(row[0]) ?? 0] ??= figuresBy((f) => (sumsOf(row)[f] === null ? null : 0));
  const named = new Map<string | null, Sums[]>();
  for (const row of rows) {
    const values = named.get(row[1]) ?? [...zeros];
    values[places.get(row[0]) ?? 0] = sumsOf(row);
    named.set(row[1], values);
  }
  return [...named]
    .map(([name, values]) => ({ name, days: values, sums: sumOf(values) }))
    .filter(({ sums }) => FIGURES.some((f) => sums[f]));
}

async function readJoined(spans: Days[], signal: AbortSignal): Promise<Period['joined']> {
  const counts = [...spans.map(({ from, to }) => `joined between ${from} and ${to}`), 'not exists(joined)'];
  const measure = counts.map((condition) => `count(${condition})`).join(', ');
  const [row = []] = (await readFigures({ expr: 'true', measure }, 1, signal)).rows;
  const [now = 0, before = 0, undated = 0] = row.map(Number);
  return { now, before, undated };
}

export async function readPeriod(range: string, today: string, isDated: boolean, signal: AbortSignal): Promise<Period> {
  const wanted = daysOf(range, today);
  const base = comparedDays(wanted, range, 'previous') ?? wanted;
  // One more, because the cluster's day may have ended.
  const length = Math.min(KEPT_DAYS, lengthOf({ from: base.from, to: today }) + 1);
  const { rows } = await get<{ rows: Row[] }>(`/v1/activity?days=${length}`, signal);
  const within = ({ from, to }: Days): Row[] => rows.filter(([day]) => from <= day && day <= to);
  const [inside, earlier] = [within(wanted), within(base)];
  const days = [...new Set(inside.map(([day]) => day))];
  const isComparable = earlier[0]?.[0] === base.from && ![...earlier, ...inside].some((row) => row[5]);
  const sums = sumOf(inside.map(sumsOf));
  // By shares, so that a channel that brings the new members is shown although it has few events.
  const weightOf = (c: Channel): number =>
    c.name === null ? -1 : FIGURES.reduce((weight, f) => weight + (c.sums[f] ?? 0) / (sums[f] || 1), 0);
  return {
    range,
    days,
    isCut: days[0] !== wanted.from,
    sums,
    before: isComparable ? sumOf(earlier.map(sumsOf)) : undefined,
    incompleteUntil: inside.filter((row) => row[5]).at(-1)?.[0],
    channels: channelsOf(inside, days).sort((a, b) => weightOf(b) - weightOf(a)),
    joined: isDated ? await readJoined([wanted, base], signal) : undefined,
  };
}

const COLOURED = 6;
const GREY = 7;

/** Of the channel at this place. It is the same in all charts. */
export const colourOf = (channel: Channel, place: number): number =>
  channel.name !== null && place < COLOURED ? place : GREY;

/** The largest channels, and one for all the rest. */
export function largestOf({ channels, days }: Period): Channel[] {
  const largest = channels.filter((c, i) => colourOf(c, i) !== GREY);
  const rest = channels.slice(largest.length);
  if (!rest.length) return largest;
  const summed = days.map((_, i) => sumOf(rest.flatMap((c) => c.days[i] ?? [])));
  return [...largest, { name: null, days: summed, sums: sumOf(summed) }];
}
