/** Joins conditions, with no more parentheses than they need. */
import { is, tokensOf } from './tokens';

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
