/** A rule's `where` or `if` as a list of tests. A tag is a test of the field `tag`, with one value. */

export interface Test {
  field: string;
  /** Texts have `in` and `not in`, and numbers a sign. */
  sign: string;
  values: string[];
}

/** The fields that may be tested. `path` names their labels and their known values. */
export type Subjects = Record<string, { path: string; isNumber: boolean }>;

const VALUE = String.raw`(?:"[^"\\]*"|'[^']*'|[^\s=!<>(),'"]+)`;
const TEST = new RegExp(
  String.raw`(?:(not )?tag\((${VALUE})\)|([\w.]+)\s*([!<>]?=|[<>]|\b(?:not )?in\b)\s*` +
    String.raw`(${VALUE}|\(${VALUE}(?:,\s*${VALUE})*\)))(?:\s+and\s+|$)`,
  'gy',
);
const OF_TEXTS: Record<string, string> = { '=': 'in', in: 'in', '!=': 'not in', 'not in': 'not in' };

/** undefined: the text says more than such a list can. */
export function testsOf(text = '', subjects: Subjects): Test[] | undefined {
  const tests = [...text.matchAll(TEST)].map(([, not, tag, field = 'tag', sign = not ? '!=' : '=', list = tag]) => ({
    field,
    sign: subjects[field]?.isNumber ? sign.replace(/.*in/, '') : (OF_TEXTS[sign] ?? ''),
    values: (list?.match(new RegExp(VALUE, 'g')) ?? []).map((value) => value.replace(/^['"]|['"]$/g, '')),
  }));
  return !text.replace(TEST, '') && tests.every(({ field, sign }) => subjects[field] && sign) ? tests : undefined;
}

/** A test without a value is written as `?`. Single quotes stay readable in the schema's text. */
export function textOfTest({ field, sign, values }: Test): string {
  const list = values.map((value) => (value.includes("'") ? `"${value}"` : `'${value}'`)).join(', ');
  if (!list) return '?';
  if (field === 'tag') return `${sign === 'in' ? '' : 'not '}tag(${list})`;
  return `${field} ${sign} ${sign.endsWith('in') ? `(${list})` : values.join()}`;
}

export const isUnfinished = (text = ''): boolean => text.split(' and ').includes('?');
