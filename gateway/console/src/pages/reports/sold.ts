/** Sales by group and by step of time. The cluster computes "others" and each total, because buyers do not add up. */
import type { Catalogue } from '../../core/catalogue';
import type { Sheet } from '../../core/csv';
import { columnsOf, entryFigures, lineFigures, orderFigures, salesWords, valuesOf } from '../../core/sales';
import type { SalesFigure } from '../../core/sales';
import type { EventField, SchemaEvent } from '../../core/schema';
import { allOf, anyOf } from '../../editor/joins';
import { texts } from '../../core/texts';
import { fieldName } from '../../core/words';
import { quoted } from '../../editor/tokens';
import { groupNamer } from './cells';
import type { Choice } from './choices';
import { type Days, type Step, stepKey, stepsOf, type Unit, windowOf } from './dates';
import { hasValue, literalOf } from './members';
import type { Cell, Query, Reader } from './query';
import { words } from './words';

const t = texts({
  orders: ['Orders', '订单'],
  lines: ['Products', '商品'],
  buyers: ['Buyers', '会员'],
  level: ['Level', '会员等级'],
  entries: ['Refunds on their own days', '退款计在退款当天'],
  ofEntry: [(field: string) => `${field} of the entry`, (field: string) => `流水${field}`],
  ofLine: [(field: string) => `${field} of the product`, (field: string) => `商品${field}`],
});

/** A key of sales. All but `newness` have texts as values. */
export interface Dimension extends Choice {
  kind: 'order' | 'line' | 'entry' | 'member' | 'newness';
  /** Of an order, a line or an entry. */
  field?: string;
}

export function dimensionsOf({ schema, traits }: Catalogue, order: SchemaEvent): Dimension[] {
  const event = quoted(order.name);
  const enums = (fields: Pick<EventField | Catalogue['schema']['traits'][number], 'name' | 'type'>[]): string[] =>
    fields.filter(({ type }) => type === 'enum').map(({ name }) => name);
  const ofField = (kind: 'order' | 'line', name: string): Dimension => {
    const line = kind === 'line' ? '.line' : '';
    const label = fieldName(`${order.name}${line}.${name}`);
    return {
      kind,
      field: quoted(name),
      text: `${event}${line}.${quoted(name)}`,
      label: line && enums(order.fields).includes(name) ? t.ofLine(label) : label,
      group: t[`${kind}s`],
    };
  };
  const ofEntry = (name: string): Dimension => ({
    kind: 'entry',
    field: quoted(name),
    text: `${event}.entry.${quoted(name)}`,
    label: t.ofEntry(fieldName(`${order.name}.entry.${name}`)),
    group: t.entries,
  });
  const ofMember = (text: string, label: string): Dimension => ({ kind: 'member', text, label, group: t.buyers });
  const computed = traits.filter(({ type }) => type === 'text').map(({ name }) => name);
  return [
    ...enums(order.fields).map((name) => ofField('order', name)),
    ...enums(order.lines).map((name) => ofField('line', name)),
    ...(order.entries ? [...(order.carry ?? []), 'kind'] : []).map(ofEntry),
    { ...ofMember(`first(${event})`, salesWords.newness), kind: 'newness' },
    ...(schema.levels.length > 0 ? [ofMember('level', t.level)] : []),
    ...[...enums(schema.traits), ...computed].map((name) => ofMember(quoted(name), fieldName(name))),
  ];
}

export const figuresOf = (order: SchemaEvent, by?: Dimension): SalesFigure[] =>
  by?.kind === 'line' ? lineFigures(order) : by?.kind === 'entry' ? entryFigures(order) : orderFigures(order);

export interface SalesQuestion {
  expr: string;
  order: SchemaEvent;
  days: Days;
  by?: Dimension;
  unit?: Unit;
  /** The place of the figure that chooses the groups, and their number. */
  figure: number;
  most: number;
}

export interface SalesGroup {
  key: { value: Cell } | 'others' | 'total';
  /** One for each figure. */
  values: (number | null)[];
  steps: (number | null)[][];
}

export interface Sold extends SalesQuestion {
  count: number;
  steps: Step[];
  /** The values of the groups that are not among the others. */
  named: Cell[];
  /** The total is last. */
  groups: SalesGroup[];
}

const eventOf = ({ order, by }: SalesQuestion): string =>
  quoted(order.name) + (by?.kind === 'line' || by?.kind === 'entry' ? `.${by.kind}` : '');
const timeOf = (q: SalesQuestion): string | undefined => q.unit && stepKey(`${eventOf(q)}.day`, q.unit);

const queryOf = (q: SalesQuestion, ...keys: (string | undefined)[]): Query => ({
  expr: q.expr,
  of: eventOf(q),
  during: windowOf(q.days),
  by: keys.filter(Boolean).join(', '),
  measure: columnsOf(figuresOf(q.order, q.by)),
});

/** A buyer is new in the range, or in the step, of the first order. */
function keyOf({ by, days }: SalesQuestion, time?: string): string | undefined {
  if (by?.kind !== 'newness') return by?.text;
  return `${by.text} >= ${time ? `greatest(${time}, ${days.from})` : days.from}`;
}

