/** A field such as order.line.category that nobody sends, while a table has a column of its name: sku.category. */
import type { Count } from 'openapi';
import { quoted } from '../editor/tokens';
import { post } from './api';
import type { EventField, Schema } from './schema';
import { session } from './session';
import { joinOf, readRowNames } from './tables';
import { texts } from './texts';
import { fieldName } from './words';

const t = texts({
  unsent: [
    (field: string, column: string) => `No recent order has a value of “${field}”. Choose “${column}”.`,
    (field: string, column: string) => `近期订单都没有上报“${field}”，请改选“${column}”。`,
  ],
});

const RECENT_DAYS = 90;
/** The path of the column, by that of the field. A field that has values has an empty text, and is not asked again. */
const columns = new Map<string, string>();
session.subscribe(() => columns.clear());

/** After a failure, the menus keep their order. */
export async function noteUnsent({ events }: Schema, signal?: AbortSignal): Promise<void> {
  const asked = events.flatMap((event) => {
    const enums = (part: string, fields: EventField[]) =>
      fields.flatMap(({ name, type }) => (type === 'enum' ? { part, name, path: `${event.name}${part}.${name}` } : []));
    const all = [...enums('.line', event.lines), ...enums('', event.fields)];
    return all.map(async ({ part, name, path }) => {
      const bound = all.find((other) => name !== 'name' && joinOf(`${other.path}.${name}`))?.path;
      if (!bound || columns.get(path) === '' || (await readRowNames(bound, { limit: 1 })).rows.length === 0) return;
      const days = Math.min(RECENT_DAYS, event.keep_days);
      const expr = `count(${quoted(event.name)}${part} where ${quoted(name)} != "", ${days}d) >= 1`;
      const { count, partial } = await post<Count>('/v1/segments/count', { expr }, signal);
      if (count > 0 || !partial) columns.set(path, count > 0 ? '' : `${bound}.${name}`);
    });
  });
  await Promise.allSettled(asked);
}

/** For a menu. The column takes the place of such a field, and the field comes last. */
export function columnsFirst<T>(items: T[], pathOf: (item: T) => string): T[] {
  const paths = items.map(pathOf);
  const ranks = paths.map((path) =>
    columns.get(path) ? paths.length : paths.findIndex((other) => other === path || columns.get(other) === path),
  );
  return [...items.entries()].sort(([a], [b]) => (ranks[a] ?? 0) - (ranks[b] ?? 0)).map(([, item]) => item);
}

export function unsentWarning(path: string): string | undefined {
  const column = columns.get(path);
  return column ? t.unsent(fieldName(path), fieldName(column)) : undefined;
}
