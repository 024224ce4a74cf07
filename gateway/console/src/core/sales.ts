/** The figures of sales, as columns of a report over the orders or their lines. */
import { quoted } from '../editor/tokens';
import * as format from './format';
import { moneyOf } from './guesses';
import type { SchemaEvent } from './schema';
import { texts } from './texts';

export const salesWords = texts({
  revenue: ['Revenue', '销售额'],
  orders: ['Orders', '订单数'],
  buyers: ['Buyers', '购买人数'],
  average: ['Average order', '客单价'],
  lines: ['Lines', '明细行数'],
  quantity: ['Quantity', '销量'],
  new: ['New buyers', '新客'],
  returning: ['Returning buyers', '老客'],
  walkIns: ['Walk-ins', '散客'],
  unassigned: ['(not assigned)', '（未分配）'],
  newness: ['New and returning buyers', '新老客'],
  currency: [(name: string) => `Amounts are in ${name}.`, (name: string) => `金额单位：${name.replace('CNY', '元')}。`],
});

/** The value that a key of the member has in the rows of walk-ins. */
export const WALK_INS = '(walk-ins)';

export interface SalesFigure {
  name: 'revenue' | 'orders' | 'buyers' | 'average' | 'lines' | 'quantity';
  column: string;
}

const present = (all: [SalesFigure['name'], string | undefined][]): SalesFigure[] =>
  all.flatMap(([name, column]) => (column ? { name, column } : []));

export function orderFigures(order: SchemaEvent): SalesFigure[] {
  const money = moneyOf(order);
  const revenue = money && `sum(${quoted(order.name)}.${quoted(money)})`;
  return present([
    ['revenue', revenue],
    ['orders', 'count'],
    ['buyers', 'people'],
    ['average', revenue && `${revenue} / count`],
  ]);
}

export function lineFigures(order: SchemaEvent): SalesFigure[] {
  const paid = order.spread && `sum(${quoted(order.name)}.line.${quoted(order.spread)})`;
  const sumOf = (pattern: RegExp): string | undefined => {
    const field = order.lines.find(({ name, type }) => type === 'number' && pattern.test(name));
    return field && `sum(${quoted(order.name)}.line.${quoted(field.name)})`;
  };
  return present([
    ['revenue', paid ?? sumOf(/^(amount|total|paid|revenue|金额)$/i)],
    ['quantity', sumOf(/^(qty|quantity|数量)$/i)],
    ['buyers', 'people'],
    ['lines', 'count'],
  ]);
}

export const entryFigures = (order: SchemaEvent): SalesFigure[] =>
  present([
    ['revenue', `sum(${quoted(order.name)}.entry.amount)`],
    ['buyers', 'people'],
  ]);

export const columnsOf = (figures: SalesFigure[]): string => figures.map(({ column }) => column).join(', ');

/** A report has no row for a group without orders. Its sums are 0, and it has no average. */
export const valuesOf = (figures: SalesFigure[], row?: unknown[]): (number | null)[] =>
  figures.map(({ name }, i) => {
    const value = row?.at(i - figures.length);
    return typeof value === 'number' ? value : name === 'average' ? null : 0;
  });

const isMoney = ({ name }: SalesFigure): boolean => name === 'revenue' || name === 'average';

export function written(figure: SalesFigure, value?: number | null): string {
  if (typeof value !== 'number') return '–';
  return isMoney(figure) ? format.money(value) : format.number(value);
}

/** For a headline, which has room for about ten digits. */
export function headlineOf(figure: SalesFigure, value?: number | null, currency?: string): string {
  const sign = currency && isMoney(figure) && typeof value === 'number' ? format.currencySign(currency) : '';
  if (!value || value < 1e6) return sign + written(figure, value);
  return sign + (value < 1e9 ? format.number(value, 0) : format.compact(value, 3));
}
