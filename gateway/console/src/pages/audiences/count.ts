/** The count that follows the text. */
import type { Count as Answer } from 'openapi';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError, post } from '../../core/api';
import { quotedPath } from '../../editor/tokens';

export type Count = Omit<Answer, 'in_flight_merges'>;

export interface LiveCount {
  /** The last good answer, and the text that it is for. */
  answer?: Count & { text: string };
  /** Of the present text. */
  error?: Error;
  reload: () => void;
}

/** The members that an export or a tag acts on. */
export interface Target {
  expr: string;
  members: number;
  /** `members` lacks those of a shard, but the action would reach them. */
  isPartial: boolean;
}

/** An empty condition selects all members. */
export const exprOf = (text: string): string => (text.trim() ? text : 'true');

export const countConsenting = (expr: string, consent: string, signal: AbortSignal): Promise<Count> =>
  post<Count>('/v1/segments/count', { expr: `(${expr}) and consent(${quotedPath(consent)})` }, signal);

/** The request will fail again as it is. */
export const isRefusal = (error: unknown): boolean =>
  error instanceof ApiError && error.status >= 400 && error.status < 500 && error.status !== 429;

/** Cancelling a request closes its connection, so a young one may end before the next is sent. */
const PATIENCE_MS = 40;

interface Flight {
  control: AbortController;
  /** It has ended, or has had its time. */
  isOver: Promise<unknown>;
}

/** At most one request is in flight, so answers cannot overtake each other. */
export function useCount(text: string): LiveCount {
  const [state, setState] = useState<{ answer?: LiveCount['answer']; failure?: { text: string; error: Error } }>({});
  const [round, setRound] = useState(0);
  const flight = useRef<Flight>(null);

  const ask = async (signal: AbortSignal): Promise<void> => {
    try {
      const answer = await post<Count>('/v1/segments/count', { expr: exprOf(text) }, signal);
      if (!signal.aborted) setState({ answer: { ...answer, text } });
    } catch (error) {
      if (!signal.aborted) setState(({ answer }) => ({ answer, failure: { text, error: error as Error } }));
    }
  };
  // A plain effect would wait for the next frame.
  useLayoutEffect(() => {
    let isWanted = true;
    void Promise.resolve(flight.current?.isOver).then(() => {
      if (!isWanted) return;
      flight.current?.control.abort();
      const control = new AbortController();
      const patience = new Promise((resolve) => setTimeout(resolve, PATIENCE_MS));
      flight.current = { control, isOver: Promise.race([ask(control.signal), patience]) };
    });
    return () => void (isWanted = false);
  }, [text, round]);
  useEffect(() => () => flight.current?.control.abort(), []);

  const error = state.failure?.text === text ? state.failure.error : undefined;
  return { answer: state.answer, error, reload: () => setRound((n) => n + 1) };
}
