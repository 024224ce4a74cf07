/** The file at hand, and its import. They outlive the page, so an import goes on while other pages are open. */
import { ApiError } from '../../core/api';
import { isLost } from '../../core/saving';
import { session } from '../../core/session';
import { Store } from '../../core/store';
import { onlyConsents } from './consents';
import type { Decision } from './decisions';
import { fileOf, type Mapping } from './mapping';
import { type Head, importFile, type Line, type Progress, type Refusal, type Summary, type Upload } from './routes';

export interface Work {
  upload: Upload;
  /** Until it is set, the guess holds. */
  mapping?: Mapping;
  /** They lie on top of the mapping. */
  decisions?: Decision[];
  corrects: boolean;
  /** The list was imported before, and comes again for its consents alone. */
  isForConsents?: boolean;
  /** When the file was exported: the time of its balances, and of orders’ changes that have none. */
  asOf?: string;
  /** The answer to Questions.tsx. */
  isBackfill?: boolean;
}

export interface Run {
  stage: 'sending' | 'importing' | 'done' | 'cancelled' | 'failed' | 'undone';
  mapping: Mapping;
  head?: Head;
  /** An earlier import of this file was interrupted, and has the first rows. */
  isContinued: boolean;
  /** An earlier attempt got no answer. */
  followsLoss: boolean;
  /** By performance.now(). */
  begunAt: number;
  progress: Progress;
  /** These two grow in place. */
  refused: Refusal[];
  leftOut: Refusal[];
  summary?: Summary;
  error?: ApiError;
}

export const work = new Store<Work | null>(null);
export const run = new Store<Run | null>(null);
let control = new AbortController();

export const isRunning = (now: Run | null): boolean => now?.stage === 'sending' || now?.stage === 'importing';

function change(part: Partial<Run>): void {
  if (run.value) run.set({ ...run.value, ...part });
}

function take({ begun, progress, refused, left_out, error, summary }: Line): void {
  if (begun) change({ stage: 'importing', head: begun, begunAt: performance.now() });
  if (progress) change({ progress });
  if (refused) run.value?.refused.push(refused);
  if (left_out) run.value?.leftOut.push(left_out);
  const status = error?.code === 'unavailable' ? 503 : 400;
  if (error) change({ error: new ApiError(status, error.code, error.message, error.message_parts) });
  if (!summary) return;
  if (run.value?.error?.code === 'undone') change({ stage: 'undone', error: undefined, refused: [], leftOut: [] });
  else change({ summary, stage: run.value?.error ? 'failed' : 'done' });
}

export async function start(at: Work, mapping: Mapping): Promise<void> {
  if (isRunning(run.value)) return;
  const { signal } = (control = new AbortController());
  const progress = { bytes: 0, rows: 0, rejected: 0 };
  let error = new ApiError(0, 'network', '');
  const isContinued = Boolean(run.value?.head?.import ?? run.value?.isContinued);
  const followsLoss = Boolean(run.value?.followsLoss) || isLost(run.value?.error);
  run.set({ stage: 'sending', mapping, isContinued, followsLoss, begunAt: 0, progress, refused: [], leftOut: [] });
  try {
    for await (const line of importFile(at.upload, fileOf(mapping), at, signal)) {
      if (!signal.aborted) take(line);
    }
  } catch (thrown) {
    if (thrown instanceof ApiError) error = thrown;
  }
  if (!signal.aborted && isRunning(run.value)) change({ stage: 'failed', error });
}

export function cancel(): void {
  control.abort();
  change({ stage: 'cancelled' });
}

/** Goes back to the columns of the file at hand, with only its identities and consents. */
export function importConsents(mapping: Mapping): void {
  if (!work.value) return;
  work.set({ upload: work.value.upload, mapping: onlyConsents(mapping), corrects: false, isForConsents: true });
  run.set(null);
}

/** After its undo, an import's figures are void. The file stays at hand, for a better mapping. */
export function forgetRun(id: string): void {
  if (run.value?.head?.import?.id === id && !isRunning(run.value)) run.set(null);
}

export function putAway(): void {
  control.abort();
  run.set(null);
  work.set(null);
}

// The next account must not see this one's file.
let owner = session.value?.name;
session.subscribe(() => {
  if (!session.value || session.value.name === owner) return;
  owner = session.value.name;
  putAway();
});

addEventListener('beforeunload', (event) => {
  if (isRunning(run.value)) event.preventDefault();
});
