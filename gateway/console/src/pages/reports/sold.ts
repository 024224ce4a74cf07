/** Sales by group and by step of time. The cluster computes "others" and each total, because buyers do not add up. */
import { ApiError } from '../../core/api';
import type { Catalogue } from '../../core/catalogue';
import type { Sheet } from '../../core/csv';
import { hasCode } from '../../core/parts';
import { columnsOf, entryFigures, lineFigures, orderFigures, salesWords, valuesOf, WALK_INS } from '../../core/sales';
import type { SalesFigure } from '../../core/sales';
import type { EventField, Schema, SchemaEvent } from '../../core/schema';
import { isScoped } from '../../core/session';
import { columnsAfter, withNames } from '../../core/tables';
import { allOf, anyOf } from '../../editor/joins';
import { texts } from '../../core/texts';
import { columnsFirst } from '../../core/unsent';
import { fieldName } from '../../core/words';
import { quoted, quotedPath } from '../../editor/tokens';
import { groupNamer, namedSheet, roundQuotient } from './cells';
import type { Choice } from './choices';
import { COMPARISONS, comparedDays, dateAfter, daysName } from './dates';
import { type Days, type Step, stepKey, stepsOf, type Unit, windowOf } from './dates';
import { hasValue, literalOf } from './members';
import { type Cell, type Query, type Reader, startingWith } from './query';
import { words } from './words';

const t = texts({
  order: ['Orders', '订单'],
  line: ['Products', '商品'],
  buyers: ['Buyers', '会员'],
  dates: [(base: string) => `${base}: dates`, (base: string) => `${base}日期`],
  level: ['Level', '会员等级'],
  entry: ['Refunds on their own days', '退款计在退款当天'],
  ofEntry: [(field: string) => `${field} of the entry`, (field: string) => `流水${field}`],
  ofMember: [(field: string) => `${field} of the member`, (field: string) => `会员${field.replace(/^会员/, '')}`],
  ofHome: [(field: string) => `${field} of the member`, (field: string) => `会员所属${field}`],
  ofLargest: [(field: string) => `${field} of the order’s largest line`, (field: string) => `订单主要${field}`],
  ofLine: [(field: string) => `${field} of the product`, (field: string) => `商品${field}`],
});

/** A key of sales. All but `newness` have texts as values. */
export interface Dimension extends Choice {
  kind: 'order' | 'line' | 'entry' | 'member' | 'newness';
  /** Of an order, a line or an entry. */
  field?: string;
  /** The order's field that it copies, whose labels it has. */
  source?: string;
  /** The order's key that it stands for, such as order.category. */
  replaces?: string;
  /** Its group without a value also has the money that belongs to no line. */
  hasRest?: boolean;
}

