/** A guide's orders, by day. Sales to people outside the scope are one line, so that each day adds up. */
import type { JSX } from 'preact';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useKept } from '../../core/kept';
import { useLoad } from '../../core/load';
import { href } from '../../core/route';
import { readTop } from '../../core/sample';
import { texts } from '../../core/texts';
import { quoted } from '../../editor/tokens';
import { Card } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import { readProfile } from '../person/reads';
import { nameOf } from '../person/words';

const BUYERS_MAX = 200;

const t = texts({
  title: ['Orders by day', '订单明细'],
  none: ['No orders in this period.', '该时段暂无订单。'],
  orders: [(n: number) => `${n} ${n === 1 ? 'order' : 'orders'}`, (n: number) => `${n} 笔`],
  others: ['Other orders', '其他订单'],
  why: ['The buyer is not your customer now, or the details are not available.', '客户目前不在您名下，或暂无明细。'],
});

type Day = [day: string, amount: number, count: number];

async function readOrders(guide: string, day: string, signal: AbortSignal) {
  const sort = `count(order where guide = ${quoted(guide)}, ${day}..${day})`;
  const { oneIds, partial } = await readTop({ expr: `${sort} > 0`, sort, limit: BUYERS_MAX }, signal);
  const orders = [];
  for (const oneId of oneIds) {
    const buyer = await readProfile(oneId, ['traits', 'history(order, 200)'], signal);
    for (const { key, ts, state, fields } of buyer?.history?.order?.items ?? []) {
      if (state === 'stands' && fields.guide === guide && format.day(ts) === day)
        orders.push({ oneId, name: nameOf(buyer ?? {}), key, ts, amount: Number(fields.amount ?? 0) });
    }
  }
  return { orders: orders.sort((a, b) => b.ts - a.ts), partial };
}

const Line = (props: { what: JSX.Element | string; hint: string; amount: number }): JSX.Element => (
  <div class="guide-order">
    <div class="grow">
      {props.what}
      <div class="muted small">{props.hint}</div>
    </div>
    <span>{format.money(props.amount)}</span>
  </div>
);

function OrdersOfDay({ guide, row: [day, total, count] }: { guide: string; row: Day }): JSX.Element {
  const [isOpen, setOpen] = useKept(`my-orders.${day}`, false);
  const load = useLoad(isOpen ? (signal) => readOrders(guide, day, signal) : null, []);
  return (
    <details class="guide-day" open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        {day} · {t.orders(count)} <b>{format.money(total)}</b>
      </summary>
      <Loaded load={load}>
        {({ orders }) => (
          <>
            {orders.map(({ oneId, name, key, ts, amount }, i) => {
              const buyer = <a href={href('person', oneId)}>{name}</a>;
              return <Line key={i} what={buyer} hint={`${format.clock(ts)} ${key ?? ''}`} amount={amount} />;
            })}
            {count > orders.length && (
              <Line
                what={`${t.others} · ${t.orders(count - orders.length)}`}
                hint={t.why}
                amount={orders.reduce((rest, { amount }) => rest - amount, total)}
              />
            )}
          </>
        )}
      </Loaded>
    </details>
  );
}

export function MyOrders({ guide, during }: { guide: string; during: string }): JSX.Element {
  const days = useLoad((signal) => get<{ rows: Day[] }>(`/v1/my/sales?during=${during}`, signal), [during]);
  return (
    <Card title={t.title} hint={days.data?.rows.length === 0 ? t.none : undefined}>
      <Loaded load={days}>
        {({ rows }) => rows.map((row) => <OrdersOfDay key={row[0]} guide={guide} row={row} />).reverse()}
      </Loaded>
    </Card>
  );
}
