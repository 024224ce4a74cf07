/** The place in the console, such as #/person/15520fec20834c0b. It holds only One-IDs, shops and definitions' names. */
import { Store } from './store';

function placeOf(hash: string): string[] {
  try {
    return hash.split('/').slice(1).filter(Boolean).map(decodeURIComponent);
  } catch {
    return [];
  }
}

export const place = new Store(placeOf(location.hash));
addEventListener('hashchange', () => place.set(placeOf(location.hash)));

export const href = (...parts: string[]): string => `#/${parts.map(encodeURIComponent).join('/')}`;

export function go(...parts: string[]): void {
  location.hash = href(...parts);
}

/** A page gets the parts after its own name. */
export interface PageProps {
  parts: string[];
}
