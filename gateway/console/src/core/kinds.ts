/** The kinds of coupon, and their terms in words. */
import type { CouponDefinition, CouponKind, CouponKinds, CouponValidity } from 'openapi';
import { get } from './api';
import * as format from './format';
import { kindTitles } from './labels';
import { type Load, useLoad } from './load';
import { texts } from './texts';

export type Kind = CouponKind;
export type Definition = CouponDefinition;

const t = texts({
  off: [(n: number) => `${format.number(n)} off`, (n: number) => `减 ${format.number(n)}`],
  percent: [(n: number) => `${format.number(n)}% off`, (n: number) => `${format.number((100 - n) / 10, 3)} 折`],
  gift: [(name: string) => `Gift: ${name}`, (name: string) => `赠品：${name}`],
  from: [(n: number) => `on ${format.number(n)} or more`, (n: number) => `满 ${format.number(n)} 可用`],
  days: [(n: number) => `${n} days from its issue`, (n: number) => `发放后 ${n} 天内有效`],
  until: [(day: string) => `until ${day}`, (day: string) => `至 ${day}`],
});

/** The newest first, without their products and shops. From then on `valueName` knows their titles. */
export async function readKinds(signal?: AbortSignal): Promise<Kind[]> {
  const kinds: Kind[] = [];
  let cursor = '';
  do {
    const page = await get<CouponKinds>(`/v1/coupon-kinds?limit=1000${cursor && `&cursor=${cursor}`}`, signal);
    kinds.push(...page.kinds);
    ({ cursor } = page);
  } while (cursor);
  for (const { name, definition } of kinds) kindTitles.set(name, definition.title);
  return kinds;
}

export const useKinds = (): Load<Kind[]> => useLoad(readKinds, []);

/** For pages that only name kinds. After a failure, their names stand for the titles. */
export async function readTitles(signal?: AbortSignal): Promise<void> {
  await readKinds(signal).catch(() => undefined);
}

export const canBeGiven = ({ ended, definition: { valid } }: Kind): boolean =>
  !ended && (valid.until ?? format.today()) >= format.today();

export function worthOf({ off, percent, gift, min_spend }: Omit<Partial<Definition>, 'valid'>): string {
  const value = gift ? t.gift(gift) : percent ? t.percent(percent) : off && t.off(off);
  return [value, min_spend && t.from(min_spend)].filter(Boolean).join(' · ');
}

export function validityOf({ days, from, until = '' }: CouponValidity): string {
  if (days !== undefined) return t.days(days);
  return !from ? until && t.until(until) : from === until ? from : `${from} – ${until}`;
}
