/** A mapping as the page edits it, and as the file of `oneidctl import --map`. */
import { hasCode, type Parts } from '../../core/parts';
import type { Column, Edit, Options, Preview } from './routes';

export interface Mapping {
  columns: Column[];
  options: Options;
  /** It was loaded from a file, and is no guess. */
  isSaved?: boolean;
}

export const mappingOf = ({ columns, column_notes_parts, options = {} }: Omit<Preview, 'rows'>): Mapping => ({
  columns: columns.map((column, i) => ({ ...column, note_parts: column_notes_parts?.[i] })),
  options,
});

/** Such as "id phone". */
export const meaningOf = ({ role, target }: Column): string => (target ? `${role} ${target}` : role);

export const JOINING = /^((入会|注册|开卡|办卡|加入|成为会员)(日期|时间)|joined|join.?date|member.?since)$/i;
export const isSkippedJoining = ({ options, isSaved }: Mapping, { name, role }: Column): boolean =>
  !options.event && !isSaved && role === 'skip' && JOINING.test(name);

const isTree = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Keys are the file's cells, and one may be "constructor". */
const childOf = (tree: unknown, key: string): unknown =>
  isTree(tree) && Object.hasOwn(tree, key) ? Reflect.get(tree, key) : undefined;

function withChild(tree: unknown, [key, ...below]: string[], value: unknown): unknown {
  if (key === undefined) return value;
  const all = { ...(isTree(tree) ? tree : {}), [key]: withChild(childOf(tree, key), below, value) };
  const kept = Object.entries(all).filter(([, child]) => child !== undefined);
  return kept.length ? Object.fromEntries(kept) : undefined;
}

/** Sets a key beside `columns`. `value` undefined removes it, and the keys above it that become empty. */
export const withOption = (mapping: Mapping, path: string[], value: unknown): Mapping => ({
  ...mapping,
  options: withChild(mapping.options, path, value) ?? {},
});

/** What the mapping says of a column's cells. */
export const valuesOf = ({ options }: Mapping, name: string): [cell: string, to: string][] =>
  Object.entries((childOf(options.values, name) ?? {}) as Record<string, string>);

/** Another role loses the column's `values`: a status's readings would else become a trait's texts. */
export function withMeaning(mapping: Mapping, name: string, meaning: string): Mapping {
  const [role = 'skip', ...target] = meaning.split(' ');
  const keepsRole = mapping.columns.some((column) => column.name === name && column.role === role);
  const columns = mapping.columns.map((column) =>
    column.name === name ? { ...column, role, target: target.join(' '), note: undefined } : column,
  );
  const rest = role === 'skip' ? withOption(mapping, ['scale', name], undefined) : mapping;
  return { ...(keepsRole ? rest : withOption(rest, ['values', name], undefined)), columns };
}

/** `values` make a skipped column a status. */
export function withEdit(mapping: Mapping, { path, value }: Edit): Mapping {
  const [key, name = ''] = path;
  if (key === 'columns') return withMeaning(mapping, name, String(value));
  const isSkipped = mapping.columns.some((column) => column.name === name && column.role === 'skip');
  return withOption(key === 'values' && isSkipped ? withMeaning(mapping, name, 'void') : mapping, path, value);
}

/** What the mapping has at the path of an edit. */
export function valueAt({ columns, options }: Mapping, path: string[]): unknown {
  const column = columns.find(({ name }) => name === path[1]);
  return path[0] === 'columns' ? column && meaningOf(column) : path.reduce<unknown>(childOf, options);
}

/** A value in JSON is one in YAML too, but for a few characters that YAML wants escaped. */
const yamlOf = (value: unknown): string =>
  JSON.stringify(value).replace(
    /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );

const linesOf = (name: string, value: unknown): string[] =>
  isTree(value)
    ? [`${name}:`, ...Object.entries(value).map(([key, child]) => `  ${yamlOf(key)}: ${yamlOf(child)}`)]
    : [`${name}: ${yamlOf(value)}`];

export function fileOf({ columns, options }: Mapping): string {
  const set = Object.entries(options).filter(([, value]) => value !== undefined && value !== false);
  return [
    'columns:',
    ...columns.map((column) => `  ${yamlOf(column.name)}: ${yamlOf(meaningOf(column))}`),
    ...set.flatMap(([name, value]) => linesOf(name, value)),
    '',
  ].join('\n');
}

/** Finds the column of a problem such as "mapping:3:6: …", where the text is that of `fileOf`. */
export function placeOf(
  problem: string,
  parts: Parts | undefined,
  { columns }: Mapping,
): { column?: Column; text: string } {
  const [place, line] = /^mapping:(\d+):\d+: /.exec(problem) ?? [''];
  const isOfColumn = !hasCode(parts, 'mapping_no_identity', 'no_identity_column');
  return { column: isOfColumn ? columns[Number(line) - 2] : undefined, text: problem.slice(place.length) };
}

/** The roles that need an event's key. */
export const OF_RECORD = ['void', 'updated', 'seq', 'refund', 'refunded', 'refund_of', 'refund_amount', 'exchange',
  'is_refund', 'is_exchange', 'paid_time', 'refund_time'];
/** And those that need its amount too. */
export const OF_SALE = ['after_refunds', 'line_refunded', 'line_discount'];
const OF_EVENT = ['field', 'line', 'coupons', ...OF_RECORD, ...OF_SALE];
const isOfEvent = (meaning: string): boolean => OF_EVENT.includes(meaning.replace(/^name_of /, '').split(' ')[0] ?? '');

/** The columns of the earlier event are skipped, and those that the mapping made for it go. */
export function withEvent(mapping: Mapping, event: string): Mapping {
  const { joined = {}, constants = {} } = mapping.options;
  const gone = [
    ['first_row'],
    ['walk_ins'],
    ...Object.entries(joined).flatMap(([name, { as }]) =>
      isOfEvent(as) ? ['joined', 'values'].map((key) => [key, name]) : [],
    ),
    ...Object.keys(constants).flatMap((meaning) => (isOfEvent(meaning) ? [['constants', meaning]] : [])),
  ];
  let changed = withOption(mapping, ['event'], event || undefined);
  for (const path of gone) changed = withOption(changed, path, undefined);
  for (const one of mapping.columns) if (isOfEvent(meaningOf(one))) changed = withMeaning(changed, one.name, 'skip');
  return changed;
}