export function dimensionsOf({ schema, traits }: Catalogue, order: SchemaEvent): Dimension[] {
  const event = quoted(order.name);
  const enums = (fields: Pick<EventField | Catalogue['schema']['traits'][number], 'name' | 'type'>[]): string[] =>
    fields.filter(({ type }) => type === 'enum').map(({ name }) => name);
  const ofField = (kind: SalesQuestion['rows'], name: string): Dimension => {
    const part = kind === 'order' ? '' : `.${kind}`;
    const own = fieldName(`${order.name}${part}.${name}`);
    const [field, [stem = '']] = [quotedPath(name), name.split('.')];
    const label = {
      order: shared.includes(stem) ? t.ofLargest(own) : own,
      line: enums(order.fields).includes(stem) ? t.ofLine(own) : own,
      entry: t.ofEntry(own),
    }[kind];
    const source = carried.includes(stem) ? `${event}.${field}` : undefined;
    const hasRest = kind === 'line' && !!order.spread && !source;
    const replaces = hasRest && shared.includes(stem) ? `${event}.${field}` : undefined;
    return { kind, source, replaces, hasRest, field, text: `${event}${part}.${field}`, label, group: t[kind] };
  };
  const columnsOfPath = (path: string): string[] => columnsAfter(path, /enum/).map(({ name }) => name);
  const ofFields = (kind: SalesQuestion['rows'], names: string[]): Dimension[] => {
    const all = names.flatMap((name) => {
      const columns = columnsOfPath(`${order.name}${kind === 'order' ? '' : `.${kind}`}.${name}`);
      return [name, ...columns.map((column) => `${name}.${column}`)].map((one) => ofField(kind, one));
    });
    return columnsFirst(all, ({ text }) => text);
  };
  const ofMember = (text: string, label: string): Dimension => ({ kind: 'member', text, label, group: t.buyers });
  const carried = order.lines.length > 0 ? (order.carry ?? []) : [];
  const computed = traits.filter(({ type }) => type === 'text').map(({ name }) => name);
  // Each line has its own value of these. Only without shares must a whole order go by one of them.
  const shared = enums(order.lines).filter((name) => enums(order.fields).includes(name) && !carried.includes(name));
  const ofOrder = ofFields('order', enums(order.fields).filter((name) => !(order.spread && shared.includes(name))));
  const apart = (path: string): string =>
    (/^(store|shop|guide|channel)(\.|$)/.test(path) ? t.ofHome : t.ofMember)(fieldName(path));
  return [
    ...ofOrder,
    ...ofFields('line', [...new Set([...enums(order.lines), ...carried])]),
    ...ofFields('entry', order.entries ? [...(order.carry ?? []), 'kind'] : []),
    { ...ofMember(`first(${event})`, salesWords.newness), kind: 'newness' },
    ...(schema.levels.length > 0 ? [ofMember('level', t.level)] : []),
    ...[...enums(schema.traits), ...computed].flatMap((name) => [
      ofMember(quoted(name), apart(name)),
      ...columnsOfPath(name).map((c) => ofMember(`${quoted(name)}.${quoted(c)}`, apart(`${name}.${c}`))),
    ]),
  ];
}

export const shopOf = ({ fields }: SchemaEvent): string | undefined =>
  fields.find(({ name, type }) => type === 'enum' && /^((shop|store)(_(id|code|name))?|门店|店铺)$/.test(name))?.name;

/** What a report by this key adds up. */
export const rowsOf = (by?: Dimension): SalesQuestion['rows'] =>
  by?.kind === 'line' || by?.kind === 'entry' ? by.kind : 'order';

export const figuresOf = ({ order, rows }: Pick<SalesQuestion, 'order' | 'rows'>): SalesFigure[] =>
  ({ order: orderFigures, line: lineFigures, entry: entryFigures })[rows](order);

export interface SalesQuestion {
  expr: string;
  order: SchemaEvent;
  rows: 'order' | 'line' | 'entry';
  /** Conditions on their fields. */
  where: string[];
  range: string;
  days: Days;
  by?: Dimension;
  /** It has a second key or a unit, not both. */
  second?: Dimension;
  unit?: Unit;
  /** The total is always compared. With this, each row of the table is too. */
  compare?: boolean;
  /** The place of the figure that chooses the groups, and their number; by default what a chart can show. */
  figure: number;
  most?: number;
}

/** One for each figure. */
export type Values = (number | null)[];
/** One for each comparison; undefined if its orders are not all known. */
export type Bases = (Values | undefined)[];

export interface SalesGroup {
  key: { value: Cell } | 'others' | 'total';
  values: Values;
  bases: Bases;
  /** For each step, or each group of the second key. */
  parts: Values[];
}

export interface Grouped extends SalesQuestion {
  steps: Step[];
  /** The values of the groups that are not among the others. */
  named: Cell[];
  groups: SalesGroup[];
  total: SalesGroup;
  /** By the second key alone. */
  across?: Grouped;
}

export interface Earlier {
  /** The first day whose orders are known. */
  since: string;
  /** Of the total. */
  bases: Bases;
}

