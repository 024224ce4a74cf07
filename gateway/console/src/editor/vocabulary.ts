/** Reads names and values from the cluster. */
import type { Groups as Breakdown, LookupPage } from 'openapi';
import { ApiError, get, post } from '../core/api';
import { type Catalogue, readCatalogue } from '../core/catalogue';
import { session } from '../core/session';
import { joinOf, KEYS_MAX, onForgetting, readRowNames, tableOf } from '../core/tables';
import type { Listing, Names } from './names';
import { pathOfKey } from './tokens';

export const readNames = (signal?: AbortSignal): Promise<Names> => readCatalogue(signal).then(namesOf);

export function namesOf({ schema, traits, segments }: Catalogue): Names {
  return { schema, segments, computed: traits.flatMap(({ name, type }) => (type ? [{ name, type }] : [])) };
}

export type Groups = Pick<Breakdown, 'groups' | 'partial'> & { isCut?: boolean };

/** An account without the right to export gets so many groups, however small they are. */
const SMALL_GROUPS = 20;

async function readLargest(expr: string, by: string, limit: number, signal?: AbortSignal): Promise<Groups> {
  const { rows, partial } = await post<{ rows: [string | number | null, number][]; partial: boolean }>(
    '/v1/segments/report',
    { expr, by: [by], sort: 'count', limit },
    signal,
  );
  return { groups: rows.map(([value, count]) => ({ value: value === null ? null : String(value), count })), partial };
}

export async function readGroups(expr: string, { by, isComputed }: Listing, signal?: AbortSignal): Promise<Groups> {
  try {
    if (isComputed) return await readLargest(expr, by, 10_000, signal);
    return await post<Groups>('/v1/segments/breakdown', { expr, by: [by] }, signal);
  } catch (error) {
    if (!(error instanceof ApiError && error.code === 'needs_export')) throw error;
    return { ...(await readLargest(expr, by, SMALL_GROUPS, signal)), isCut: true };
  }
}

export interface Value {
  value: string;
  /** The members who have it. */
  count?: number;
}

const KEPT_MS = 300_000;
const RETRY_MS = 10_000;
const kept = new Map<string, { until: number; values: Promise<Value[]> }>();

export const forgetValues = (): void => kept.clear();
session.subscribe(forgetValues);
// A list of keys is of no use without their names.
onForgetting.push(() => [...kept.keys()].filter((by) => tableOf(pathOfKey(by))).forEach((by) => kept.delete(by)));

export function withOthers(values: Value[], others: unknown[]): Value[] {
  const seen = new Set(values.map(({ value }) => value));
  const isNew = (value: unknown): value is string => typeof value === 'string' && !seen.has(value);
  return [...values, ...[...new Set(others)].filter(isNew).map((value) => ({ value }))];
}

/** A table adds the values of its first rows. Of a long table's keys, no breakdown is asked: `found` searches them. */
async function readValues(listing: Listing): Promise<Value[]> {
  const path = pathOfKey(listing.by);
  const join = joinOf(path);
  const lacking = (): undefined => undefined;
  const keys = tableOf(path) && (await readRowNames(path, { limit: KEYS_MAX }).catch(lacking));
  const cells = join && `/v1/tables/${join.table.name}/rows?limit=${KEYS_MAX}&columns=${join.column}`;
  const rows = keys?.rows ?? (cells ? (await get<LookupPage>(cells).catch(lacking))?.rows : undefined) ?? [];
  const { groups = [] } = keys?.cursor ? {} : await readGroups('true', listing);
  const used = groups.flatMap(({ value, count }) => (value ? [{ value, count }] : []));
  return withOthers(used, rows.map((row) => Reflect.get(row, join?.column ?? 'key') as unknown));
}

/** The keys of a table's rows whose key or name contains the text. */
export async function found({ by }: Listing, text: string): Promise<string[]> {
  const [path, q] = [pathOfKey(by), text.trim()];
  const answer = q && tableOf(path) ? await readRowNames(path, { q }).catch(() => undefined) : undefined;
  return answer?.rows.map(({ key }) => key) ?? [];
}

/** The values that members have. Any other can be typed, so a list that is refused is merely empty. */
export function valuesOf(listing: Listing): Promise<Value[]> {
  const old = kept.get(listing.by);
  if (old && old.until > Date.now()) return old.values;
  const entry = {
    until: Date.now() + KEPT_MS,
    values: readValues(listing).catch((): Value[] => {
      entry.until = Date.now() + RETRY_MS;
      return [];
    }),
  };
  kept.set(listing.by, entry);
  return entry.values;
}

/** The first hundred that contain the typed text, in any case. Those that begin with it come first. */
export function matching<T>(all: T[], typed: string, textOf: (item: T) => string): T[] {
  const wanted = typed.toLowerCase();
  const places = all.map((item) => textOf(item).toLowerCase().indexOf(wanted));
  return [...all.filter((_, i) => places[i] === 0), ...all.filter((_, i) => (places[i] ?? 0) > 0)].slice(0, 100);
}
