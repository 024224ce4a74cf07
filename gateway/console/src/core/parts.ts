/** A server's sentence as codes and arguments (docs/reference/error-codes.md). */
import type { Part } from 'openapi';

export type Parts = Part[];

/** Returns a text with $1, $2… for the arguments, or undefined if the code has none. */
export type Wording = (code: string) => string | undefined;

const isParts = (arg: unknown): arg is Parts => Array.isArray(arg);
const englishOf = (arg: unknown): string => (isParts(arg) ? arg.map(({ text }) => text).join('') : String(arg));

/** Includes those within arguments. */
export const allParts = (parts: Parts = []): Parts =>
  parts.flatMap((part) => [part, ...(part.args ?? []).filter(isParts).flatMap(allParts)]);

/** The arguments, in English, of the first part that has this code. */
export const argsOf = (parts: Parts | undefined, code: string): string[] | undefined =>
  allParts(parts)
    .find((part) => part.code === code)
    ?.args?.map(englishOf);

export const hasCode = (parts: Parts | undefined, ...codes: string[]): boolean =>
  codes.some((code) => argsOf(parts, code));

/** The parts of `text`, which may lack the sentence's beginning, such as a place that the page shows otherwise. */
export function partsOf(text: string, parts: Parts = []): Parts {
  const last = parts.at(-1);
  if (!text) return [];
  if (last && text.endsWith(last.text)) return [...partsOf(text.slice(0, -last.text.length), parts.slice(0, -1)), last];
  const inner = last?.args?.at(-1);
  return isParts(inner) ? partsOf(text, inner) : [{ text }];
}

const MARKS: Record<string, string> = { ':': '：', ';': '；', '.': '。', ',': '，' };

/** A part without a wording stays in English, so nothing is lost. */
export function reworded(parts: Parts, wording: Wording, isChinese: boolean): string {
  const templates = parts.map(({ code }) => (code ? wording(code) : undefined));
  const markOf = (separator: string): string => (isChinese ? MARKS[separator.trim()] : undefined) ?? separator;
  return parts.reduce((before, { text, args = [] }, i) => {
    const filled = templates[i]?.replace(/\$(\d+)/g, (_, n: string) => {
      const arg = args[Number(n) - 1] ?? '';
      return isParts(arg) ? reworded(arg, wording, isChinese) : englishOf(arg);
    });
    if (filled !== undefined) return before + (before.endsWith('。') ? filled.replace(/^[。；，]/, '') : filled);
    // A wording that is a whole sentence needs no separator after it.
    const afterWording = (mark: string): string => (/[.?。？]$/.test(before) ? (isChinese ? '' : ' ') : markOf(mark));
    const rest = templates[i - 1] ? text.replace(/^[:;.,]( |$)/, afterWording) : text;
    return before + (templates[i + 1] ? rest.replace(/[:;.,] $/, markOf) : rest);
  }, '');
}
