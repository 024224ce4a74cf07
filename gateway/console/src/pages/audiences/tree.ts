/** Splits a condition into groups and terms, and joins them again. A term keeps its text as it was written. */
import { cut, hasCase, isEnclosed, sourceOf } from '../../editor/joins';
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

function itemOf(text: string, tokens: Token[], depth: number): Term | Group {
  if (cut(tokens, 'and').length > 1) return groupOf(text, tokens, depth);
  const not = is(tokens[0], 'not');
  const rest = tokens.slice(Number(not));
  if (depth < DEPTH_MAX && isEnclosed(rest)) return { ...groupOf(text, rest.slice(1, -1), depth + 1), not };
  return { not, text: sourceOf(text, rest) };
}

function groupOf(text: string, tokens: Token[], depth: number): Group {
  if (hasCase(tokens)) return { not: false, join: 'and', items: [{ not: false, text: sourceOf(text, tokens) }] };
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
  const text = sourceOf(node.text, tokens) || BLANK;
  return not + (isLoose && (node.not || !isAlone) ? `(${text})` : text);
}

const writtenItems = ({ items, join }: Group): string =>
  items.map((item) => writtenItem(item, items.length === 1)).join(` ${join} `);

export const written = (root: Group): string =>
  root.not && root.items.length > 0 ? writtenItem(root, true) : writtenItems(root);

export const termsIn = (node: Term | Group): number =>
  isGroup(node) ? node.items.reduce((sum, item) => sum + termsIn(item), 0) : 1;

export const hasBlank = (text: string): boolean => tokensOf(text).some((token) => is(token, BLANK));

function pruned(group: Group): Group {
  const items = group.items.map((item) => (isGroup(item) ? pruned(item) : item));
  return { ...group, items: items.filter((item) => (isGroup(item) ? item.items.length > 0 : !hasBlank(item.text))) };
}

/** Without the rules that are still to be filled in. */
export const finished = (text: string): string => (hasBlank(text) ? written(pruned(treeOf(text))) : text);
