/** CSV that a spreadsheet opens safely. */

/** An apostrophe keeps a formula from running, and a long number from being rounded. An import removes it. */
export function csvText(text: string): string {
  const needsGuard = /^[\s\p{Cc}]*[=+\-@＝＋－＠]|^0\d+$|^\d{12,}$/u.test(text);
  return `"${(needsGuard ? `'${text.trimStart()}` : text).replaceAll('"', '""')}"`;
}

/** As the gateway writes a text for Excel: ="007" shows as 007, and without a quote no text can leave that formula. */
export function excelText(text: string): string {
  const isMisread = /^[\d .($=+\-@'＝＋－＠][^"\p{Cc}]{0,254}$/u.test(text) && !/^\d{4}-\d\d-\d\d$/.test(text);
  return isMisread ? `"=""${text}"""` : csvText(text);
}

const HEAD_BYTES_MAX = 65_536;

/** Replaces the first line of the gateway's file for Excel. The rows stay. */
export async function withHeads(file: Blob, heads: string[]): Promise<Blob> {
  const end = new Uint8Array(await file.slice(0, HEAD_BYTES_MAX).arrayBuffer()).indexOf('\n'.charCodeAt(0));
  return end < 0 ? file : new Blob([csvFile([heads]), file.slice(end + 1)], { type: file.type });
}

export type Sheet = (string | number | null | undefined)[][];

/** Excel would take the shop 1-2 for a date, 1.10 for 1.1, and 007 for 7. Real dates, months and numbers stay plain. */
function cellOf(cell: Sheet[0][0]): Sheet[0][0] {
  if (typeof cell !== 'string') return cell;
  if (/^0\d+$|^\d{12,}$/.test(cell)) return excelText(cell);
  const isMisread = /^\d+[-./:,%e年月][-./:,%e年月日\d]*$/i.test(cell) && String(Number(cell)) !== cell;
  return isMisread && !/^\d{4}-\d\d$/.test(cell) ? excelText(cell) : csvText(cell);
}

export function csvFile(rows: Sheet): Blob {
  const lines = rows.map((row) => `${row.map(cellOf).join()}\r\n`);
  return new Blob(['\uFEFF', lines.join('')], { type: 'text/csv' });
}
