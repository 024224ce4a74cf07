/** The schema's own declarations. The forms change a copy key by key, so keys that they do not know stay. */
import type { Label } from 'openapi';
import { dateBefore } from '../../core/days';
import { orderAmong, pointsAmong } from '../../core/guesses';
import type { Grant } from '../../ui/gifts';

export interface Trait {
  name: string;
  type: string;
  min?: number;
  ledger?: boolean;
  expires?: { months?: number; days?: number; at?: string };
  pending_days?: number;
  pending_from?: string;
  coupon?: { event?: string; where?: string; value?: number; price?: Record<string, number>; stock?: number };
}

/** It has one of `counter`, `coupon` and `grant`. */
export interface Rule {
  counter?: string;
  coupon?: string;
  grant?: Grant;
  at_least?: number;
  card?: string[];
  from: string;
  until?: string;
  of?: string;
  rate?: number;
  per?: number;
  gives?: number;
  days?: number[];
  weekdays?: string[];
  level?: string[];
  birthday?: { of: string; in: string; once?: string };
  first?: boolean;
  where?: string;
  if?: string;
}

interface Event {
  key?: string | string[];
  fields?: Record<string, string>;
  lines?: Record<string, string>;
  spread?: string;
  metrics: string[];
  keep_days: number;
  history_days?: number;
  earn?: Rule[];
  rated?: { from?: string };
}

export interface Levels {
  by: string;
  steps: Record<string, number | undefined>;
  keep?: boolean | 'rolling';
  cards?: string[];
  given?: { level: string; until: string };
  paid?: Record<string, string>;
}

export interface Draft {
  traits: Trait[];
  events: Record<string, Event>;
  levels: Levels | null;
  /** Only the changed ones. */
  labels: Record<string, Label>;
}

export interface Work {
  /** The cluster has no members, so no change affects stored data. */
  isEmpty?: boolean;
  /** No member has had these events, so their rules have never applied. */
  unused?: string[];
  saved: Draft;
  draft: Draft;
  today: string;
}

/** A saved expiry cannot be removed, so 100 years stand for none. */
export const NEVER = 1200;

export const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);
export const isNumber = (type?: string): boolean => type === 'number' || type === 'money';
export const traitOf = (d: Draft, name?: string): Trait | undefined => d.traits.find((trait) => trait.name === name);
export const levelsOf = ({ levels }: Draft): string[] => Object.keys({ ...levels?.steps, ...levels?.paid });
export const rulesOf = (d: Draft): [event: string, rule: Rule][] =>
  Object.entries(d.events).flatMap(([event, { earn = [] }]) => earn.map((rule): [string, Rule] => [event, rule]));
export const pointsOf = (d: Draft): string =>
  (traitOf(d, 'points') ?? pointsAmong(d.traits))?.name ?? 'points';
export const orderOf = (d: Draft): string => orderAmong(Object.keys(d.events)) ?? 'order';
/** An order that the schema lacks has the usual declaration. */
export const eventOf = (d: Draft, name = orderOf(d)): Event =>
  d.events[name] ?? { fields: { amount: 'number' }, metrics: ['count', 'sum(amount)'], keep_days: 1100 };
export const amountOf = (d: Draft): string =>
  Object.entries(eventOf(d).fields ?? {}).find(
    ([name, type]) => isNumber(type) && /amount|total|paid|revenue/.test(name) && !eventOf(d).fields?.amount,
  )?.[0] ?? 'amount';

export function draftOf(programme: Partial<Draft>): Draft {
  const { traits = [], events = {}, levels } = structuredClone(programme);
  const steps = Object.entries(levels?.steps ?? {}).sort(([, a = 0], [, b = 0]) => a - b);
  return { traits, events, levels: levels ? { ...levels, steps: Object.fromEntries(steps) } : null, labels: {} };
}

/** Returns the trait of that name, which may have been there before. */
export function declare(d: Draft, trait: Trait): Trait {
  if (!traitOf(d, trait.name)) d.traits.push(trait);
  return traitOf(d, trait.name) ?? trait;
}

export const declarePoints = (d: Draft): Trait =>
  declare(d, { name: pointsOf(d), type: 'counter', min: 0, ledger: true });

/** Refunds, bonuses and coupons all need the order's key. */
export function declareOrder(d: Draft): Event {
  const order = (d.events[orderOf(d)] = eventOf(d));
  const fields = (order.fields ??= {});
  if (order.key) return order;
  order.key = fields.order_id === 'text' ? 'order_id' : 'order_no';
  fields[order.key] ??= 'text';
  order.history_days = Math.max(order.history_days ?? 0, order.keep_days);
  return order;
}

export function addRule(d: Draft, rule: Rule, name = orderOf(d)): void {
  const event = name === orderOf(d) ? declareOrder(d) : eventOf(d, name);
  if (rule.counter === pointsOf(d)) declarePoints(d);
  if (rule.birthday) declare(d, { name: rule.birthday.of, type: 'date' });
  if (rule.of === 'amount') (event.fields ??= {}).amount ??= 'number';
  (event.earn ??= []).push(rule);
}

export const plainRule = (d: Draft, counter: string, from: string): Rule =>
  ({ counter, of: amountOf(d), rate: 1, from });

const isSameButEnd = (a: Rule, b: Rule): boolean => isSame({ ...a, until: undefined }, { ...b, until: undefined });

