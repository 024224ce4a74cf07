/** Asks for reports, and tells whose fault a refusal is. */
import type { Table } from 'openapi';
import { useRef } from 'preact/hooks';
import { ApiError, download, post, send } from '../../core/api';
import type { Catalogue } from '../../core/catalogue';
import { dateBefore } from '../../core/format';
import { type Load, useLoad, useSettled } from '../../core/load';
import { hasCode, type Parts } from '../../core/parts';
import { serverText } from '../../core/refusals';
import { type Days, daysOf, type Unit, unitWithin } from './dates';

export type Cell = string | number | null;

/** The rows whose first key has this value, without that key. */
export const startingWith = (rows: Cell[][], key: Cell): Cell[][] =>
  rows.filter((row) => row[0] === key).map((row) => row.slice(1));

export interface Query {
  expr: string;
  /** The event whose rows are grouped, and their window. */
  of?: string;
  during?: string;
  where?: string;
  by?: string;
  measure?: string;
  /** The number of a column, from 1. */
  sort?: string;
  ascending?: boolean;
  walk_ins?: true;
}

export interface Figures
  extends Pick<Table, 'columns' | 'heads' | 'count' | 'partial' | 'notes' | 'notes_parts' | 'keys_without_row'> {
  query: Query;
  rows: Cell[][];
  /** Infinity: too many to count. */
  groups: NonNullable<Table['groups']>;
}

const bodyOf = (query: Query): Query => ({
  ...query,
  by: query.by?.trim() ? query.by : undefined,
  measure: query.measure?.trim() ? query.measure : undefined,
});

export async function readFigures(query: Query, limit?: number, signal?: AbortSignal): Promise<Figures> {
  const answer = await post<Omit<Figures, 'groups'> & Pick<Table, 'groups'>>(
    '/v1/segments/report',
    { ...bodyOf(query), limit },
    signal,
  );
  return { ...answer, groups: answer.groups ?? Infinity, query };
}

/** All rows, also those beyond the page's limit. */
export async function downloadCsv(query: Query, name: string): Promise<void> {
  const response = await send('POST', '/v1/segments/report', { ...bodyOf(query), format: 'csv', excel: true });
  download(await response.blob(), name);
}

/** What the reader of an answer must know besides its figures. */
export type Caveats = Pick<Reader, 'partial' | 'noted' | 'cutAt' | 'isCoarser' | 'rowless'>;

/** A chart has so many colours. Of more groups, it shows the few greatest. */
const SERIES_MAX = 12;
const SERIES_FEW = 7;

/** Reads the reports that make up one answer, and collects their caveats. */
export class Reader {
  partial = false;
  noted = new Map<string, Parts>();
  /** The days before this one were asked for, but are not kept. */
  cutAt?: string;
  /** The intervals are longer than those asked for. */
  isCoarser?: boolean;
  /** The most keys that a report found without a row in their table. */
  rowless = 0;

  constructor(private readonly signal?: AbortSignal) {}

  async figures(query: Query, limit?: number): Promise<Figures> {
    const figures = await readFigures(query, limit, this.signal);
    if (figures.partial) this.partial = true;
    this.rowless = Math.max(this.rowless, figures.keys_without_row ?? 0);
    figures.notes?.forEach((note, i) => this.noted.set(note, figures.notes_parts?.[i] ?? []));
    return figures;
  }

  async rows(query: Query): Promise<Cell[][]> {
    return (await this.figures(query)).rows;
  }

  async series(query: Query): Promise<Figures> {
    const figures = await this.figures(query, SERIES_MAX);
    return figures.groups > SERIES_MAX ? { ...figures, rows: figures.rows.slice(0, SERIES_FEW) } : figures;
  }

  keptDays(range: string, today: string, keepDays: number): Days {
    const [days, oldest] = [daysOf(range, today), dateBefore(today, keepDays - 1)];
    if (days.to < oldest) throw new NoPast('expired');
    if (days.from < oldest) this.cutAt = days.from = oldest;
    return days;
  }

