/** The steps of a funnel, and the condition that a member has reached each. */
import { countedOrderOf } from '../../core/guesses';
import type { Schema } from '../../core/schema';
import { allOf } from '../../editor/joins';
import { type Behaviour, behavioursOf, type Names } from '../../editor/names';
import { quoted } from '../../editor/tokens';
import { type Days, movingWindowOf } from './dates';

export interface Stage extends Behaviour {
  /** Saved reports store it. */
  key: string;
  /** An order and its lines are one event. */
  event: string;
  isLine: boolean;
  /** Only a first step can be a member's first event ever. */
  isFirstEver: boolean;
  /** Its filters, such as ` where shop = s01`. */
  where: string;
}

export interface FunnelQuestion {
  stages: Stage[];
  range: string;
  days: Days;
  /** The most days from the first step to the last. */
  limit: number;
  /** Each step must follow the one before by the second. */
  isExact: boolean;
}

export function stagesOf(names: Names): Stage[] {
  const behaviours = behavioursOf(names);
  const stageOf = (event: string, part: string, isFirstEver: boolean): Stage[] => {
    const own = behaviours.find(({ path }) => path === quoted(event) + part);
    const key = isFirstEver ? `first(${event}${part})` : event + part;
    return own ? [{ ...own, key, event, isLine: part !== '', isFirstEver, where: '' }] : [];
  };
  const events = names.schema.events.filter(({ counted }) => counted);
  return [false, true].flatMap((isFirstEver) =>
    events.flatMap(({ name }) => ['', '.line'].flatMap((part) => stageOf(name, part, isFirstEver))),
  );
}

export function usualSteps(schema: Schema): string[] {
  const names = schema.events.filter(({ counted }) => counted).map(({ name }) => name);
  const goal = countedOrderOf(schema)?.name ?? names[0] ?? '';
  const others = names.filter((name) => name !== goal);
  const before = [/view|browse|浏览/i, /cart|加购/i].flatMap((like) => others.find((name) => like.test(name)) ?? []);
  return [...(before.length > 0 ? before : [`first(${goal})`]), goal, goal];
}

/** The day on which a member enters. With `field`, such as `.shop`, that field of the entering event. */
export function entryOf({ stages: [first], range, days }: FunnelQuestion, field = ''): string {
  // The first event ever of a member who enters lies in the range, so the window changes no field.
  const window = first?.isFirstEver && !field ? '' : `, ${movingWindowOf(range, days)}`;
  return `first(${first?.path}${field}${first?.where}${window})`;
}

/** For each stage, the condition that a member has reached it. Each takes the earliest event that it can. */
export function conditionsOf(q: FunnelQuestion): string[] {
  const { stages, range, days, limit } = q;
  const dates = [entryOf(q)];
  let reached = '';
  return stages.map(({ path, where, event, keepDays, isFirstEver }, i) => {
    const [events, previous] = [path + where, dates[i - 1]];
    if (i === 0) {
      const began = `count(${events}, ${movingWindowOf(range, days)}) >= 1`;
      return (reached = isFirstEver ? `${dates[0]} between ${days.from} and ${days.to}` : began);
    }
    if (q.isExact) {
      dates.push(`first(${events}, after ${previous} + ${Math.min(limit + 1, keepDays)}d)`);
      return (reached = allOf(reached, `${dates[i]} - ${dates[0]} <= ${limit}`));
    }
    // One event must not count for two steps. `greatest` passes over a missed step, but `reached` does not.
    const same = stages.map((other) => other.event).lastIndexOf(event, i - 1);
    const free = `${dates[same]} + 1d`;
    const from = same < 0 ? previous : same === i - 1 ? free : `greatest(${previous}, ${free})`;
    const window = `${from}..${dates[0]} + ${limit}d`;
    dates.push(`first(${events}, ${window})`);
    return (reached = allOf(reached, `count(${events}, ${window}) >= 1`));
  });
}
