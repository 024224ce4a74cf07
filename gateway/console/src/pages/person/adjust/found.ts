/** An adjustment lies under the identity by which its person was found, and goes with it if the person parts. */
import { createContext } from 'preact';
import type { Identity, Match } from '../answers';
import { readHolder } from '../reads';

/** The match of the page's last search. */
export const Found = createContext<Match | undefined>(undefined);

/** The person's identities that have data, the strongest first. */
export const Holders = createContext<Identity[]>([]);

/** Runs before each adjustment, and throws if the page may show the wrong person. */
export const CheckPerson = createContext(() => Promise.resolve());

/** The identity may have left since the search, and the change is meant for the person on the page. */
export const keyOf = async (oneId: string, ref?: string): Promise<string> =>
  ref && (await readHolder(ref)) === oneId ? ref : oneId;
