/** Keeps an unsaved text in memory, so that it is still there after a look at a member and the browser's Back. */
import { useState } from 'preact/hooks';
import { session } from '../../core/session';

/** By a number in the history's entry. The text itself stays out of the history, which browsers write to disk. */
const drafts = new Map<number, string>();
let account = session.value?.name;
session.subscribe(() => {
  if (session.value && session.value.name !== account) drafts.clear();
  account = session.value?.name ?? account;
});

function entryNumber(): number {
  const known = (history.state as { draft?: number } | null)?.draft;
  const draft = known ?? Math.random();
  history.replaceState({ draft }, '');
  return draft;
}

export function useDraft(start: string): [string, (text: string) => void] {
  const [entry] = useState(entryNumber);
  const [text, setText] = useState(drafts.get(entry) ?? start);
  const change = (next: string): void => {
    drafts.set(entry, next);
    setText(next);
  };
  return [text, change];
}
