/** The tokens of the segment language, as proto/segment/lexer.c reads them. It refuses nothing: the server does. */

export interface Token {
  /** `span` is 30d, 3h or 30min. `open` is a text without its closing quote. */
  kind: 'keyword' | 'word' | 'text' | 'open' | 'number' | 'span' | 'date' | 'sign' | 'wrong';
  from: number;
  to: number;
  /** A keyword is in lower case, and a text has neither quotes nor escapes. */
  value: string;
}

const KEYWORDS = new Set(
  'and or not true false tag channel has exists segment level count sum last in between where ago'.split(' '),
);

/** All beyond ASCII is a letter, except spaces, punctuation and symbols. */
const LETTER =
  String.raw`[^\0-/:-@\[-^\x60{-\xa9\xab-\xb4\xb6-\xb9\xbb-\xbf\xd7\xf7\u2000-\u206f\u2190-\u2bff\u3000-\u3004` +
  String.raw`\u3008-\u3020\u3030\ue000-\uf8ff\ufe10-\ufe6f\ufeff-\uff0f\uff1a-\uff20\uff3b-\uff40\uff5b-\uff65` +
  String.raw`\uffe0-\uffff]`;

const PATTERNS: [Token['kind'] | 'space', RegExp][] = [
  ['space', /[ \t\r\n]+/y],
  ['text', /"(?:[^"\\]|\\["\\])*"/y],
  ['wrong', /"(?:[^"\\]|\\.)*"/sy],
  ['open', /".*/sy],
  ['date', new RegExp(String.raw`\d{4}-\d\d-\d\d(?!${LETTER})`, 'y')],
  ['span', new RegExp(String.raw`\d+(?:d|h|min)(?!${LETTER})`, 'y')],
  ['number', new RegExp(String.raw`\d+(?:\.\d+)?(?!${LETTER})`, 'y')],
  ['wrong', new RegExp(String.raw`\d${LETTER}*`, 'y')],
  ['word', new RegExp(`${LETTER}+`, 'y')],
  ['sign', /[!<>]=|\.\.|[(),.=<>:+\-*/]/y],
  ['wrong', /./sy],
];

function tokenAt(text: string, from: number): Token | number {
  for (const [kind, pattern] of PATTERNS) {
    pattern.lastIndex = from;
    const value = pattern.exec(text)?.[0];
    if (!value) continue;
    const to = from + value.length;
    if (kind === 'space') return to;
    if (kind === 'text' || kind === 'open') {
      return { kind, from, to, value: value.slice(1, kind === 'text' ? -1 : undefined).replace(/\\(["\\])/g, '$1') };
    }
    const lower = value.replace(/[A-Z]/g, (c) => c.toLowerCase());
    return KEYWORDS.has(lower) ? { kind: 'keyword', from, to, value: lower } : { kind, from, to, value };
  }
  return text.length;
}

/** A minus is always a token of its own. */
export function tokensOf(text: string): Token[] {
  const tokens: Token[] = [];
  for (let at = 0; at < text.length;) {
    const token = tokenAt(text, at);
    if (typeof token !== 'number') tokens.push(token);
    at = typeof token === 'number' ? token : token.to;
  }
  return tokens;
}

/** Is it one of these signs, keywords or bare words? Words are given in lower case. */
export const is = (token: Token | undefined, ...words: string[]): boolean =>
  token !== undefined && token.kind !== 'text' && token.kind !== 'open' && words.includes(token.value.toLowerCase());

export const isName = (token: Token | undefined): boolean => token?.kind === 'word' || token?.kind === 'text';

export const inQuotes = (text: string): string => `"${text.replace(/["\\]/g, '\\$&')}"`;

/** A name or a text as it must be written: bare if it can be. */
export function quoted(value: string): string {
  const token = tokenAt(value, 0);
  const isBare = typeof token !== 'number' && token.kind === 'word' && token.to === value.length;
  return isBare && !is(token, 'case', 'else', 'at', 'by') ? value : inQuotes(value);
}

/** The part of the text that an error names. Its column counts characters, while offsets count UTF-16 units. */
export function placeOf(text: string, message: string): { from: number; to: number } | undefined {
  const column = /^(?:[\w ]+: )?column (\d+):/.exec(message)?.[1];
  if (column === undefined) return undefined;
  const from = [...text].slice(0, Number(column) - 1).join('').length;
  return { from, to: tokensOf(text).find((token) => token.from <= from && from < token.to)?.to ?? from };
}

/** The field whose values a key has: order.shop for `top(order.shop, 30d)`, and its column if one follows. */
export function pathOfKey(key: string): string {
  const name = /^(?:(?:top|first|last)\()?((?:[^\s(),"]|"[^"]*")+)(?:$|[(),]| where | by )/.exec(key.trim())?.[1];
  const column = /\)\s*(\.[^\s(),.]+)$/.exec(key.trim())?.[1] ?? '';
  return name ? (name + column).replaceAll('"', '') : '';
}

/** A name with dots between its parts, such as a consent's. */
export const quotedPath = (path: string): string => path.split('.').map(quoted).join('.');
