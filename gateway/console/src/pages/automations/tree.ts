/** Steps within branches and variants. A list of steps goes by a key, and that of the outermost list is empty. */
import * as format from '../../core/format';
import type { Step } from './answers';
import type { Draft, Lane, StepDraft } from './draft';

export const laneKey = (step: StepDraft, lane: Lane): string => `${step.id}/${lane.name}`;

/** In the order of the definition. */
export const allSteps = (steps: StepDraft[]): StepDraft[] =>
  steps.flatMap((step) => [step, ...(step.lanes ?? []).flatMap((lane) => allSteps(lane.steps))]);

/** Passes each list through `edit`. */
export const mapLists = (
  steps: StepDraft[],
  edit: (list: StepDraft[], key: string) => StepDraft[],
  key = '',
): StepDraft[] =>
  edit(steps, key).map((step) => ({
    ...step,
    lanes: step.lanes?.map((lane) => ({ ...lane, steps: mapLists(lane.steps, edit, laneKey(step, lane)) })),
  }));

export const mapSteps = (steps: StepDraft[], edit: (step: StepDraft) => StepDraft): StepDraft[] =>
  mapLists(steps, (list) => list.map(edit));

/** The list that has the step. */
export const listOf = (steps: StepDraft[], id: string): StepDraft[] =>
  [steps, ...allSteps(steps).flatMap(({ lanes = [] }) => lanes.map((lane) => lane.steps))]
    .find((list) => list.some((step) => step.id === id)) ?? [];

/** The steps that everybody passes on the way to this one, and the step itself. */
export function wayTo(steps: StepDraft[], id: string): StepDraft[] {
  for (const [i, step] of steps.entries()) {
    const inner = (step.lanes ?? []).flatMap((lane) => wayTo(lane.steps, id));
    if (step.id === id || inner.length > 0) return [...steps.slice(0, i + 1), ...inner];
  }
  return [];
}

type Plan = Pick<Draft, 'steps' | 'at' | 'starts'>;

/** A step that gives a coupon, and the lanes that lead to it. */
export interface Gift {
  kind: string;
  step: StepDraft;
  lanes: Lane[];
  /** On which it is given, after the start and the waits that everybody has before it. */
  day: string;
}

function dayOf({ steps, at, starts = '' }: Plan, step: StepDraft): string {
  const today = format.today();
  const waits = wayTo(steps, step.id).map(({ wait = '' }) => wait);
  const sum = (unit: string): number =>
    waits.reduce((all, wait) => all + (wait.endsWith(unit) ? parseInt(wait, 10) || 0 : 0), 0);
  const start = (at ?? (starts > today ? starts : '')).slice(0, 10);
  const days = sum('d') + Math.floor((sum('h') * 60 + sum('min')) / (24 * 60));
  const day = format.dateBefore(Date.parse(start) ? start : today, -Math.min(days, 36_600));
  return day > today ? day : today;
}

/** The coupons that can be a member's last one at this step. `undefined` is among them if she may have none. */
export function giftsBefore(plan: Plan, id: string): (Gift | undefined)[] {
  type Held = (Gift | undefined)[];
  let found: Held = [];
  const walk = (list: StepDraft[], lanes: Lane[], start: Held): Held =>
    list.reduce((held, step) => {
      const kind = step.changes.find((change) => change.kind === 'coupon')?.name;
      if (step.id === id) found = held;
      if (step.lanes) return [...new Set(step.lanes.flatMap((lane) => walk(lane.steps, [...lanes, lane], held)))];
      if (!kind) return held;
      return [...(step.if?.trim() || step.consent ? held : []), { kind, step, lanes, day: dayOf(plan, step) }];
    }, start);
  walk(plan.steps, [], [undefined]);
  return found;
}

/** The most that a member gets, on average over the variants. */
export function mostOf(steps: Step[] | undefined, amountOf: (step: Step) => number): number {
  return (steps ?? []).reduce((sum, step) => {
    const drawn = Object.values(step.variants ?? {}).map((one) => (one.share * mostOf(one.steps, amountOf)) / 100);
    const chosen = Math.max(mostOf(step.then, amountOf), mostOf(step.else, amountOf));
    return drawn.reduce((all, part) => all + part, sum + amountOf(step) + chosen);
  }, 0);
}
