/** The conditions that select the members of a report's group, and those behind a column's figure. */
import type { Catalogue } from '../../core/catalogue';
import { joinOf } from '../../core/tables';
import { allOf, noneOf } from '../../editor/joins';
import { is, isName, tokensOf } from '../../editor/tokens';
import { isTruth } from './cells';
import type { Cell, Figures } from './query';
import { callOf, isRanges, partsOf } from './syntax';

export const literalOf = (value: string | number): string =>
  typeof value === 'number' ? String(value) : `"${value.replace(/["\\]/g, '\\$&')}"`;

const operandOf = (measure: string): string =>
  tokensOf(measure).length === 1 || callOf(measure) ? measure : `(${measure})`;

/** Without a value, a measure does not even equal itself. */
export function hasValue(measure: string): string {
  const tokens = tokensOf(measure);
  return tokens.length === 1 && isName(tokens[0]) ? `exists(${measure})` : `(${measure}) = (${measure})`;
}

/** Of `<1`, `1..<5` or `>=5`. */
function inRange(measure: string, range: string): string {
  const [from, to] = range.replace('>=', '').split(/(?:\.\.)?</);
  const x = operandOf(measure);
  return allOf(from ? `${x} >= ${from}` : 'true', to ? `${x} < ${to}` : 'true');
}

/** For a key such as `order.category(30d)` or `order.line.sku.brand(30d)`. */
function withField(key: string, value: Cell): string | undefined {
  const tokens = tokensOf(key);
  const open = tokens.find((token) => is(token, '('));
  const path = tokens.slice(0, open && tokens.indexOf(open));
  const dot = path.length - (joinOf(path.map(({ value }) => value).join('')) ? 4 : 2);
  if (dot < 1 || path.some((token, i) => is(token, '.') !== (i % 2 === 1))) return undefined;
  const field = key.slice(tokens[dot + 1]?.from, path.at(-1)?.to);
  const window = open ? `, ${key.slice(open.to, key.lastIndexOf(')'))}` : '';
  const count = (test: string): string =>
    `count(${key.slice(0, tokens[dot]?.from)} where ${field} ${test}${window})`;
  return value === null ? `${count('!= ""')} = 0` : `${count(`= ${literalOf(value)}`)} >= 1`;
}

/** Undefined for the members without any tag or channel, unless `all` has each value of the key. */
export function withValue(catalogue: Catalogue, key: string, value: Cell, all?: Cell[]): string | undefined {
  if ((key === 'tags' || key === 'channels') && !catalogue.schema.traits.some(({ name }) => name === key)) {
    const has = (name: string | number): string => `${key.slice(0, -1)}(${literalOf(name)})`;
    return value !== null ? has(value) : all && noneOf([...new Set(all)].filter((name) => name !== null).map(has));
  }
  const ofField = withField(key, value);
  if (ofField) return ofField;
  const measure = isRanges(key) ? (partsOf(callOf(key)?.inner ?? '')[0] ?? '') : key;
  if (value === null) return `not ${hasValue(measure)}`;
  if (isRanges(key)) return inRange(measure, String(value));
  if (isTruth(catalogue, key)) return value ? key : `not ${operandOf(key)}`;
  // Groups are of values that were rounded to a millionth.
  const isRounded = typeof value === 'number' && !Number.isInteger(value);
  return isRounded ? `abs(${operandOf(key)} - ${value}) * 2000000 <= 1` : `${operandOf(key)} = ${literalOf(value)}`;
}

export function inGroup(catalogue: Catalogue, { query, rows, groups }: Figures, row: Cell[]): string | undefined {
  const parts = partsOf(query.by ?? '').map((key, i) =>
    withValue(catalogue, key, row[i] ?? null, groups === rows.length ? rows.map((one) => one[i] ?? null) : undefined),
  );
  return parts.every((part) => part !== undefined) ? allOf(...parts) : undefined;
}

/** Those whom the column counts, or whose events it adds up. Any other figure is of the whole group. */
export function behind(catalogue: Catalogue, column: string): string {
  const { name, inner = '' } = callOf(column) ?? {};
  if (name !== 'count' && name !== 'sum' && name !== 'avg') return 'true';
  const tokens = tokensOf(inner);
  const isPath = isName(tokens[0]) && (!tokens[1] || is(tokens[1], '.', ',', 'where'));
  const event = isPath ? catalogue.schema.events.find((other) => other.name === tokens[0]?.value) : undefined;
  if (name === 'count') return event ? `${column} >= 1` : isTruth(catalogue, inner) ? inner : hasValue(inner);
  if (!event || !is(tokens[1], '.')) return 'true';
  if (!event.counted) return `${column} != 0`;
  const dot = is(tokens[3], '.') ? 3 : 1;
  return `count(${inner.slice(0, tokens[dot]?.from)}${inner.slice(tokens[dot + 1]?.to)}) >= 1`;
}