export interface Sold extends Grouped, Earlier {
  /** 0: there are no sales, neither in the range nor in its bases. */
  count: number;
  stepBases: Bases[];
  share?: Share;
}

/** The revenue of the orders, by who placed them. */
export interface Share {
  members: number;
  walkIns: number;
}

export const growthOf = (now?: number | null, before?: number | null): number | undefined =>
  typeof now === 'number' && before && before > 0 ? (now - before) / before : undefined;

const eventOf = ({ order, rows }: SalesQuestion): string => quoted(order.name) + (rows === 'order' ? '' : `.${rows}`);
const timeOf = (q: SalesQuestion): string | undefined => q.unit && stepKey(`${eventOf(q)}.day`, q.unit);

export const queryOf = (q: SalesQuestion, ...keys: (string | undefined)[]): Query => ({
  expr: q.expr,
  of: eventOf(q),
  during: windowOf(q.days),
  where: q.where.join(' and ') || undefined,
  by: keys.filter(Boolean).join(', '),
  measure: columnsOf(figuresOf(q)),
});

/** A buyer is new in the range, or in the step, of the first order. */
function keyOf({ by, days }: SalesQuestion, time?: string): string | undefined {
  if (by?.kind !== 'newness') return by?.text;
  return `${by.text} >= ${time ? `greatest(${time}, ${days.from})` : days.from}`;
}

const listOf = (values: Cell[]): string[] =>
  values.flatMap((value) => (value === null || value === WALK_INS ? [] : literalOf(value)));
const testOf = (list: string[]): string => (list.length === 1 ? `= ${list[0]}` : `in (${list.join(', ')})`);

function among(key: string, values: Cell[]): string {
  const list = listOf(values);
  const lacking = values.includes(null) ? [`not ${hasValue(key)}`] : [];
  return anyOf([...(list.length > 0 ? [`${key} ${testOf(list)}`] : []), ...lacking]);
}

/** Without the field, the cluster refuses it. So a shared link never shows all shops' sales as those of one. */
export const inShops = (order: SchemaEvent, shops: string[]): string[] =>
  shops.length > 0 ? [`${quoted(shopOf(order) ?? 'shop')} ${testOf(listOf(shops))}`] : [];

const basesOf = (days: Days, range: string, since: string): (Days | undefined)[] =>
  COMPARISONS.map((kind) => comparedDays(days, range, kind)).map((base) =>
    base && base.from >= since ? base : undefined,
  );

/** Thousands of products times the steps would be too many groups, so the others become one in the cluster. */
const placeOf = (key: string, named: Cell[]): string =>
  `(case ${named.map((value, i) => `${among(key, [value])}: ${i}`).join(', ')}, else ${named.length})`;

/** Walk-ins keep their own value in any key that reads the member. */
const placeIn = (key: SalesGroup['key'], place: number): Cell =>
  typeof key !== 'string' && key.value === WALK_INS ? WALK_INS : place;

function unlessTooMany(error: unknown): undefined {
  if (error instanceof ApiError && hasCode(error.parts, 'too_many_groups')) return undefined;
  throw error;
}

