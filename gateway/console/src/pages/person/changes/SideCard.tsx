/** One person of a preview. */
import type { ComponentChildren, JSX } from 'preact';
import * as format from '../../../core/format';
import type { Schema } from '../../../core/schema';
import { texts } from '../../../core/texts';
import { fieldName } from '../../../core/words';
import { Facts } from '../../../ui/data';
import type { Tone } from '../../../ui/states';
import type { Side } from '../answers';
import { IdentityName, strengthOf } from '../identity';
import { Badges, Level, Some } from '../parts';
import { money, nameOf, ordersOf, valueText } from '../words';

const t = texts({
  newId: ['gets a new One-ID', '将获得新的 One-ID'],
  orders: ['Orders', '订单'],
  tags: ['Tags', '标签'],
  enters: ['Enters', '进入人群'],
  leaves: ['Drops out of', '退出人群'],
  remains: ['Remains in', '仍在人群'],
});

const MOVES = [
  ['enters', 'good'],
  ['leaves', 'bad'],
  ['remains', 'plain'],
] as const;

function factsOf(side: Side, currency?: string): [string, ComponentChildren][] {
  const facts: [string, ComponentChildren][] = [];
  const orders = ordersOf(side);
  if (orders) {
    const spent = orders.sums.amount === undefined ? '' : ` · ${money(orders.sums.amount, currency)}`;
    facts.push([t.orders, format.number(orders.count) + spent]);
  }
  for (const [name, balance] of Object.entries(side.counters ?? {}))
    facts.push([fieldName(name), format.number(balance)]);
  for (const [move, tone] of MOVES) {
    const names = Object.entries(side.segments ?? {}).flatMap(([name, its]) => (its === move ? [name] : []));
    if (names.length > 0) facts.push([t[move], <Badges of="segment" names={names} tone={tone} />]);
  }
  if (side.tags?.length) facts.push([t.tags, <Badges of="tag" names={side.tags} />]);
  for (const [name, value] of Object.entries(side.traits ?? {})) {
    if (value !== nameOf(side)) facts.push([fieldName(name), valueText(value, name)]);
  }
  return facts;
}

export function SideCard(props: { title: string; tone: Tone; side: Side; schema?: Schema }): JSX.Element {
  const { side, schema } = props;
  // Kinds with many values come last, so that order numbers hide no account.
  const rankOf = ([namespace, values]: [string, string[]]): number =>
    values.length > 2 ? Number.MAX_SAFE_INTEGER : strengthOf(namespace, schema);
  const kinds = Object.entries(side.identities ?? {}).sort((a, b) => rankOf(a) - rankOf(b));
  const ids = kinds.flatMap(([namespace, values]) => values.map((value) => `${namespace}:${value}`));
  return (
    <section class={`person-side ${props.tone}`} aria-label={props.title}>
      <h3>{props.title}</h3>
      <div class="row">
        <strong>{nameOf(side)}</strong>
        <Level person={side} />
        <span class="muted small">{side.one_id ?? t.newId}</span>
      </div>
      <div class="person-ids">
        <Some items={ids} first={5}>
          {(some) => some.map((id, i) => <IdentityName key={i} identity={{ id }} />)}
        </Some>
      </div>
      <Some items={factsOf(side, schema?.currency)} first={8}>
        {(facts) => <Facts facts={facts} />}
      </Some>
    </section>
  );
}
