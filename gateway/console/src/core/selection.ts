/** The members behind a figure, on their way to the page Audiences. The address has only a random key. */
import { is, tokensOf } from '../editor/tokens';
import { keep, keptAs } from './kept';
import { go } from './route';

export interface Selection {
  /** Proposed for the audience. */
  name: string;
  expr: string;
}

export function openSelection(selection: Selection): void {
  const key = Math.random().toString(36).slice(2);
  keep(`cell.${key}`, selection);
  go('audiences', 'cell', key);
}

export const selectionOf = (key: string): Selection | undefined => keptAs(`cell.${key}`);

function bindsLoosely(condition: string): boolean {
  let depth = 0;
  return tokensOf(condition).some(
    (token) => (depth += Number(is(token, '(')) - Number(is(token, ')'))) === 0 && is(token, 'or', 'case'),
  );
}

export const allOf = (...conditions: string[]): string =>
  conditions
    .filter((condition) => condition !== 'true')
    .map((condition) => (bindsLoosely(condition) ? `(${condition})` : condition))
    .join(' and ') || 'true';

export const anyOf = (conditions: string[]): string => conditions.join(' or ') || 'false';
export const noneOf = (conditions: string[]): string => `not (${anyOf(conditions)})`;
