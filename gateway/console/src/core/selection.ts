/** The members behind a figure, on their way to the page Audiences. The address has only a random key. */
import { keep, keptAs } from './kept';
import { go } from './route';

export interface Selection {
  /** Proposed for the audience. */
  name: string;
  expr: string;
}

export function openSelection(selection: Selection): void {
  const key = Math.random().toString(36).slice(2);
  keep(`cell.${key}`, selection);
  go('audiences', 'cell', key);
}

export const selectionOf = (key: string): Selection | undefined => keptAs(`cell.${key}`);
