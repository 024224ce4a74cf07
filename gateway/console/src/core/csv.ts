/** CSV that a spreadsheet opens safely. */

/** An apostrophe keeps a formula from running, and a long number from being rounded. An import removes it. */
export function csvText(text: string): string {
  const needsGuard = /^\s*[=+\-@＝＋－＠]|^0\d+$|^\d{12,}$/.test(text);
  return `"${(needsGuard ? `'${text.trimStart()}` : text).replaceAll('"', '""')}"`;
}

export type Sheet = (string | number | null | undefined)[][];

export function csvFile(rows: Sheet): Blob {
  const lines = rows.map((row) => `${row.map((cell) => (typeof cell === 'string' ? csvText(cell) : cell)).join()}\r\n`);
  return new Blob(['\uFEFF', lines.join('')], { type: 'text/csv' });
}