  unitFor(days: Days, wanted: Unit, most: number): Unit {
    const unit = unitWithin(days, wanted, most);
    this.isCoarser = unit !== wanted;
    return unit;
  }
}

export const isRefusal = (error: unknown): error is ApiError => error instanceof ApiError && error.status === 400;

export const isDenied = (error: unknown): boolean => error instanceof ApiError && error.status === 403;

export type Part = 'expr' | 'by' | 'measure';

/** The input in which an error names a place. */
export function partOf(error: unknown): Part | undefined {
  const match = isRefusal(error) ? /^(?:(by|measure): )?column \d+:/.exec(error.message) : null;
  return match ? ((match[1] as Part | undefined) ?? 'expr') : undefined;
}

export const errorIn = (load: Load<unknown>, part: Part): Error | undefined =>
  partOf(load.error) === part ? load.error : undefined;

/** The measure is valid today, but the cluster cannot tell it for an earlier day. */
export class NoPast extends Error {
  constructor(readonly reason: 'unkept' | 'expired') {
    super(reason);
  }
}

const EXPIRED = [
  'before_kept_days',
  'beyond_keep_days',
  'entries_not_ever',
  'event_without_history',
  'ever_not_allowed',
  'fields_not_ever',
  'groups_not_ever',
  'needs_history',
];
const UNKEPT = ['at_on_members', 'at_only_events', 'at_with_hours', 'at_with_seconds'];

export const isExpired = (error: unknown): boolean => isRefusal(error) && hasCode(error.parts, ...EXPIRED);

/** The places in a refusal of a text that this page has made mean nothing to the user. So it asks with `typed`, the
 * user's own texts for today, and throws the refusal of those, if there is one. */
async function explain(error: unknown, typed: Query, signal: AbortSignal): Promise<never> {
  if (!isRefusal(error)) throw error;
  await readFigures({ expr: typed.expr }, 1, signal);
  await readFigures({ ...typed, expr: 'false' }, 1, signal);
  if (isExpired(error)) throw new NoPast('expired');
  if (hasCode(error.parts, ...UNKEPT)) throw new NoPast('unkept');
  throw new ApiError(error.status, error.code, serverText(error.message, error.parts));
}

const TYPING_MS = 250;

/** Reads once the inputs have stopped changing. The last answer stays while they are wrong, as they are in mid-word. */
export function useAnswer<T>(read: ((signal: AbortSignal) => Promise<T>) | null, inputs: unknown[]): Load<T> {
  const now = JSON.stringify(inputs);
  const settled = useSettled(now, TYPING_MS);
  const load = useLoad(settled === now ? read : null, [settled]);
  const isLoading = read !== null && (load.isLoading || settled !== now);
  const last = useRef<T | undefined>(undefined);
  if (!isLoading && !partOf(load.error)) last.current = load.data;
  return { ...load, data: last.current, isLoading };
}

/** An answer of several reports that this page writes. `typed` has the user's own texts, or is the audience. */
export function useComposed<T>(
  { version, schema }: Catalogue,
  typed: Query | string,
  inputs: unknown[],
  read: ((reader: Reader) => Promise<T>) | null,
): Load<T & Caveats> {
  const own = typeof typed === 'string' ? { expr: typed } : typed;
  const compose = async (run: NonNullable<typeof read>, signal: AbortSignal): Promise<T & Caveats> => {
    const reader = new Reader(signal);
    const answer = await run(reader).catch((error: unknown) => explain(error, own, signal));
    const { partial, noted, cutAt, isCoarser, rowless } = reader;
    return { ...answer, partial, noted, cutAt, isCoarser, rowless };
  };
  return useAnswer(read && ((signal) => compose(read, signal)), [own, inputs, version, schema.version, schema.today]);
}
