/** The routes of an import (docs/reference/http-import.md). */
import { ApiError, linesOf, post, send } from '../../core/api';
import { texts } from '../../core/texts';

const t = texts({
  changed: [
    'The file was changed or moved after you chose it. Choose it again.',
    '文件在选择后已被修改或移动，请重新选择。',
  ],
});

export const FILE_MAX = 255 << 20;
/** A preview reads 1 MiB of text, which is twice as much in UTF-16. */
const BEGINNING = 4 << 20;

export interface Upload {
  file: File;
  /** Empty: the gateway finds out. */
  sheet: string;
  encoding: string;
}

export interface Column {
  name: string;
  role: string;
  target: string;
  note?: string;
  values: string[];
}

export interface Options {
  event?: string;
  source?: string;
  currency?: string;
  dates?: string;
  decimal?: string;
  serial_dates?: number;
  lists?: string;
  key?: string[];
  verbatim?: boolean;
  tags_again?: boolean;
}

export interface Refusal {
  line: number;
  column?: number;
  reason: string;
  text?: string;
}

export type Values = Record<string, string | number | string[] | null>;

export interface Row {
  line: number;
  refused?: string;
  waits?: string;
  ids?: { id: string; problem?: string }[];
  traits?: Values;
  balances?: Values;
  counters?: Values;
  tags_add?: string[];
  tags_remove?: string[];
  event?: string;
  fields?: Values;
  lines?: number;
  refunded?: string | number;
  time?: string;
  left_out?: Refusal[];
}

export interface Preview {
  sheets: string[];
  problem?: string;
  columns: Column[];
  options?: Options;
  notes: string[];
  rows: Row[];
  checked?: number;
  refused?: number;
  whole?: boolean;
}

export interface Head {
  columns: string[];
  /** JSON has none. */
  separator?: string;
}

export interface Progress {
  bytes: number;
  rows: number;
  rejected: number;
}

export type Count =
  | 'accepted'
  | 'duplicates'
  | 'rejected'
  | 'refused_links'
  | 'balances_opened'
  | 'balances_kept'
  | 'rows_added'
  | 'tags_withheld'
  | 'unpaid'
  | 'refunds_not_made'
  | 'rows_unsplit'
  | 'cells_left_out';

export type Summary = Record<Count | 'seconds', number>;

export interface Line {
  begun?: Head;
  progress?: Progress;
  refused?: Refusal;
  left_out?: Refusal;
  error?: { code: string; message: string };
  summary?: Summary;
}

/** The file's name stays in the browser. */
function formOf({ sheet, encoding }: Upload, file: Blob, mapping: string, corrects: boolean): FormData {
  const form = new FormData();
  for (const [name, value] of Object.entries({ mapping, sheet, encoding, correct: corrects ? 'true' : '' })) {
    if (value) form.set(name, value);
  }
  form.set('file', file, 'file');
  return form;
}

/** A browser reads no file that has changed since it was chosen, and `fetch` would blame the network. */
async function magicOf(file: File): Promise<string> {
  try {
    return await file.slice(0, 2).text();
  } catch {
    throw new ApiError(400, 'invalid', t.changed);
  }
}

/** A workbook has its directory at the end. */
async function beginningOf(file: File): Promise<Blob> {
  const isWorkbook = (await magicOf(file)) === 'PK' || /\.xls[xm]\.gz$/i.test(file.name);
  return isWorkbook ? file : file.slice(0, BEGINNING);
}

/** Without a mapping, the answer has a guess. */
export async function preview(upload: Upload, mapping: string, signal?: AbortSignal): Promise<Preview> {
  return post('/v1/imports/preview', formOf(upload, await beginningOf(upload.file), mapping, false), signal);
}

export async function* importFile(
  upload: Upload,
  mapping: string,
  corrects: boolean,
  signal: AbortSignal,
): AsyncGenerator<Line> {
  await magicOf(upload.file);
  const response = await send('POST', '/v1/imports', formOf(upload, upload.file, mapping, corrects), signal);
  for await (const line of linesOf(response)) yield JSON.parse(line) as Line;
}
