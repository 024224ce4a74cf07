/** The choices in the menus of stops. They lie on top of the mapping, so that each can be changed or taken back. */
import { type Mapping, valueAt, withEdit } from './mapping';
import type { Edit, Stop, StopChoice } from './routes';
import { reasonPartsOf } from './stops';

export interface Decision {
  stop: Stop;
  /** Undefined: it was taken back. */
  choice?: StopChoice;
}

/** One column may refuse rows for several reasons. */
export const idOf = (stop: Stop): string => JSON.stringify([stop.kind, stop.column, stop.value, reasonPartsOf(stop)]);

/** A choice may also say how the column's other values are read. That must not undo the choice for one of those. */
const isAside = ({ path }: Edit, { kind, value }: Stop): boolean =>
  path[0] === 'values' && path[2] !== value && !['display_names', 'unclear_name'].includes(kind);

export function withDecisions(mapping: Mapping, decisions: Decision[]): Mapping {
  let changed = mapping;
  for (const { stop, choice } of decisions) {
    for (const edit of choice?.edits ?? []) {
      if (!isAside(edit, stop) || valueAt(changed, edit.path) === undefined) changed = withEdit(changed, edit);
    }
  }
  return changed;
}

export const decide = (decisions: Decision[], stop: Stop, choice?: StopChoice): Decision[] => [
  ...decisions.filter((one) => idOf(one.stop) !== idOf(stop)),
  { stop, choice },
];

/** Does the mapping already say what one of the stop's choices would? */
export const isSettledIn = (mapping: Mapping, stop: Stop): boolean =>
  stop.choices.some(({ edits }) =>
    edits.every((edit) => {
      const value = valueAt(mapping, edit.path);
      return isAside(edit, stop) ? value !== undefined : JSON.stringify(value) === JSON.stringify(edit.value);
    }),
  );
