/** The moves of members between stages, from a report by the stage then and now. */
import type { Catalogue } from '../../core/catalogue';
import { noneOf } from '../../editor/joins';
import { groupNamer } from './cells';
import { withValue } from './members';
import type { Cell, Figures, Reader } from './query';
import { earlier, isRanges, labelsOf } from './syntax';
import { words } from './words';

export const PAIRS_MAX = 10_000;
const STAGES_MAX = 10;

export interface FlowFigures extends Figures {
  /** As it was typed. */
  measure: string;
  /** The two days that are compared, and the key of each. */
  dates: [string, string];
  keys: [string, string];
}

export async function readFlow(
  { expr, measure, today }: { expr: string; measure: string; today: string },
  dates: [string, string],
  reader: Reader,
): Promise<FlowFigures> {
  const now = isRanges(measure) ? measure : `(${measure})`;
  const keys: [string, string] = [earlier(measure, dates[0]), dates[1] === today ? now : earlier(measure, dates[1])];
  return { ...(await reader.figures({ expr, by: keys.join(', ') }, PAIRS_MAX)), measure, dates, keys };
}

/** `from` and `to` are places among the stages. */
export interface Move {
  from: number;
  to: number;
  members: number;
}

export interface Flow {
  stages: string[];
  /** Of the stages, but for "others". */
  values: Cell[];
  moves: Move[];
  /** The members whose value has changed, also within "others". */
  changed: number;
}

/** A case's labels keep their order, numbers and ranges rise, and no value comes last. */
function rankOf(value: Cell, labels: string[], inRanges: boolean): number {
  if (value === null) return Number.MAX_VALUE;
  if (typeof value === 'number') return value;
  if (!inRanges) return labels.includes(value) ? labels.indexOf(value) : labels.length;
  const start = value.replace(/^>=|\.\.<.*/, '');
  return value.startsWith('<') ? -Number.MAX_VALUE : Number.isNaN(Number(start)) ? Date.parse(start) : Number(start);
}

/** The smallest of too many stages become one. */
export function flowOf(catalogue: Catalogue, { measure, rows }: FlowFigures, onlyChanged: boolean): Flow {
  const pairs = rows.map(([from = null, to = null, members]) => ({ from, to, members: Number(members) }));
  const sizes = new Map<Cell, number>();
  for (const { from, to, members } of pairs) {
    for (const value of [from, to]) sizes.set(value, (sizes.get(value) ?? 0) + members);
  }
  const labels = labelsOf(catalogue.traits.find(({ name }) => name === measure.trim())?.measure ?? measure);
  const rank = (value: Cell): number => rankOf(value, labels, isRanges(measure));
  const values = [...sizes]
    .sort(([, a], [, b]) => b - a)
    .slice(0, sizes.size > STAGES_MAX ? STAGES_MAX - 1 : STAGES_MAX)
    .map(([value]) => value)
    .sort((a, b) => rank(a) - rank(b));
  const placeOf = (value: Cell): number => (values.includes(value) ? values.indexOf(value) : values.length);

  const changed = pairs.filter(({ from, to }) => from !== to);
  const moves = new Map<number, Move>();
  for (const pair of onlyChanged ? changed : pairs) {
    const [from, to] = [placeOf(pair.from), placeOf(pair.to)];
    const key = from * STAGES_MAX + to;
    moves.set(key, { from, to, members: (moves.get(key)?.members ?? 0) + pair.members });
  }
  return {
    stages: [
      ...values.map(groupNamer(catalogue, measure.trim())),
      ...(sizes.size > values.length ? [words.others] : []),
    ],
    values,
    moves: [...moves].sort(([a], [b]) => a - b).map(([, move]) => move),
    changed: membersOf(changed),
  };
}

export const membersOf = (moves: { members: number }[]): number => moves.reduce((sum, move) => sum + move.members, 0);

/** The members who are in a stage by one of the two keys. */
export function inStage(catalogue: Catalogue, { values }: Flow, key: string, place: number): string {
  const conditions = values.map((value) => withValue(catalogue, key, value) ?? 'false');
  return conditions[place] ?? noneOf(conditions);
}