export async function readGrouped(q: SalesQuestion, bases: (Days | undefined)[], reader: Reader): Promise<Grouped> {
  const [figures, time, key] = [figuresOf(q), timeOf(q), keyOf(q)];
  const steps = q.unit ? stepsOf(q.days, q.unit) : [];
  const read = (...query: Parameters<typeof queryOf>): Promise<Cell[][]> => reader.rows(queryOf(...query));
  const sorted = { ...queryOf(q, key), sort: String(q.figure + 2) };
  const readBases = (by: typeof keyOf) =>
    Promise.all(bases.map(async (days) => days && read({ ...q, days }, by({ ...q, days }))));
  const [total, top, allBases, across] = await Promise.all([
    read(q),
    !key ? { rows: [], groups: 0 } : q.most ? reader.figures(sorted, q.most) : reader.series(sorted),
    key ? readBases(keyOf).catch(unlessTooMany) : [],
    q.second && readGrouped({ ...q, by: q.second, second: undefined, most: undefined }, [], reader),
  ]);
  // A shop that has closed is only in a base.
  const all = new Set([top.rows, ...(allBases ?? [])].flatMap((rows = []) => rows.map(([value = null]) => value)));
  const walkIns = all.has(WALK_INS) ? [WALK_INS] : [];
  const named = q.by?.kind === 'newness' ? [1, 0, ...walkIns] : [...all].slice(0, q.most);
  const isNamed = key && Math.max(top.groups, all.size) > named.length ? among(key, named) : undefined;
  const isFolded = across?.groups.some((group) => group.key === 'others');
  const part = across ? (isFolded ? placeOf(across.by?.text ?? '', across.named) : keyOf(across)) : time;
  const parts = isFolded ? across?.groups.map((group, i) => placeIn(group.key, i)) : across?.named;
  const place = key && isNamed && (time || top.groups === Infinity) ? placeOf(key, named) : undefined;
  const [placedBases, totalParts, topParts, rest, restBases, restParts] = await Promise.all([
    key && !allBases && named.length > 0 ? readBases(() => placeOf(key, named)) : [],
    part ? read(q, part) : [],
    key && part ? read(q, place ?? keyOf(q, time), part) : [],
    isNamed ? read(q, isNamed) : [],
    isNamed ? readBases(() => isNamed) : [],
    isNamed && part ? read(q, isNamed, part) : [],
  ]);
  const unplaced = ([i, ...values]: Cell[]): Cell[][] =>
    i === WALK_INS ? [[i, ...values]] : Number(i) < named.length ? [[named[Number(i)] ?? null, ...values]] : [];
  const topBases = allBases ?? placedBases.map((rows) => rows?.flatMap(unplaced));
  const at = (rows: Cell[][], value?: Cell): Values =>
    valuesOf(figures, (value === undefined ? rows : startingWith(rows, value))[0]);
  const groupOf = (rows: Cell[][], earlier: typeof restBases, split: Cell[][], value?: Cell) => ({
    values: at(rows, value),
    bases: earlier.map((base) => base && at(base, value)),
    parts: (parts ?? steps.map(({ start }) => start)).map((one) => at(split, one)),
  });
  const groups = named.map((value, i): SalesGroup => ({
    key: { value },
    ...groupOf(top.rows, topBases, startingWith(topParts, place ? placeIn({ value }, i) : value), value),
  }));
  if (isNamed) groups.push({ key: 'others', ...groupOf(rest, restBases, startingWith(restParts, 0), 0) });
  if (!named.includes(WALK_INS) && [rest, ...restBases].some((rows) => rows?.some(([value]) => value === WALK_INS))) {
    groups.push({ key: { value: WALK_INS }, ...groupOf(rest, restBases, startingWith(restParts, WALK_INS), WALK_INS) });
  }
  return { ...q, steps, named, groups, across, total: { key: 'total', ...groupOf(total, [], totalParts) } };
}

/** The spans rise and do not overlap, so one report has them all. */
async function readSpans(q: SalesQuestion, spans: (Days | undefined)[], reader: Reader): Promise<Bases> {
  const bounds = [...new Set(spans.flatMap((span) => (span ? [span.from, dateAfter(span.to, 1)] : [])))];
  const [from, end] = [bounds[0], bounds.at(-1)];
  if (!from || !end) return [];
  const days = { from, to: dateAfter(end, -1) };
  const rows = await reader.rows(queryOf({ ...q, days }, `ranges(${eventOf(q)}.day, ${bounds.join(', ')})`));
  const rowOf = (span: Days): Cell[] | undefined => rows.find(([range]) => String(range).startsWith(span.from));
  return spans.map((span) => span && valuesOf(figuresOf(q), rowOf(span)));
}

