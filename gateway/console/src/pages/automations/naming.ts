/** The names that the cluster stores. People read titles. */
const BYTES_MAX = 40;
const STEM_MAX = 27;

export const bytesOf = (text: string): number => new TextEncoder().encode(text).length;

export const isName = (text: string): boolean => /^(\w|[^\p{ASCII}\s])+$/u.test(text) && bytesOf(text) <= BYTES_MAX;

/** A campaign's suffix is the day and five random letters, such as 0308_7de9a. */
export const withoutSuffix = (name: string): string => name.replace(/_(0\d|1[0-2])[0-3]\d_[\da-z]{5}$/, '');

/** It begins like the title, because reports and exports show it. The suffix has at most 10 bytes. */
export function nameFrom(title: string, suffix: string, taken: string[] = []): string {
  let stem = '';
  for (const letter of title.replace(/[^\p{L}\d]+/gu, '_')) {
    if (bytesOf(stem + letter) > STEM_MAX) break;
    stem += letter;
  }
  const first = [stem.replace(/^_|_$/g, '') || 'x', suffix].filter(Boolean).join('_');
  let name = first;
  for (let n = 2; taken.includes(name); n++) name = `${first}_${n}`;
  return name;
}

/** Gives each name's title. A title that several of the names share is followed by the name. */
export function distinctTitles(names: string[], titleOf: (name: string) => string): (name: string) => string {
  const counts = new Map<string, number>();
  for (const title of [...new Set(names)].map(titleOf)) counts.set(title, (counts.get(title) ?? 0) + 1);
  return (name) => ((counts.get(titleOf(name)) ?? 0) > 1 ? `${titleOf(name)} (${name})` : titleOf(name));
}