export const hasBegun = ({ saved, today, unused }: Work, event: string, rule: Rule): boolean =>
  rule.from <= today && !unused?.includes(event) &&
  (saved.events[event]?.earn ?? []).some((other) => isSameButEnd(other, rule));

/** The same rule, on other days. */
export const isMoved = (old: Rule, next: Rule): boolean => isSameButEnd(old, { ...next, from: old.from });

/** The first day of the rule that replaces one in force: tomorrow, unless the user has chosen another. */
export const successorsDay = (today: string, old: Rule, next?: Rule): string =>
  next && next.from !== old.from ? next.from : dateBefore(today, -1);

/** Without `next`, the rule ends. One that is in force stays until its successor begins, or corrected orders would
 * lose its points. */
export function replaceRule(work: Work, event: string, old: Rule, next?: Rule): void {
  const { draft, today } = work;
  const earn = eventOf(draft, event).earn ?? [];
  const at = earn.findIndex((rule) => isSame(rule, old));
  const from = successorsDay(today, old, next);
  if (next && isMoved(old, next)) {
    earn[at] = next;
  } else if (hasBegun(work, event, old) && (!old.until || old.until > today) && from > old.from) {
    earn[at] = old.until && old.until < from ? old : { ...old, until: dateBefore(from, 1) };
    if (next) addRule(draft, { ...next, from }, event);
  } else {
    earn.splice(at, 1);
    if (next) addRule(draft, next, event);
  }
}

/** Such edits hold only on the day when they were made. Later, they would reach the orders since midnight. */
export const altersRules = ({ saved, draft }: Work): boolean =>
  rulesOf(saved).some((old) => !rulesOf(draft).some((rule) => isSame(rule, old)));

/** Takes back a trait that was never saved, with its rules and its label. */
function withdraw({ saved, draft }: Work, name = ''): void {
  if (traitOf(saved, name)) return;
  draft.traits = draft.traits.filter((trait) => trait.name !== name);
  for (const event of Object.values(draft.events)) event.earn &&= event.earn.filter((rule) => rule.counter !== name);
  delete draft.labels[name];
}

/** A new year's spend earns from last January, so that imported history gives levels. */
export function chooseBasis(work: Work, by: string): void {
  const { saved, draft, today } = work;
  const isYear = by === 'year_spend';
  withdraw(work, draft.levels?.by);
  if (!traitOf(draft, by)) {
    const expires = isYear ? { months: 12, at: 'month_end' } : undefined;
    declare(draft, { name: by, type: 'counter', ledger: true, expires });
    addRule(draft, plainRule(draft, by, isYear ? `${parseInt(today) - 1}-01-01` : today));
  }
  draft.levels = { ...(draft.levels ?? { steps: { silver: 1000, gold: 5000 } }), by };
  const keep = saved.levels?.keep === true || 'rolling'; // a stored `true` could not be added again
  draft.levels.keep = by === saved.levels?.by ? saved.levels.keep : canKeep(draft) ? keep : undefined;
  dateBasis(draft);
}

export const canKeep = (d: Draft): boolean => !!traitOf(d, d.levels?.by)?.expires?.at?.endsWith('_end');

/** Rating from the history needs the time of each addition to the levels' counter, and none that waits. */
export function dateBasis(d: Draft): void {
  const basis = traitOf(d, d.levels?.by);
  if (!eventOf(d).rated || basis?.type !== 'counter') return;
  basis.ledger = true;
  if (basis.pending_days) delete eventOf(d).rated;
}

/** The schema refuses a rule that names an unknown level or card. */
function removeFromRules({ events, labels }: Draft, kind: 'level' | 'card', name: string): void {
  delete labels[`${kind}.${name}`];
  for (const event of Object.values(events)) {
    for (const rule of event.earn ?? []) rule[kind] &&= rule[kind].filter((other) => other !== name);
    event.earn &&= event.earn.filter((rule) => rule[kind]?.length !== 0 && rule.grant?.[kind] !== name);
  }
}

export function removeCard({ draft }: Work, name: string): void {
  const cards = draft.levels?.cards?.filter((card) => card !== name);
  if (draft.levels) draft.levels.cards = cards?.length ? cards : undefined;
  removeFromRules(draft, 'card', name);
}

export function removeLevel({ draft }: Work, name: string): void {
  delete draft.levels?.steps[name];
  removeFromRules(draft, 'level', name);
}

const rankedOf = (d: Draft): string[] =>
  Object.entries(d.levels?.steps ?? {}).sort(([, a = 0], [, b = 0]) => a - b).map(([name]) => name);

/** The levels from the lowest, if the thresholds have changed the order of saved ones. */
export function newRanking({ saved, draft }: Work): string[] | undefined {
  const [was, now] = [rankedOf(saved), rankedOf(draft)];
  if (Object.values(draft.levels?.steps ?? {}).includes(undefined)) return undefined;
  return isSame(was.filter((name) => now.includes(name)), now.filter((name) => was.includes(name))) ? undefined : now;
}

/** The `set` of a preview or a save. */
export const setOf = ({ saved, draft }: Work): object => ({
  traits: draft.traits.filter((trait) => !isSame(trait, traitOf(saved, trait.name))),
  events: Object.fromEntries(Object.entries(draft.events).filter(([name, own]) => !isSame(own, saved.events[name]))),
  levels: isSame(draft.levels, saved.levels) ? undefined : draft.levels,
});
