/** The coupons that a member can spend today, by their last day. */
import type { JSX } from 'preact';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { texts } from '../../core/texts';
import { fieldName } from '../../core/words';
import { Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import type { CardProps } from './adjust/AdjustDialog';
import { readProfile } from './reads';

const t = texts({
  coupons: ['Coupons', '优惠券'],
  name: ['Name', '名称'],
  value: ['Value', '面值'],
  amount: ['Number', '张数'],
  lastDay: ['Last day', '有效期至'],
  lasting: ['Never expires', '永久有效'],
});

export function Coupons({ oneId, person }: CardProps): JSX.Element | null {
  const lots = useLoad(async (signal) => (await readProfile(oneId, ['coupons()'], signal))?.coupons ?? [], [person], {
    keep: true,
  });
  if (!lots.data?.length && !lots.error) return null;
  return (
    <Card flush title={t.coupons}>
      <Loaded load={lots}>
        {(rows) => (
          <Table
            label={t.coupons}
            rows={rows}
            columns={[
              { title: t.name, cell: ({ name }) => fieldName(name) },
              { title: t.lastDay, cell: (lot) => lot.last_day ?? t.lasting },
              { title: t.value, number: true, cell: ({ value }) => value && format.number(value) },
              { title: t.amount, number: true, cell: ({ amount }) => format.number(amount) },
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}
