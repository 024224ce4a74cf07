/** The routes of an import (docs/reference/routes.md). */
import type {
  ImportLine,
  ImportPreview,
  ImportRefusal,
  ImportRow,
  ImportStop,
  ImportSummary,
  Parts,
  Reconciliation,
  TableImportPreview,
  Value,
} from 'openapi';
import { ApiError, linesOf, post, send } from '../../core/api';
import { texts } from '../../core/texts';

const t = texts({
  changed: [
    'The file was changed or moved after you chose it. Choose it again.',
    '文件在选择后已被修改或移动，请重新选择。',
  ],
});

export const FILE_MAX = 255 << 20;
/** A preview's rows are of 1 MiB of text, which is twice as much in UTF-16. */
export const BEGINNING = 4 << 20;

export interface Upload {
  file: File;
  /** Empty: the gateway finds out. */
  sheet: string;
  encoding: string;
  /** The total that the user states; may be empty. */
  expected: string;
}

export type Column = Preview['columns'][number] & { note_parts?: Parts };
export type Options = NonNullable<Preview['options']>;
export type Refusal = ImportRefusal;
export type Values = Record<string, Value>;
export type Row = ImportRow;
export type Preview = ImportPreview;
export type Head = NonNullable<Line['begun']>;
export type Progress = NonNullable<Line['progress']>;
export type Findings = Reconciliation;
export type Stop = ImportStop;
export type StopChoice = Stop['choices'][number];
export type Edit = StopChoice['edits'][number];
export type Summary = ImportSummary;
export type Line = ImportLine;

/** What holds for this file alone, and so is no part of its mapping. */
interface Terms {
  isBackfill?: boolean;
  corrects?: boolean;
  asOf?: string;
}

function formOf(upload: Upload, content: Blob, mapping: string, terms: Terms = {}): FormData {
  const { file, sheet, encoding, expected } = upload;
  const flags = { correct: terms.corrects, backfill: terms.isBackfill?.toString() };
  const parts = { mapping, sheet, encoding, as_of: terms.asOf, expect: expected && `amount=${expected}`, ...flags };
  const form = new FormData();
  for (const [name, value] of Object.entries(parts)) {
    if (value) form.set(name, String(value));
  }
  form.set('file', content, file.name);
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

export const isWorkbook = async (file: File): Promise<boolean> =>
  (await magicOf(file)) === 'PK' || /\.xls[xm]\.gz$/i.test(file.name);

/** Without a mapping, the answer has a guess. */
export async function preview(upload: Upload, mapping: string, signal?: AbortSignal): Promise<Preview> {
  await magicOf(upload.file);
  return post('/v1/imports/preview', formOf(upload, upload.file, mapping), signal);
}

/** Its reconciliation is not that of the file. A workbook goes whole: it has its directory at the end. */
export async function previewBeginning(upload: Upload, mapping: string, signal?: AbortSignal): Promise<Preview> {
  const part = (await isWorkbook(upload.file)) ? upload.file : upload.file.slice(0, BEGINNING);
  return post('/v1/imports/preview', formOf(upload, part, mapping), signal);
}

/** Previews or imports the file of a look-up table. `path` begins with the table's name. */
export async function sendToTable(
  path: string,
  upload: Upload,
  mapping: string,
  replace: boolean,
  signal?: AbortSignal,
): Promise<TableImportPreview> {
  await magicOf(upload.file);
  const form = formOf(upload, upload.file, mapping);
  if (replace) form.set('replace', 'true');
  return post(`/v1/tables/${path}`, form, signal);
}

export async function* importFile(
  upload: Upload,
  mapping: string,
  terms: Terms,
  signal: AbortSignal,
): AsyncGenerator<Line> {
  await magicOf(upload.file);
  const response = await send('POST', '/v1/imports', formOf(upload, upload.file, mapping, terms), signal);
  for await (const line of linesOf(response)) yield JSON.parse(line) as Line;
}
