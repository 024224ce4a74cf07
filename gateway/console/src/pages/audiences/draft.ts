/** Keeps an unsaved text in memory, so that it is still there after a look at a member and the browser's Back. */
import { useState } from 'preact/hooks';
import { keep, keptAs } from '../../core/kept';
import { session } from '../../core/session';

/** By a number in the history's entry. The text itself stays out of the history, which browsers write to disk. */
const drafts = new Map<number, string | undefined>();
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

/** The last function forgets the text, so that Back leads to a fresh form. */
export function useDraft(start: string, outlastsReload = false): [string, (text: string) => void, () => void] {
  const [entry] = useState(entryNumber);
  const [text, setText] = useState(drafts.get(entry) ?? keptAs<string>(`draft.${entry}`) ?? start);
  const store = (next?: string): void => {
    drafts.set(entry, next);
    if (outlastsReload) keep(`draft.${entry}`, next);
  };
  const change = (next: string): void => {
    store(next);
    setText(next);
  };
  return [text, change, () => store()];
}
