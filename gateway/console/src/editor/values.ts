/** A typed display name stands for its value. A code wins over a name, and a name of two values is never guessed. */
import { rowName, withNames } from '../core/tables';
import { texts } from '../core/texts';
import { labelledValues, namesOfValue, valueName } from '../core/words';
import { levelsOf, type Listing, type Names } from './names';
import { suggest } from './suggest';
import { isName, pathOfKey, quoted, tokensOf } from './tokens';
import { found, type Value, valuesOf, withOthers } from './vocabulary';

const t = texts({
  several: [
    (name: string, codes: string[]) => `“${name}” is the name of ${codes.join(' and ')}. Say which one you mean.`,
    (name: string, codes: string[]) => `“${name}”有重名：${codes.join('、')}，请指定其中一个。`,
  ],
});

/** Adds the values that have a label but no member yet, such as a new guide. */
export const withLabelled = ({ by }: Listing, used: Value[]): Value[] =>
  withOthers(used, labelledValues(pathOfKey(by)));

/** With those that a table's search finds for the typed text. */
export const knownValues = async (listing: Listing, typed = ''): Promise<Value[]> =>
  withOthers(withLabelled(listing, await valuesOf(listing)), await found(listing, typed));
export const knownCodes = async (listing: Listing, typed = ''): Promise<string[]> =>
  (await knownValues(listing, typed)).map(({ value }) => value);

/** A list of thousands of guides is asked once for each option or cell. */
const indexes = new WeakMap<string[], Map<string, string[]>>();

function codesByName(path: string, codes: string[]): Map<string, string[]> {
  const index = new Map<string, string[]>();
  for (const code of codes) {
    const names = new Set(namesOfValue(path, code).map((name) => name.toLowerCase()));
    for (const name of names) index.set(name, [...(index.get(name) ?? []), code]);
  }
  indexes.set(codes, index);
  return index;
}

/** Any other text is a new value. With a `doubt`, show that and save nothing. */
export function meaningOf(path: string, typed: string, codes: string[]): { code: string; doubt?: string } {
  const text = codes.includes(typed) ? typed : typed.trim();
  if (codes.includes(text)) return { code: text };
  const meant = (indexes.get(codes) ?? codesByName(path, codes)).get(text.toLowerCase()) ?? [];
  return meant.length > 1 ? { code: text, doubt: t.several(text, meant) } : { code: meant[0] ?? text };
}

/** Values that read alike, such as female and 女, must be told apart. */
export function distinctName(path: string, code: string, codes: string[]): string {
  const name = valueName(path, code);
  return !codes.includes(code) || meaningOf(path, name, codes).code === code ? name : `${name} (${code})`;
}

/** The codes of a pasted list. It throws a doubt. A list may have thousands of new codes, which are not searched. */
export async function codesOf(listing: Listing, typed: string[]): Promise<string[]> {
  const path = pathOfKey(listing.by);
  const isKey = await withNames(() => typed.map((text) => rowName(path, text)));
  const listed = await knownCodes(listing);
  const result = new Set<string>();
  for (const [i, text] of typed.entries()) {
    const isSearched = !isKey[i] && !/^[\w.-]*\d[\w.-]*$/.test(text);
    const codes = isSearched ? await knownCodes(listing, text) : listed;
    const { code, doubt } = isKey[i] ? { code: text } : meaningOf(path, text, codes);
    if (doubt) throw new Error(doubt);
    result.add(code);
  }
  return [...result];
}

/** The expression with codes in place of display names. It throws a doubt. */
export async function withCodes(text: string, names: Names): Promise<string> {
  let result = text;
  const places = tokensOf(text).filter(isName).reverse().flatMap((token) => {
    const { choice } = suggest(`${text.slice(0, token.from)} `, names, false);
    if (!Array.isArray(choice)) return { ...token, path: pathOfKey(choice.by), listing: choice };
    return choice[0]?.label === 'none' ? { ...token, path: 'level', listing: undefined } : [];
  });
  // A list may have thousands of keys. They are read together, and only the other texts are searched.
  const others = await withNames(() => places.filter(({ path, value }) => !rowName(path, value)));
  for (const { from, to, value, path, listing } of others) {
    let codes = listing ? await knownCodes(listing) : levelsOf(names);
    if (listing && !codes.includes(value)) codes = await knownCodes(listing, value);
    const { code, doubt } = meaningOf(path, value, codes);
    if (doubt) throw new Error(doubt);
    if (code !== value.trim()) result = result.slice(0, from) + quoted(code) + result.slice(to);
  }
  return result;
}
