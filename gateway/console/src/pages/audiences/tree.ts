/** Splits a condition into groups and terms, and joins them again. A term keeps its text as it was written. */
import { is, type Token, tokensOf } from '../../editor/tokens';

export interface Term {
  not: boolean;
  text: string;
}

export interface Group<T extends Term = Term> {
  not: boolean;
  join: 'and' | 'or';
  items: (T | Group<T>)[];
}

/** Stands for what is still to be filled in. The server refuses it, so half a condition selects nobody. */
export const BLANK = '?';

/** Deeper parentheses stay within a term. */
const DEPTH_MAX = 6;

export const isGroup = <T extends Term>(node: T | Group<T>): node is Group<T> => 'items' in node;

/** The indices of the tokens outside of all parentheses. */
function outermost(tokens: Token[]): number[] {
  let depth = 0;
  return tokens.flatMap((token, i) => {
    if (is(token, '(')) depth++;
    else if (is(token, ')')) depth = Math.max(0, depth - 1);
    else if (depth === 0) return [i];
    return [];
  });
}

/** A case takes everything after it, so no `and`, `or` or `not` beside it can be told apart safely. */
const hasCase = (tokens: Token[]): boolean => outermost(tokens).some((i) => is(tokens[i], 'case'));

function cut(tokens: Token[], join: Group['join']): Token[][] {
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

function isEnclosed(tokens: Token[]): boolean {
  let depth = 0;
  const end = tokens.findIndex((token) => (depth += is(token, '(') ? 1 : is(token, ')') ? -1 : 0) === 0);
  return end > 1 && end === tokens.length - 1 && is(tokens[0], '(');
}

const textOf = (text: string, tokens: Token[]): string => text.slice(tokens[0]?.from ?? 0, tokens.at(-1)?.to ?? 0);

function itemOf(text: string, tokens: Token[], depth: number): Term | Group {
  if (cut(tokens, 'and').length > 1) return groupOf(text, tokens, depth);
  const not = is(tokens[0], 'not');
  const rest = tokens.slice(Number(not));
  if (depth < DEPTH_MAX && isEnclosed(rest)) return { ...groupOf(text, rest.slice(1, -1), depth + 1), not };
  return { not, text: textOf(text, rest) };
}

function groupOf(text: string, tokens: Token[], depth: number): Group {
  if (hasCase(tokens)) return { not: false, join: 'and', items: [{ not: false, text: textOf(text, tokens) }] };
  const join = cut(tokens, 'or').length > 1 ? 'or' : 'and';
  return { not: false, join, items: cut(tokens, join).map((part) => itemOf(text, part, depth)) };
}

export function treeOf(text: string): Group {
  const tokens = tokensOf(text);
  if (tokens.length === 0) return { not: false, join: 'and', items: [] };
  const root = groupOf(text, tokens, 0);
  const [only, ...others] = root.items;
  return only && others.length === 0 && isGroup(only) && only.not ? only : root;
}

function writtenItem(node: Term | Group, isAlone: boolean): string {
  const not = node.not ? 'not ' : '';
  if (isGroup(node)) return `${not}(${writtenItems(node) || BLANK})`;
  const tokens = tokensOf(node.text);
  const isLoose = hasCase(tokens) || cut(tokens, 'or').length > 1 || cut(tokens, 'and').length > 1;
  const text = textOf(node.text, tokens) || BLANK;
  return not + (isLoose && (node.not || !isAlone) ? `(${text})` : text);
}

const writtenItems = ({ items, join }: Group): string =>
  items.map((item) => writtenItem(item, items.length === 1)).join(` ${join} `);

export const written = (root: Group): string =>
  root.not && root.items.length > 0 ? writtenItem(root, true) : writtenItems(root);

export const termsIn = (node: Term | Group): number =>
  isGroup(node) ? node.items.reduce((sum, item) => sum + termsIn(item), 0) : 1;

export const hasBlank = (text: string): boolean => tokensOf(text).some((token) => is(token, BLANK));
