import type { RefObject } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

/**
 * For a block with inputs above their results: it keeps its greatest height, until the window changes.
 * A scrolled page that gets shorter would move the inputs away under the pointer.
 */
export function useKeptHeight(): RefObject<HTMLDivElement | null> {
  const ref = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const block = ref.current;
    if (!block) return;
    const keep = (): void => block.style.setProperty('min-height', `${block.getBoundingClientRect().height}px`);
    const forget = (): void => void block.style.removeProperty('min-height');
    const observer = new MutationObserver(keep);
    observer.observe(block, { childList: true, subtree: true });
    addEventListener('resize', forget);
    return () => {
      observer.disconnect();
      removeEventListener('resize', forget);
    };
  }, []);
  return ref;
}
