/** Questions and drafts outlast a reload in this tab's storage, until the session ends. Answers are never kept. */
import { useState } from 'preact/hooks';
import { session } from './session';

const KEY = 'oneid.questions';

interface Kept {
  account?: string;
  values: Record<string, unknown>;
}

function restored(): Kept {
  try {
    return { values: {}, ...(JSON.parse(sessionStorage.getItem(KEY) ?? '{}') as Partial<Kept>) };
  } catch {
    return { values: {} };
  }
}

let kept = restored();

function store(next: Kept): void {
  kept = next;
  try {
    if (next.account === undefined) sessionStorage.removeItem(KEY);
    else sessionStorage.setItem(KEY, JSON.stringify(next));
  } catch {
    // The questions last until the page closes.
  }
}

export const forgetKept = (): void => store({ values: {} });
session.subscribe(() => session.value?.name !== kept.account && forgetKept());

export const keep = (name: string, value: unknown): void =>
  store({ account: session.value?.name, values: { ...kept.values, [name]: value } });

export const keptAs = <T>(name: string): T | undefined => kept.values[name] as T | undefined;

export function useKept<T>(name: string, usual: T): [T, (value: T) => void] {
  const [value, setValue] = useState(keptAs<T>(name) ?? usual);
  const change = (next: T): void => {
    keep(name, next);
    setValue(next);
  };
  return [value, change];
}
