/** Gives one coupon as goodwill, within the day's allowance. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { texts } from '../../../core/texts';
import { fieldName } from '../../../core/words';
import { Tabs } from '../../../ui/controls';
import { Left, useAllowances } from '../Allowances';
import { AdjustDialog, type AdjustProps } from './AdjustDialog';

const t = texts({ title: ['Give a coupon', '送优惠券'], confirm: ['Give one', '赠送 1 张'] });

export function CouponDialog({ names, ...props }: AdjustProps & { names: string[] }): JSX.Element {
  const [coupon, setCoupon] = useState(names[0] ?? '');
  const allowances = useAllowances();
  const allowance = allowances.data?.find(({ name }) => name === coupon);
  const change = allowance?.left === 0 ? null : { reason: 'goodwill', counters: { [coupon]: 1 } };
  return (
    <AdjustDialog {...props} title={t.title} confirm={t.confirm} reasons={[]} change={change} isGift>
      <Tabs label={t.title} tabs={names.map((name) => [name, fieldName(name)])} value={coupon} onChange={setCoupon} />
      {allowance && <Left of={[allowance]} />}
    </AdjustDialog>
  );
}
