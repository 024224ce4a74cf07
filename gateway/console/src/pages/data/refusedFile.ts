/** The refused rows as a file that a spreadsheet opens safely, and that can be imported again. */
import { csvText } from '../../core/csv';
import type { Head, Refusal } from './routes';

/** An import does not count this column when it tells rows apart. */
const REASONS = 'oneid_refused';

/** The rows of one refusal, as they were written. An order may have several. */
function rowsOf(text: string, separator: string): string[][] {
  const mark = `\\u{${separator.charCodeAt(0).toString(16)}}`;
  const cells = new RegExp(`(?: *"((?:[^"]|"")*)" *|([^${mark}\\r\\n]*))(${mark}|\\r\\n?|\\n|$)`, 'guy');
  const rows: string[][] = [[]];
  for (const [, quoted, plain = '', end] of text.replace(/[\r\n]+$/, '').matchAll(cells)) {
    rows.at(-1)?.push(quoted?.replaceAll('""', '"') ?? plain);
    if (!end) break;
    if (end !== separator) rows.push([]);
  }
  return rows;
}

const cellOf = (written: string): string => csvText(/^="(.*)"$/s.exec(written)?.[1] ?? written);

/** `explain` gives the text of the first column. Rows of JSON stay as they were. */
export function refusedFile(
  { columns, separator }: Head,
  refusals: Refusal[],
  explain: (refusal: Refusal) => string,
): { file: Blob; ending: string } {
  const sorted = [...refusals].sort((a, b) => a.line - b.line);
  if (!separator) {
    const lines = sorted.map(({ text }) => (text ? `${text.trimEnd()}\n` : ''));
    return { file: new Blob(lines, { type: 'application/x-ndjson' }), ending: 'jsonl' };
  }
  const lineOf = (first: string, cells: string[]): string => {
    const padded = [...cells, ...columns.slice(cells.length).map(() => '')];
    return `${[first, ...padded.filter((_, i) => columns[i] !== REASONS)].map(cellOf).join(',')}\r\n`;
  };
  const lines = sorted.flatMap((one) => rowsOf(one.text ?? '', separator).map((row) => lineOf(explain(one), row)));
  return { file: new Blob(['\uFEFF', lineOf(REASONS, columns), lines.join('')], { type: 'text/csv' }), ending: 'csv' };
}
