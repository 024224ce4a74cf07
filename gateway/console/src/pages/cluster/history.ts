/** The rates of the last minutes, collected while the page is open. */
import type { Status } from './answers';
import { type Rates, ratesOf } from './rates';

export const EVERY_MS = 2000;
export const MOMENTS = 60;
/** After a longer pause, as in a hidden tab, the charts begin anew: their steps are evenly spaced. */
const PAUSE_MS = 15_000;

export interface Moment extends Rates {
  ms: number;
}

export interface History {
  status: Status;
  ms: number;
  moments: Moment[];
}

export function extended(old: History | undefined, status: Status, ms: number): History {
  if (!old || ms - old.ms > PAUSE_MS) return { status, ms, moments: [] };
  const rates = ratesOf(old.status, status);
  return { status, ms, moments: rates ? [...old.moments, { ...rates, ms }].slice(-MOMENTS) : old.moments };
}