export async function readEarlier(q: SalesQuestion, today: string, reader: Reader): Promise<Earlier> {
  const [[first] = []] = await reader.rows({ expr: 'true', measure: `first(${quoted(q.order.name)})` });
  const oldest = dateAfter(today, 1 - q.order.keep_days);
  const since = typeof first === 'string' && first > oldest ? first : oldest;
  const read = async (days?: Days) => days && valuesOf(figuresOf(q), (await reader.rows(queryOf({ ...q, days })))[0]);
  return { since, bases: await Promise.all(basesOf(q.days, q.range, since).map(read)) };
}

export async function readSold(q: SalesQuestion, today: string, reader: Reader): Promise<Sold> {
  const { since, bases } = await readEarlier(q, today, reader);
  const grouped = await readGrouped(q, q.compare && !q.unit ? basesOf(q.days, q.range, since) : [], reader);
  const spans = q.compare ? grouped.steps.map((step) => basesOf(step, `this_${q.unit}`, since)) : [];
  const column = <T>(rows: T[][], i: number): (T | undefined)[] => rows.map((row) => row[i]);
  const stepwise = await Promise.all(COMPARISONS.map((_, k) => readSpans(q, column(spans, k), reader)));
  // Walk-ins, and money that belongs to no line, are sales without buyers.
  const count = Number([grouped.total.values, ...bases].some((values = []) => values.some(Boolean)));
  const total = { ...grouped.total, bases };
  return { ...grouped, total, count, since, bases, stepBases: spans.map((_, i) => column(stepwise, i)) };
}

/** Walk-ins are in no audience and in no scope, so only a question about all members has a share. */
export async function readShare(schema: Schema, q: SalesQuestion, reader: Reader): Promise<Share | undefined> {
  const revenue = orderFigures(q.order).find(({ name }) => name === 'revenue');
  const hasWalkIns = schema.identities.some(({ walk_in }) => walk_in);
  if (!revenue || !hasWalkIns || q.expr !== 'true' || isScoped()) return undefined;
  const query = queryOf({ ...q, rows: 'order' }, 'walk_in');
  const rows = await reader.rows({ ...query, measure: revenue.column, walk_ins: true });
  const of = (isWalkIn: boolean): number => Number(rows.find(([key]) => Boolean(key) === isWalkIn)?.[1] ?? 0);
  return { members: of(false), walkIns: of(true) };
}

export const buyersOf = (q: SalesQuestion, values: Values): number =>
  values[figuresOf(q).findIndex(({ name }) => name === 'buyers')] ?? 0;

/** The orders or lines of the question in this window. */
export function countOf(q: SalesQuestion, window: string, ...tests: string[]): string {
  const where = [...q.where, ...tests].join(' and ');
  return `count(${eventOf(q)}${where && ` where ${where}`}, ${window})`;
}

/** The question for one step, or one group of the second key. Undefined if no `where` selects its orders. */
export function narrowed(sold: Grouped, part: number): Grouped | undefined {
  const { across } = sold;
  const key = across?.groups[part]?.key;
  if (!across || !key) return { ...sold, days: sold.steps[part] ?? sold.days };
  if (!across.by?.field) return { ...sold, expr: membersOf(across, key) };
  if (typeof key === 'string' || key.value === null) return undefined;
  return { ...sold, where: [...sold.where, `${across.by.field} = ${literalOf(key.value)}`] };
}

