/** Sending a change again after its answer was lost. */
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { ApiError } from '../../../core/api';
import { FieldError } from '../../../core/saving';
import { texts } from '../../../core/texts';
import { Notice } from '../../../ui/states';

const t = texts({
  unsure: [
    'The change may have been made. It is safe to confirm again.',
    '操作可能已经生效。可以放心再次确认，不会重复执行。',
  ],
});

export const isUnsure = (error: unknown): boolean =>
  error !== undefined &&
  !(error instanceof FieldError) &&
  !(error instanceof ApiError && error.status >= 400 && error.status < 500);

export const Unsure = (): JSX.Element => <Notice tone="warn">{t.unsure}</Notice>;

/** It stays the same while the change does. */
export const useRequestId = (change: unknown): string =>
  useMemo(() => `console-${crypto.getRandomValues(new Uint32Array(2)).join('-')}`, [JSON.stringify(change)]);
