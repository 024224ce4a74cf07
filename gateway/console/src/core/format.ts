/** Numbers and times, in the chosen language and the cluster's time zone. */
import { language } from './settings';
import { session } from './session';

export { dateBefore } from './days';

const locale = (): string => (language.value === 'zh' ? 'zh-CN' : 'en-GB');

export const number = (n: number, decimals = 2): string =>
  n.toLocaleString(locale(), { maximumFractionDigits: decimals });

export const money = (n: number): string =>
  n.toLocaleString(locale(), { minimumFractionDigits: 2, maximumFractionDigits: 2 });

export const currencySign = (currency: string): string =>
  (0).toLocaleString(locale(), { style: 'currency', currency, currencyDisplay: 'narrowSymbol' }).replace(/[\d.]/g, '');

/** ¥1,250, ¥36.90 or ¥0.045. Without a currency it is the bare number. */
export const price = (n: number, currency?: string, decimals = 2): string =>
  (n < 0 ? '-' : '') + (currency ? currencySign(currency) : '') + number(Math.abs(n), decimals).replace(/\.\d$/, '$&0');

/** China Standard Time, or 中国标准时间. */
export const zone = (): string | undefined =>
  new Intl.DateTimeFormat(locale(), { timeZone: session.value?.timezone, timeZoneName: 'long' })
    .formatToParts()
    .find(({ type }) => type === 'timeZoneName')?.value;

/** 1.2M, or 120万. */
export const compact = (n: number, decimals = 1): string =>
  n.toLocaleString(language.value === 'zh' ? 'zh-CN' : 'en', { notation: 'compact', maximumFractionDigits: decimals });

export function percent(part: number, whole: number): string {
  const share = whole ? part / whole : 0;
  if (share > 0 && share < 0.0005) return '<0.1%';
  return share.toLocaleString(locale(), { style: 'percent', maximumFractionDigits: 1 });
}

export function bytes(n: number): string {
  const step = Math.min(4, Math.floor(Math.log2(Math.max(n, 1)) / 10));
  return `${number(n / 1024 ** step, step ? 1 : 0)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][step]}`;
}

/** 2026-11-11 20:05. Sweden's format is that of ISO 8601. */
export const time = (ms: number): string =>
  new Date(ms).toLocaleString('sv', { dateStyle: 'short', timeStyle: 'short', timeZone: session.value?.timezone });

/** 20:05:30 */
export const clock = (ms: number): string =>
  new Date(ms).toLocaleTimeString('sv', { timeStyle: 'medium', timeZone: session.value?.timezone });

/** Whether the present time lies within hours such as 09:00..20:00, which may cross midnight. */
export function isNowWithin(hours: string): boolean {
  const [from = '', to = ''] = hours.split('..');
  const now = clock(Date.now());
  return from < to ? from <= now && now < to : from <= now || now < to;
}

export const day = (ms: number): string => time(ms).slice(0, 10);
export const today = (): string => day(Date.now());

/** 31 December, or 12月31日. */
export const dayOfYear = (month: number, mday: number): string =>
  new Date(2000, month - 1, mday).toLocaleDateString(locale(), { month: 'long', day: 'numeric' });

/** The same, of 2027-12-31. */
export const dayOf = (date: string): string => dayOfYear(Number(date.slice(5, 7)), Number(date.slice(8)));

/** March 2027, or 2027年3月, of 2027-03. */
export const month = (text: string): string =>
  new Date(text).toLocaleDateString(locale(), { year: 'numeric', month: 'long', timeZone: 'UTC' });

const UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1000],
] as const;

const unitOf = (ms: number): (typeof UNITS)[number] => UNITS.find(([, size]) => Math.abs(ms) >= size) ?? UNITS[3];

export function duration(ms: number): string {
  const [unit, size] = unitOf(ms);
  return Math.floor(ms / size)
    .toLocaleString(locale(), { style: 'unit', unit, unitDisplay: 'long' })
    .replace('秒钟', '秒');
}

/** From 24 hours on, it counts the calendar's days, as `1d ago` does in a condition. */
export function ago(ms: number): string {
  const [unit, size] = unitOf(Date.now() - ms);
  const span = unit === 'day' ? Date.parse(day(ms)) - Date.parse(today()) : ms - Date.now();
  return new Intl.RelativeTimeFormat(locale()).format(Math.trunc(span / size) || -0, unit);
}
