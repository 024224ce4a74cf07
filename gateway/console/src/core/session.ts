/** The account that is signed in. The gateway checks every right again; the console only hides what would fail. */
import { Store } from './store';

export type Right =
  | 'write' | 'read' | 'export' | 'watch' | 'define' | 'tag' | 'import' | 'reveal'
  | 'why' | 'graph' | 'preview' | 'unlink' | 'link' | 'free' | 'erase'
  | 'statement' | 'schema' | 'refused' | 'ignored' | 'status';

/** The answer of /v1/session. */
export interface Session {
  name: string;
  role: 'agent' | 'analyst' | 'admin';
  rights: Right[];
  /** It has field permissions. */
  restricted: boolean;
  /** A proxy has signed it in, so it cannot sign out here. */
  by_proxy: boolean;
  cluster: string;
  timezone: string;
}

export const session = new Store<Session | null>(null);

export const may = (right: Right): boolean => session.value?.rights.includes(right) ?? false;

/** Loads the console anew, which drops all that the pages have read. */
export const restart = (): void => location.replace(location.pathname);
