/** The little that this page must know of an expression's form. The server judges the rest. */
import { is, isName, tokensOf } from '../../editor/tokens';

/** The measures of a list. The commas of a case belong to it, up to its `else`. */
export function partsOf(list: string): string[] {
  const parts: string[] = [];
  let depth = 0;
  let from = 0;
  let isInCase = false;
  for (const token of tokensOf(list)) {
    depth += Number(is(token, '(')) - Number(is(token, ')'));
    if (depth > 0) continue;
    if (is(token, 'case', 'else')) isInCase = is(token, 'case');
    if (is(token, ',') && !isInCase) {
      parts.push(list.slice(from, token.from));
      from = token.to;
    }
  }
  return [...parts, list.slice(from)].map((part) => part.trim()).filter(Boolean);
}

/** The results of a case, in their order. */
export function labelsOf(measure: string): string[] {
  const tokens = tokensOf(measure);
  const isLabel = (i: number): boolean => is(tokens[i - 1], ':', 'else') && (!tokens[i + 1] || is(tokens[i + 1], ','));
  return [...new Set(tokens.filter((token, i) => isName(token) && isLabel(i)).map((token) => token.value))];
}

export const isRanges = (key: string): boolean => /^\s*ranges\s*\(/i.test(key);

/** Of a measure that is one call, such as `count(…)`. The name of plain parentheses is empty. */
export function callOf(measure: string): { name: string; inner: string } | undefined {
  const tokens = tokensOf(measure);
  const open = tokens.findIndex((token) => is(token, '('));
  let depth = 0;
  const close = tokens.findIndex(
    (token, i) => (depth += Number(is(token, '(')) - Number(is(token, ')'))) === 0 && i > open,
  );
  if (open < 0 || open > 1 || close !== tokens.length - 1 || is(tokens[0], 'not', '-')) return undefined;
  const name = measure.slice(0, tokens[open]?.from).trim().toLowerCase();
  return { name, inner: measure.slice(tokens[open]?.to, tokens[close]?.from).trim() };
}

export function isCondition(measure: string): boolean {
  const tokens = tokensOf(measure);
  let depth = 0;
  const outer = tokens.filter((token) => (depth += Number(is(token, '(')) - Number(is(token, ')'))) === 0);
  if (outer.some((token) => is(token, 'case'))) return false;
  if (outer.length === 2 && is(outer[0], 'tag', 'segment', 'has', 'exists', 'channel', 'consent')) return true;
  return outer.some((token) => is(token, '=', '!=', '<', '<=', '>', '>=', 'in', 'between', 'and', 'or', 'not')) ||
    outer.slice(1).some((token) => is(token, 'like'));
}

/** A key or a column as it was on a day, such as `30d ago`. Ranges are no measure, so `at` goes inside. */
export function earlier(measure: string, day: string): string {
  if (!isRanges(measure)) return `(${measure}) at ${day}`;
  const [inner = '', ...bounds] = partsOf(measure.slice(measure.indexOf('(') + 1, measure.lastIndexOf(')')));
  return `ranges(${[earlier(inner, day), ...bounds].join(', ')})`;
}

/** `count(order, period)` counts the chosen dates, and in a trend each step's own days. */
export const PERIOD = 'period';

export function withPeriod(measure: string, window: string): string {
  const tokens = tokensOf(measure);
  return tokens
    .filter((token, i) => is(token, PERIOD) && is(tokens[i - 1], ',') && is(tokens[i + 1], ')'))
    .reduceRight((text, token) => text.slice(0, token.from) + window + text.slice(token.to), measure);
}

export const hasPeriod = (measure: string): boolean => withPeriod(measure, '') !== measure;

/** Any valid window, and as long as the word, so that the places in an error fit the typed text. */
export const withAnyPeriod = (measure: string): string => withPeriod(measure, '1d'.padEnd(PERIOD.length));
