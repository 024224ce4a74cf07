/** Stores a change of the schema whose preview the user has seen. */
import type { SchemaEdit, SchemaPreview, SchemaText } from 'openapi';
import { ApiError, get, send } from '../../core/api';
import { isLost } from '../../core/saving';

export const isOvertaken = (error: unknown): boolean => error instanceof ApiError && error.code === 'conflict';

/** A retry after a lost answer finds its change in the next version. Any other refusal renews the preview. */
export async function applyEdit(edit: SchemaEdit, shown: SchemaPreview | undefined, renew: () => void): Promise<void> {
  const { from = 0, added = [], removed = [] } = shown ?? {};
  const replaces = edit.replaces ?? from;
  try {
    await send('PUT', '/v1/schema', { ...edit, replaces });
  } catch (error) {
    // A change of lines that the text has elsewhere too leaves no trace here.
    if (isOvertaken(error) && replaces === from && added.length + removed.length > 0) {
      const lines = (await get<SchemaText>(`/v1/schema/versions/${replaces + 1}`)).text.split('\n');
      if (added.every((line) => lines.includes(line)) && !removed.some((line) => lines.includes(line))) return;
    }
    if (!isLost(error)) renew();
    throw error;
  }
}
