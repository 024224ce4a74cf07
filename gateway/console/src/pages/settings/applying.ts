/** Stores a change of the schema whose preview the user has seen. */
import type { SchemaEdit, SchemaPreview, SchemaText } from 'openapi';
import { ApiError, get, send } from '../../core/api';
import { isLost } from '../../core/saving';

export const isOvertaken = (error: unknown): boolean => error instanceof ApiError && error.code === 'conflict';

/** Those of a version and some more, in no order. */
async function linesOf(version: number, more: string[]): Promise<string> {
  const { text } = await get<SchemaText>(`/v1/schema/versions/${version}`);
  return [...text.split('\n'), ...more].filter(Boolean).sort().join('\n');
}

/** A retry after a lost answer finds its change in the next version. Any other refusal renews the preview. */
export async function applyEdit(edit: SchemaEdit, shown: SchemaPreview | undefined, renew: () => void): Promise<void> {
  const { from = 0, added = [], removed = [] } = shown ?? {};
  const replaces = edit.replaces ?? from;
  try {
    await send('PUT', '/v1/schema', { ...edit, replaces });
  } catch (error) {
    if (isOvertaken(error) && replaces === from) {
      if ((await linesOf(from, added)) === (await linesOf(from + 1, removed))) return;
    }
    if (!isLost(error)) renew();
    throw error;
  }
}
