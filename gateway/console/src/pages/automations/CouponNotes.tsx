/** What the days and the limit of a step's coupon mean for an automation. */
import type { JSX } from 'preact';
import { post } from '../../core/api';
import * as format from '../../core/format';
import { type Kind, readKinds, validityOf } from '../../core/kinds';
import { useLoad } from '../../core/load';
import { href } from '../../core/route';
import { sentences, texts } from '../../core/texts';
import { quoted } from '../../editor/tokens';
import { couponOf, type Draft, partsOf } from './draft';
import { allSteps, wayTo } from './tree';

const t = texts({
  valid: [(title: string, days: string) => `“${title}” is valid: ${days}.`,
    (title: string, days: string) => `“${title}”有效期：${days}。`],
  each: [
    'Its limit is on claims, so members who have claimed one get another. ' +
      'The audience, or “Only for some members”, can leave them out.',
    '每人限领只限制领取，已领过的会员仍会再得一张。可在人群条件或“仅对部分会员执行”中排除他们。',
  ],
  outside: [
    (title: string, days: string) =>
      `“${title}” (${days}) is valid beyond the measured days. Later orders are not here.`,
    (title: string, days: string) => `“${title}”（${days}）在观察期之后仍可使用，那些订单不计入这里的效果。`,
  ],
  report: ['See the coupons’ use and sales by campaign', '按活动查看优惠券的使用和销售额'],
});

const MINUTES: Record<string, number> = { d: 1440, h: 60, min: 1 };

/** The earliest day of a step for the next member who enters, or for the last one if the entries are over. */
function dayOf({ at = 'now', ends, steps, ...plan }: Draft, id: string): string {
  const [today, starts] = [format.today(), at === 'now' ? (plan.starts ?? '') : (at.split('T')[0] ?? '')];
  const entry = starts > today ? starts : ends && ends < today ? ends : today;
  const waits = wayTo(steps, id).map(({ wait = '' }) => partsOf(wait));
  const minutes = waits.reduce((sum, [amount, unit]) => sum + (Number(amount) * (MINUTES[unit] ?? 0) || 0), 0);
  // While it is typed, a date or a wait can lie beyond the calendar.
  return entry.length > 10 ? entry : format.dateBefore(entry, -Math.min(Math.floor(Math.abs(minutes) / 1440), 36_500));
}

function useKind({ steps }: Draft, id: string): Kind | undefined {
  const name = couponOf(wayTo(steps, id).slice(-1));
  return useLoad(name ? readKinds : null, [name]).data?.find((kind) => kind.name === name);
}

/** It is empty for a step without a coupon. */
export function CouponNotes({ plan, id }: { plan: Draft; id: string }): JSX.Element | null {
  const kind = useKind(plan, id);
  if (!kind) return null;
  const { title, valid, claim } = kind.definition;
  return <p class="muted small">{sentences(t.valid(title, validityOf(valid)), claim?.each && t.each)}</p>;
}

interface EffectProps {
  plan: Draft;
  /** Of each member's window. */
  days: number;
  /** The beginning of a test of its records, such as `step where automation = welcome`. */
  records: string;
}

/** Fixed days are compared with the measured days of the first member who has had the step. */
function Unmeasured({ plan, days, records, id }: EffectProps & { id: string }): JSX.Element | null {
  const definition = useKind(plan, id)?.definition;
  const first = `first(${records} and step = ${quoted(id)} and outcome = done)`;
  const query = { expr: `${first} <= 0d ago`, measure: [`max((0d ago) - ${first})`] };
  const read = (signal: AbortSignal) => post<{ rows: (number | null)[][] }>('/v1/segments/report', query, signal);
  const until = definition?.valid.until;
  const { data } = useLoad(until ? read : null, [first, until]);
  if (!definition || (until && !data)) return null;
  const age = data?.rows[0]?.[0] ?? null;
  const day = age === null ? dayOf(plan, id) : format.dateBefore(format.today(), age);
  const { title, valid } = definition;
  const isOutside = until ? until > format.dateBefore(day, -days) : (valid.days ?? 0) > days;
  return isOutside ? <p>{t.outside(title, validityOf(valid))}</p> : null;
}

export function CouponEffect(props: EffectProps): JSX.Element | null {
  const steps = allSteps(props.plan.steps).filter((step) => couponOf([step]));
  if (steps.length === 0) return null;
  return (
    <>
      {steps.map(({ id }) => <Unmeasured key={id} {...props} id={id} />)}
      <div><a href={href('coupons', 'report', 'campaign')}>{t.report}</a></div>
    </>
  );
}
