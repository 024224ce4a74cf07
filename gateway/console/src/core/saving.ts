/** Saves onto the version that an editor has opened, and the refusals that a form shows in a place of their own. */
import { useRef } from 'preact/hooks';
import { ApiError, unlessMissing } from './api';
import { hasCode } from './parts';

/** All that an editor can change of a thing, in the page's words. Each label stands once. */
export type Lines = [label: string, text: string][];

/** A `Field` with this label shows the message, which is in the page's language. */
export class FieldError extends Error {
  constructor(
    readonly label: string,
    message: string,
  ) {
    super(message);
  }
}

/** For `catch`: moves a server's refusal to its field, by the codes of its sentence. */
export const atField =
  (fields: Record<string, [label: string, message: string]>) =>
  (error: unknown): never => {
    const found = Object.entries(fields).find(([code]) => error instanceof ApiError && hasCode(error.parts, code));
    throw found ? new FieldError(...found[1]) : error;
  };

/** Somebody else has saved first. A side is null if it is a deletion. After `accept`, the next save replaces theirs. */
export class Conflict extends Error {
  constructor(
    readonly theirs: Lines | null,
    readonly mine: Lines | null,
    readonly accept: () => void,
    /** The text of the button that goes on, if the action is no save and no deletion. */
    readonly verb?: string,
  ) {
    super('conflict');
  }
}

interface Versioned {
  /** 0: the thing is new. */
  version: number;
  /** The user types the thing's name, so `version` may change. */
  follows?: boolean;
  /** The thing as it is stored now. Null, or a 404: there is none. `isForeign`: another account has saved it. */
  read: () => Promise<{ version: number; lines: Lines; isForeign?: boolean } | null>;
  /** The error for a new thing whose name is taken. Without it, the user may replace that thing. */
  taken?: () => Error;
  /** The answer holds a secret, so a save whose answer was lost is written again. */
  rewrites?: boolean;
}

/** `mine` is null for a deletion. Gives undefined if the change was made already, and its answer was lost. */
export type Save = <R>(mine: Lines | null, write: (version: number) => Promise<R>) => Promise<R | undefined>;

const hasStatus = (error: unknown, ...statuses: number[]): boolean =>
  error instanceof ApiError && statuses.includes(error.status);

/** The change may or may not have been made. */
export const isLost = (error: unknown): boolean => error instanceof TypeError || hasStatus(error, 0, 502, 503, 504);

/** The version is that of the first render, so a list that reloads behind the editor hides no conflict. */
export function useSave({ version, follows, read, taken, rewrites }: Versioned): Save {
  const state = useRef({ version, given: version, lost: new Set<string>() }).current;
  if (follows && state.given !== version) state.version = state.given = version;
  const save: Save = async (mine, write) => {
    // The lost answer may be a refusal, and an equal thing that was there before must keep its secret.
    const isFutile = rewrites && ((await unlessMissing(read()))?.version ?? 0) !== state.version;
    try {
      return await write(state.version);
    } catch (error) {
      if (isLost(error) && !isFutile) state.lost.add(JSON.stringify(mine));
      if (!hasStatus(error, 404, 409)) throw error;
      const now = await unlessMissing(read());
      const accept = (): void => void (state.version = now?.version ?? 0);
      if (!now && !mine) return undefined;
      if ((now?.version ?? 0) === state.version) throw error;
      const stored = JSON.stringify(now?.lines);
      if (!state.lost.has(stored) || now?.isForeign) {
        throw taken && state.version === 0 ? taken() : new Conflict(now?.lines ?? null, mine, accept);
      }
      accept();
      return rewrites || stored !== JSON.stringify(mine) ? save(mine, write) : undefined;
    }
  };
  return save;
}

interface Part<W> extends Pick<Versioned, 'taken'> {
  /** The whole thing, as the editor has opened it. */
  opened: W;
  read: () => Promise<W>;
  /** Null: the thing lacks the part. */
  linesOf: (whole: W) => Lines | null;
  /** What is compared, if the lines do not show all of it. */
  partOf?: (whole: W) => unknown;
}

/** `write` gets the thing as it is now, and must name its version. */
export type SavePart<W> = (mine: Lines | null, write: (now: W) => Promise<unknown>) => Promise<unknown>;

/** For one part of a stored thing, such as a label. A colleague's edit of another part is no conflict, and stays. */
export function useSavePart<W>({ opened, read, linesOf, partOf = linesOf, taken }: Part<W>): SavePart<W> {
  const seen = useRef([opened]).current;
  const versionOf = (whole: W): number => {
    const part = JSON.stringify(partOf(whole));
    return linesOf(whole) ? seen.findIndex((old) => JSON.stringify(partOf(old)) === part) + 1 || seen.push(whole) : 0;
  };
  const readPart: Versioned['read'] = async () => {
    const now = await read();
    const lines = linesOf(now);
    return lines && { version: versionOf(now), lines };
  };
  const save = useSave({ version: versionOf(opened), read: readPart, taken });
  return (mine, write) =>
    save(mine, async (version) => {
      const now = await read();
      if (versionOf(now) !== version) throw new ApiError(409, 'conflict', '');
      return write(now);
    });
}
