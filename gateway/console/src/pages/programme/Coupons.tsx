/** Lists the coupons that are counters. Only a schema that has one shows it. */
import type { JSX } from 'preact';
import { Facts } from '../../ui/data';
import { Card } from '../../ui/layout';
import type { Work } from './draft';
import { counterWords, traitName, w } from './sentences';

export function Coupons({ saved }: Work): JSX.Element {
  const coupons = saved.traits.filter(({ coupon }) => coupon);
  return (
    <Card title={w.coupons} hint={w.stored}>
      <Facts facts={coupons.map((trait) => [traitName(saved, trait.name), counterWords(saved, trait)])} />
    </Card>
  );
}
