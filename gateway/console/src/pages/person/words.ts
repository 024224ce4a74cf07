/** Readable forms of a person's values. */
import * as format from '../../core/format';
import { orderAmong } from '../../core/guesses';
import { language } from '../../core/settings';
import { texts } from '../../core/texts';
import { valueName } from '../../core/words';
import type { Metric, Parts, Value } from './answers';

const t = texts({
  unnamed: ['Member without a name', '未留姓名的会员'],
  walkIn: ['Walk-in', '散客'],
  yes: ['Yes', '是'],
  no: ['No', '否'],
  by: [(name: string) => `by ${name}`, (name: string) => `操作人 ${name}`],
  ticket: [(ticket: string) => ` · ticket ${ticket}`, (ticket: string) => ` · 工单 ${ticket}`],
  comma: [', ', '、'],
});

export const operatorName = (operator: string): string => operator.replace(/^account:/, '');
export const byText = (operator: string, ticket?: string): string =>
  t.by(operatorName(operator)) + (ticket ? t.ticket(ticket) : '');
export const listed = (items: string[]): string => items.join(t.comma);
export const signed = (n: number): string => `${n > 0 ? '+' : ''}${format.number(n)}`;

const LUNAR_MONTHS = '正二三四五六七八九十冬腊';
const DIGITS = '十一二三四五六七八九';

function lunarDay(day: number): string {
  const tens = day <= 10 ? '初' : day % 10 === 0 ? DIGITS.charAt(day / 10) : day < 20 ? '十' : '廿';
  return tens + DIGITS.charAt(day % 10);
}

/** Spells out --12-31, lunar:--08-15 and lunar:1990-08-15. Any other text stays. */
function birthdayText(text: string): string {
  const [, lunar, year, mm, dd] = /^(lunar:)?(?:-|(\d{4}))-(0[1-9]|1[0-2])-([0-3]\d)$/.exec(text) ?? [];
  const [month, day] = [Number(mm), Number(dd)];
  if (!lunar) return mm && !year ? format.dayOfYear(month, day) : text;
  return language.value === 'zh'
    ? `农历${year ? ` ${year} 年` : ''}${LUNAR_MONTHS.charAt(month - 1)}月${lunarDay(day)}`
    : `Day ${day} of lunar month ${month}${year ? `, ${year}` : ''}`;
}

export function valueText(value: Value | undefined, name = ''): string {
  if (value === null || value === undefined || value === '') return '–';
  if (typeof value === 'boolean') return value ? t.yes : t.no;
  // A year has no separator of thousands.
  if (typeof value === 'number') return /(^|[_.])year$/.test(name) ? `${value}` : format.number(value, 6);
  if (Array.isArray(value)) return listed(value.map((one) => valueName(name, one)));
  return birthdayText(valueName(name, value));
}

export function money(amount: number, currency?: string): string {
  if (!currency || !/^[A-Z]{3}$/.test(currency)) return format.number(amount);
  return amount.toLocaleString(language.value, {
    style: 'currency',
    currency,
    currencyDisplay: 'narrowSymbol',
    minimumFractionDigits: Number.isInteger(amount) ? 0 : 2,
    maximumFractionDigits: 2,
  });
}

export function ownName(person: Parts): string | undefined {
  const names = ['name', 'full_name', 'nickname'].map((trait) => person.traits?.[trait]);
  return names.find((name): name is string => typeof name === 'string' && name.trim() !== '');
}

export const nameOf = (person: Parts): string => (person.walk_in ? t.walkIn : (ownName(person) ?? t.unnamed));

export const ordersOf = ({ metrics = {} }: Parts): Metric | undefined =>
  metrics[orderAmong(Object.keys(metrics)) ?? ''];

/** The start of a task's tag. */
export const TASK = 'task:';
export const taskName = (task: string): string => valueName('tag', TASK + task).replace(TASK, '');
