/** Asks for reports, and tells whose fault a refusal is. */
import type { Table } from 'openapi';
import { useRef } from 'preact/hooks';
import { ApiError, download, post, send } from '../../core/api';
import { type Load, useLoad, useSettled } from '../../core/load';

export type Cell = string | number | null;

export interface Query {
  expr: string;
  by?: string;
  measure?: string;
  /** The number of a column, from 1. */
  sort?: string;
  ascending?: boolean;
}

export interface Figures extends Pick<Table, 'columns' | 'count' | 'partial' | 'notes'> {
  query: Query;
  rows: Cell[][];
  groups: NonNullable<Table['groups']>;
}

const bodyOf = (query: Query): Query => ({
  ...query,
  by: query.by?.trim() ? query.by : undefined,
  measure: query.measure?.trim() ? query.measure : undefined,
});

export async function readFigures(query: Query, limit: number, signal: AbortSignal): Promise<Figures> {
  return { ...(await post<Figures>('/v1/segments/report', { ...bodyOf(query), limit }, signal)), query };
}

/** All rows, also those beyond the page's limit. */
export async function downloadCsv(query: Query, name: string): Promise<void> {
  const response = await send('POST', '/v1/segments/report', { ...bodyOf(query), format: 'csv', excel: true });
  download(await response.blob(), name);
}

/** The keys come first among the columns, each as it is written. */
export function keyCount({ query, columns }: Figures): number {
  let rest = query.by?.trim() ?? '';
  let n = 0;
  for (; rest && n < columns.length; n++) rest = rest.slice(columns[n]?.length).replace(/^[\s,]+/, '');
  return n;
}

export const isRefusal = (error: unknown): error is ApiError => error instanceof ApiError && error.status === 400;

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

export const isExpired = (error: unknown): boolean => isRefusal(error) && /keep_days|history_days/.test(error.message);

/** The places in a refusal of a text that this page has made mean nothing to the user. So it asks with `typed`, the
 * user's own texts for today, and throws the refusal of those, if there is one. */
export async function explain(error: unknown, typed: Query, signal: AbortSignal): Promise<never> {
  if (!isRefusal(error) || partOf(error) === 'expr') throw error;
  await readFigures({ ...typed, expr: 'false' }, 1, signal);
  if (isExpired(error)) throw new NoPast('expired');
  if (/'at' (takes|moves|cannot)/.test(error.message)) throw new NoPast('unkept');
  throw new ApiError(error.status, error.code, error.message.replace(/column \d+: /, ''));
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
