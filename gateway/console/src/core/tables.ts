/** The look-up tables: the fields that hold their keys, and the names of their rows, which words.ts shows. */
import type { LookupNames, Schema } from 'openapi';
import { pathOfKey, quotedPath } from '../editor/tokens';
import { post } from './api';
import { session } from './session';
import { Store } from './store';

export type Lookup = NonNullable<Schema['tables']>[number];
export type LookupColumn = Lookup['columns'][number];

/** By the path of a trait or a field, such as order.line.sku. */
let bindings = new Map<string, Lookup>();
/** By table and key. A key without a name, or one that is being asked for, has an empty text. */
const rowNames = new Map<string, Map<string, string>>();
/** The keys that a page has shown since the last request, by their field. */
const unasked = new Map<string, string[]>();
let asking = Promise.resolve();

/** The number of fields whose names are being read. The console draws itself anew whenever it is set. */
export const namesAsked = new Store(0);

export const onForgetting: (() => void)[] = [];
export function forgetNames(): void {
  rowNames.clear();
  for (const forget of onForgetting) forget();
}
session.subscribe(forgetNames);

/** A computed trait holds keys if it is `nearest`, or the `top`, `first` or `last` of a field that holds keys. */
export function noteTables(schema: Schema, computed: { name: string; type?: string; measure: string }[]): void {
  const before = bindings.size;
  bindings = new Map();
  // The schema leaves out a table whose columns the account may not read, but its names go with the field.
  const bind = (path: string, name?: string): void => {
    const table = schema.tables?.find((other) => other.name === name);
    if (name) bindings.set(path, table ?? { name, for: [], columns: [], copied: true });
  };
  for (const { name, table } of schema.traits) bind(name, table);
  for (const { name: event, fields, lines, carry } of schema.events) {
    for (const { name, table } of fields) {
      const parts = event === schema.coupon_event ? ['.use', '.expired', '.taken_back'] : [];
      if (carry?.includes(name)) parts.push('.line', '.refund', '.void', '.entry');
      for (const part of ['', ...parts]) bind(`${event}${part}.${name}`, table);
    }
    for (const { name, table } of lines) bind(`${event}.line.${name}`, table);
  }
  for (const { name, type, measure } of computed) {
    const table = /^nearest\(\s*(\w+)/.exec(measure)?.[1] ?? bindings.get(pathOfKey(measure))?.name;
    if (type === 'text' && !/\)\s*\./.test(measure)) bind(name, table);
  }
  if (bindings.size !== before) namesAsked.set(namesAsked.value);
}

export const tableOf = (path: string): Lookup | undefined => bindings.get(path);

/** The columns of these types that can follow a field. By default, those that a condition can test. */
export const columnsAfter = (path: string, types = /enum|number|date/): LookupColumn[] =>
  tableOf(path)?.columns.filter(({ type }) => types.test(type)) ?? [];

/** Of a path such as store.region. */
export function joinOf(path: string): { field: string; table: Lookup; column: string } | undefined {
  const [, field = '', column = ''] = /^(.+)\.(\w+)$/.exec(path) ?? [];
  const table = tableOf(field);
  return table && (column === 'name' || table.columns.some(({ name }) => name === column))
    ? { field, table, column }
    : undefined;
}

function namesAt(path: string): Map<string, string> | undefined {
  const table = tableOf(path)?.name;
  if (table && !rowNames.has(table)) rowNames.set(table, new Map());
  return rowNames.get(table ?? '');
}

/** Reads some keys, or searches keys and names. From then on their names are known. */
export async function readRowNames(path: string, question: object): Promise<LookupNames> {
  const answer = await post<LookupNames>('/v1/names', { field: quotedPath(path), ...question });
  for (const { key, name = '' } of answer.rows) namesAt(path)?.set(key, name);
  return answer;
}

export const KEYS_MAX = 1000;

/** After a failure, the keys stand for their names until another page opens. */
async function askFor(path: string): Promise<void> {
  const keys = unasked.get(path) ?? [];
  unasked.delete(path);
  namesAsked.set(namesAsked.value + 1);
  try {
    while (keys.length > 0) await readRowNames(path, { keys: keys.splice(0, KEYS_MAX) });
  } catch {
    // A page must open while shard 0 is down, too.
  }
  namesAsked.set(namesAsked.value - 1);
}

export const knownName = (path: string, key: string): string | undefined => namesAt(path)?.get(key) || undefined;

/** An unknown key is asked for, together with all others that the page shows. */
export function rowName(path: string, key: string): string | undefined {
  const names = namesAt(path);
  if (key && names && !names.has(key)) {
    names.set(key, '');
    if (!unasked.has(path)) {
      unasked.set(path, []);
      asking = asking.then(() => askFor(path));
    }
    unasked.get(path)?.push(key);
  }
  return knownName(path, key);
}

/** For a file, which is not drawn anew: the first run asks for the names, and the second one has them. */
export async function withNames<T>(write: () => T): Promise<T> {
  write();
  await asking;
  return write();
}