/** The buyers of a group. */
export function membersOf(sold: Grouped, key: SalesGroup['key']): string {
  const { expr, by, named, days } = sold;
  const count = (...tests: string[]): string =>
    countOf(sold, windowOf(days), ...tests.map((test) => `${by?.field} ${test}`));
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

export function nameOf(catalogue: Catalogue, by: Dimension | undefined, key: SalesGroup['key']): string {
  if (typeof key === 'string') return words[key];
  if (key.value === WALK_INS) return salesWords.walkIns;
  if (key.value === null && by?.hasRest) return salesWords.unassigned;
  if (by?.kind === 'newness') return key.value ? salesWords.new : salesWords.returning;
  return groupNamer(catalogue, by?.source ?? by?.text ?? '')(key.value);
}

function readAll(q: SalesQuestion, reader: Reader): Promise<Cell[][]> {
  const keys = [timeOf(q), keyOf(q, timeOf(q)), keyOf({ ...q, by: q.second })].filter(Boolean);
  return reader.rows({ ...queryOf(q, ...keys), sort: q.unit ? undefined : String(keys.length + q.figure + 1) });
}

/** After a row's figures, each comparison has its dates, the chosen figure, and the change in percent. */
async function readCompared(q: Sold, reader: Reader): Promise<Cell[][]> {
  const [figures, bases] = [figuresOf(q), basesOf(q.days, q.range, q.since)];
  const read = async (days?: Days): Promise<Map<string, Cell[]>> => {
    const rows = days ? await readAll({ ...q, days, unit: undefined }, reader) : [];
    return new Map(rows.map((row) => [JSON.stringify(row.slice(0, -figures.length)), row]));
  };
  const periods = await Promise.all([q.days, ...bases].map(read));
  return [...new Set(periods.flatMap((rows) => [...rows.keys()]))].map((keys) => {
    const [now = [], ...earlier] = periods.map((rows) => valuesOf(figures, rows.get(keys)));
    const changes = bases.flatMap((days, k) => {
      const before = days && earlier[k]?.[q.figure];
      const growth = growthOf(now[q.figure], before);
      return [days && daysName(days), before, growth && Math.round(1000 * growth) / 10].map((cell) => cell ?? null);
    });
    return [...(JSON.parse(keys) as Cell[]), ...now, ...changes];
  });
}

/** All groups and figures, with a row for each group and step, and one for the total. */
export async function readSheet(catalogue: Catalogue, q: Sold, reader: Reader): Promise<Sheet> {
  let rows = !q.compare ? await readAll(q, reader) : q.unit ? [] : await readCompared(q, reader);
  for (const days of q.compare ? q.steps : []) {
    const own = await readCompared({ ...q, days, range: `this_${q.unit}` }, reader);
    rows = rows.concat(own.map((row) => [days.start, ...row]));
  }
  const whole = { ...q, by: undefined, second: undefined, unit: undefined };
  const [total] = !q.by && !q.unit ? [] : await (q.compare ? readCompared : readAll)(whole, reader);
  const steps = new Map<Cell, string>(q.steps.map(({ start, name }) => [start, name]));
  const keys = [q.by, q.second].filter((by) => by !== undefined);
  const namers = [
    ...(q.unit ? [(start: Cell) => steps.get(start)] : []),
    ...keys.map((by) => (value: Cell) => nameOf(catalogue, by, { value })),
  ];
  const figures = figuresOf(q).map(({ name }) => salesWords[name]);
  const changes = (q.compare ? COMPARISONS : []).flatMap((kind) => {
    const base = words[`${kind}Base`];
    return [t.dates(base), `${base} ${figures[q.figure]}`, `${words[kind]} %`];
  });
  const time = q.unit ? [words[`${q.unit}Column`]] : [];
  const heads = [...time, ...keys.map(({ label }) => label), ...figures, ...changes];
  const paths = [...time.map(() => ''), ...keys.map(({ source, text }) => source ?? text)];
  // All averages may be short by chance, such as 12.125, and the file would then take them for sums.
  const averages = figuresOf(q).map(({ name }) => name === 'average');
  const round = (row: Cell[], from: number) => row.map((n, i) => (averages[i - from] ? roundQuotient(n) : n));
  rows = rows.map((row) => round(row, paths.length));
  const sheet = await withNames(() =>
    namedSheet(paths, heads, rows, (row) => namers.map((namer, i) => namer(row[i] ?? null))),
  );
  if (!total) return sheet;
  const blanks = Array<Cell>((sheet[0]?.length ?? 0) - total.length - 1).fill(null);
  return [...sheet, [words.total, ...blanks, ...round(total, 0)]];
}
