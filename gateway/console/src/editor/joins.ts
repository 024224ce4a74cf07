/** Splits conditions, and joins them with no more parentheses than they need. */
import { is, type Token, tokensOf } from './tokens';

/** The indices of the tokens outside of all parentheses. */
export function outermost(tokens: Token[]): number[] {
  let depth = 0;
  return tokens.flatMap((token, i) => {
    if (is(token, '(')) depth++;
    else if (is(token, ')')) depth = Math.max(0, depth - 1);
    else if (depth === 0) return [i];
    return [];
  });
}

/** A case takes everything after it, so no `and`, `or` or `not` beside it can be told apart safely. */
export const hasCase = (tokens: Token[]): boolean => outermost(tokens).some((i) => is(tokens[i], 'case'));

export function cut(tokens: Token[], join: string): Token[][] {
  const parts: Token[][] = [];
  let [from, isInBetween] = [0, false];
  for (const i of outermost(tokens)) {
    if (is(tokens[i], join) && !(join === 'and' && isInBetween)) {
      parts.push(tokens.slice(from, i));
      from = i + 1;
    }
    if (is(tokens[i], 'between', 'and', 'or')) isInBetween = is(tokens[i], 'between');
  }
  return [...parts, tokens.slice(from)];
}

export function isEnclosed(tokens: Token[]): boolean {
  let depth = 0;
  const end = tokens.findIndex((token) => (depth += is(token, '(') ? 1 : is(token, ')') ? -1 : 0) === 0);
  return end > 1 && end === tokens.length - 1 && is(tokens[0], '(');
}

export const sourceOf = (text: string, tokens: Token[]): string =>
  text.slice(tokens[0]?.from ?? 0, tokens.at(-1)?.to ?? 0);

const bindsLoosely = (tokens: Token[]): boolean => hasCase(tokens) || cut(tokens, 'or').length > 1;

export const allOf = (...conditions: string[]): string =>
  conditions
    .filter((condition) => condition !== 'true')
    .map((condition) => (bindsLoosely(tokensOf(condition)) ? `(${condition})` : condition))
    .join(' and ') || 'true';

export const anyOf = (conditions: string[]): string => conditions.join(' or ') || 'false';
export const noneOf = (conditions: string[]): string => `not (${anyOf(conditions)})`;

/** In a sequence, the day of an event that did not happen. */
export const NEVER = '1970-01-01';
