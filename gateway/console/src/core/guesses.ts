/** A schema need not say which event is a purchase or which date a birthday, so their names must tell. */
import { declaredEvents, type Schema, type SchemaEvent } from './schema';

export const orderAmong = (events: string[]): string | undefined =>
  events.find((name) => /^(order|订单)$/i.test(name)) ??
  events.find((name) => /^(orders|purchases?|order_(completed|paid)|pay_?order|trade|sale)$/i.test(name));

export function orderOf(events: SchemaEvent[]): SchemaEvent | undefined {
  const order = orderAmong(events.map(({ name }) => name));
  return events.find(({ name }) => name === order);
}

export const summedFields = (event: SchemaEvent): string[] =>
  event.fields.filter((field) => field.summed).map((field) => field.name);

export function moneyOf(event: SchemaEvent): string | undefined {
  const fields = summedFields(event);
  return (
    fields.find((name) => name === 'amount') ??
    fields.find((name) => /amount|total|paid|revenue|金额/i.test(name)) ??
    fields[0]
  );
}

export const refundOf = (events: SchemaEvent[]): SchemaEvent | undefined =>
  events.find((event) => /refund|^returns?$/.test(event.name) && moneyOf(event));

/** The order, or else the counted event that is most like one. */
export function purchaseOf(schema: Schema): SchemaEvent | undefined {
  const counted = declaredEvents(schema).filter((event) => event.counted && event !== refundOf(schema.events));
  return orderOf(counted) ?? counted.find(moneyOf) ?? counted[0];
}

export const isBirthday = ({ name, birthday }: { name: string; birthday?: boolean }): boolean =>
  birthday ?? /^(birth_?(day|date)?|date_of_birth|dob|生日|出生日期)$/i.test(name);

/** The date that an enrolment sets, and that an import proposes for a column such as 入会日期. */
export const hasJoinDate = ({ traits }: Schema): boolean =>
  traits.some(({ name, type }) => name === 'joined' && type === 'date');

export const countedOrderOf = ({ events }: Schema): SchemaEvent | undefined =>
  orderOf(events.filter(({ counted }) => counted));

/** Every counter has a ledger. Nobody spends those that levels usually go by. */
const isPoints = ({ name, ledger, coupon }: { name: string; ledger?: boolean; coupon?: object }): boolean =>
  !!ledger && !coupon && name !== 'year_spend' && name !== 'growth';

export const pointsAmong = <T extends Parameters<typeof isPoints>[0]>(traits: readonly T[]): T | undefined =>
  traits.find((trait) => trait.name === 'points' && isPoints(trait)) ?? traits.find(isPoints);