const listOf = (values: Cell[]): string[] => values.filter((value) => value !== null).map(literalOf);
const testOf = (list: string[]): string => (list.length === 1 ? `= ${list[0]}` : `in (${list.join(', ')})`);

function among(key: string, values: Cell[]): string {
  const list = listOf(values);
  const lacking = values.includes(null) ? [`not ${hasValue(key)}`] : [];
  return anyOf([...(list.length > 0 ? [`${key} ${testOf(list)}`] : []), ...lacking]);
}

export async function readSold(q: SalesQuestion, reader: Reader): Promise<Sold> {
  const [figures, time, key] = [figuresOf(q.order, q.by), timeOf(q), keyOf(q)];
  const steps = q.unit ? stepsOf(q.days, q.unit) : [];
  const [[total], totals, top] = await Promise.all([
    reader.rows(queryOf(q)),
    time ? reader.rows(queryOf(q, time)) : [],
    key ? reader.figures({ ...queryOf(q, key), sort: String(q.figure + 2) }, q.most) : { rows: [], groups: 0 },
  ]);
  const named = q.by?.kind === 'newness' ? [1, 0] : top.rows.map(([value = null]) => value);
  const isCut = key !== undefined && top.groups > named.length;
  // Thousands of products times the steps would be too many groups, so the others become one in the cluster.
  const place = isCut && `(case ${named.map((value, i) => `${among(key, [value])}: ${i}`).join(', ')}, else -1)`;
  const [rest, cells] = await Promise.all([
    isCut ? reader.rows(queryOf(q, among(key, named))) : [],
    key && time ? reader.rows(queryOf(q, time, place || keyOf(q, time))) : [],
  ]);
  const rowOf = (rows: Cell[][], value: Cell): Cell[] | undefined => rows.find((row) => row[0] === value);
  const cellsOf = (value: Cell): Cell[][] => cells.filter((row) => row[1] === value);
  const groupOf = (which: SalesGroup['key'], row: Cell[] | undefined, rows: Cell[][]): SalesGroup => ({
    key: which,
    values: valuesOf(figures, row),
    steps: steps.map(({ start }) => valuesOf(figures, rowOf(rows, start))),
  });
  const groups = [
    ...named.map((value, i) => groupOf({ value }, rowOf(top.rows, value), cellsOf(isCut ? i : value))),
    ...(isCut ? [groupOf('others', rowOf(rest, 0), cellsOf(-1))] : []),
    groupOf('total', total, totals),
  ];
  return { ...q, steps, named, groups, count: buyersOf(q, valuesOf(figures, total)) };
}

export const buyersOf = (q: SalesQuestion, values: (number | null)[]): number =>
  values[figuresOf(q.order, q.by).findIndex(({ name }) => name === 'buyers')] ?? 0;

/** The buyers of a group on these days. */
export function membersOf(sold: Sold, key: SalesGroup['key'], days: Days): string {
  const { expr, by, named } = sold;
  const count = (test?: string): string =>
    `count(${eventOf(sold)}${test ? ` where ${by?.field} ${test}` : ''}, ${windowOf(days)})`;
  if (!by || key === 'total') return allOf(expr, `${count()} >= 1`);
  if (by.kind === 'newness') {
    return allOf(expr, `${count()} >= 1`, `${by.text} ${key !== 'others' && key.value ? '>=' : '<'} ${days.from}`);
  }
  if (by.kind === 'member') {
    const group = key === 'others' ? `not (${among(by.text, named)})` : among(by.text, [key.value]);
    return allOf(expr, `${count()} >= 1`, group);
  }
  // An event without the field satisfies no `where`, so only a difference of counts finds it.
  if (key !== 'others') {
    const { value } = key;
    return allOf(expr, value === null ? `${count()} > ${count('!= ""')}` : `${count(`= ${literalOf(value)}`)} >= 1`);
  }
  const list = `in (${listOf(named).join(', ')})`;
  return allOf(expr, named.includes(null) ? `${count(`not ${list}`)} >= 1` : `${count()} > ${count(list)}`);
}

export function nameOf(catalogue: Catalogue, { by }: SalesQuestion, key: SalesGroup['key']): string {
  if (typeof key === 'string') return words[key];
  if (by?.kind === 'newness') return key.value ? salesWords.new : salesWords.returning;
  return groupNamer(catalogue, by?.text ?? '')(key.value);
}

/** All groups and figures, with a row for each group and step. */
export async function readSheet(catalogue: Catalogue, q: Sold, reader: Reader): Promise<Sheet> {
  const time = timeOf(q);
  const heads = [...(q.unit ? [words[`${q.unit}Column`]] : []), ...(q.by ? [q.by.label] : [])];
  const sort = time ? undefined : String(heads.length + q.figure + 1);
  const rows = await reader.rows({ ...queryOf(q, time, keyOf(q, time)), sort });
  const steps = new Map<Cell, string>(q.steps.map(({ start, name }) => [start, name]));
  const cellOf = (value: Cell, i: number): Cell | undefined =>
    i >= heads.length ? value : time && i === 0 ? steps.get(value) : nameOf(catalogue, q, { value });
  return [
    [...heads, ...figuresOf(q.order, q.by).map(({ name }) => salesWords[name])],
    ...rows.map((row) => row.map(cellOf)),
  ];
}
