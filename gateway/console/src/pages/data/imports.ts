/** The cluster's list of imports, and the routes of an undo (docs/reference/routes.md#undoing-an-import). */
import type { ImportEntry, ImportList, ImportProgress, UndoLine, UndoPreview } from 'openapi';
import { ApiError, call, get, linesOf, send } from '../../core/api';
import * as format from '../../core/format';
import { texts } from '../../core/texts';

const t = texts({
  piped: ['(standard input)', '（命令行导入）'],
  unnamed: ['Without a name', '未命名'],
});

export const fileName = ({ file }: ImportEntry): string => (file === '(standard input)' ? t.piped : file || t.unnamed);

/** One file may come in several times. */
export const importName = (entry: ImportEntry): string => `${fileName(entry)} · ${format.time(entry.began)}`;

const pathOf = (id: string): string => `/v1/imports/${encodeURIComponent(id)}`;

export const listImports = async (signal: AbortSignal): Promise<ImportEntry[]> =>
  (await get<ImportList>('/v1/imports', signal)).imports;

export const readImport = async (id: string, signal: AbortSignal): Promise<ImportEntry> =>
  (await get<ImportProgress>(pathOf(id), signal)).import;

export type OptOuts = 'keep' | 'remove';

export const undo = (id: string, optOuts: OptOuts): Promise<ImportProgress> =>
  call('POST', `${pathOf(id)}/undo?opt_outs=${optOuts}`);

export async function previewUndo(
  id: string,
  onProgress: (people: number) => void,
  signal: AbortSignal,
): Promise<UndoPreview> {
  for await (const line of linesOf(await send('GET', `${pathOf(id)}/undo`, undefined, signal))) {
    const { progress, preview, error } = JSON.parse(line) as UndoLine;
    if (preview) return preview;
    const status = error?.code === 'unavailable' ? 503 : 409;
    if (error) throw new ApiError(status, error.code, error.message, error.message_parts);
    if (progress) onProgress(progress.people);
  }
  throw new ApiError(0, 'network', '');
}
