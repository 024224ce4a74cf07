/** Back and Forward return to the scroll position. Browsers give up on it before a page has read its data. */
import { place } from '../core/route';

const positions = new Map<string, number>();
let here = location.hash;
const growth = new ResizeObserver(() => scrollTo(0, positions.get(here) ?? 0));

/** Only an entry of the history that has been shown has a state. */
const markEntry = (): void => history.replaceState(history.state ?? {}, '');

function onMove(): void {
  positions.set(here, scrollY);
  here = location.hash;
  growth.disconnect();
  if (history.state) growth.observe(document.querySelector('main') ?? document.body);
  markEntry();
}

/** Returns the function that ends it. */
export function keepScroll(): () => void {
  history.scrollRestoration = 'manual';
  here = location.hash;
  markEntry();
  return place.subscribe(onMove);
}

for (const input of ['wheel', 'pointerdown', 'keydown'])
  addEventListener(input, () => growth.disconnect(), { passive: true });
