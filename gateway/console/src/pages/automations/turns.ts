/** Resumes, ends and deletes an automation or a campaign, unless somebody has changed it meanwhile. */
import { call, get } from '../../core/api';
import { Conflict, type Lines, useSave } from '../../core/saving';
import { texts } from '../../core/texts';
import type { Names } from '../../editor/names';
import { readNames } from '../../editor/vocabulary';
import { type Definition, type Kind, pathOf, type Report } from './answers';
import { linesOf } from './lines';
import { stateName } from './parts';

const t = texts({
  state: ['State', '状态'],
  gone: ['Removed', '已移除'],
  resume: ['Resume it all the same', '仍然恢复'],
  end: ['End it all the same', '仍然结束'],
});

/** As the page shows it. */
export interface Shown {
  name: string;
  state: string;
  version?: number;
  campaign?: { version?: number };
  definition?: Definition;
}

type Turn = 'resume' | 'end' | 'delete';

export const versionOf = ({ version, campaign }: Shown): number => version ?? campaign?.version ?? 0;

/** A start or a pause is no reason to hold up an end. */
function changesOf(turn: Turn, shown: Shown, now: Shown, names: Names): Lines {
  const read = ({ name, state, definition }: Shown): Map<string, string> =>
    new Map(definition && linesOf(name, definition, names)).set(t.state, turn === 'end' ? '' : stateName(state));
  const [before, after] = [read(shown), read(now)];
  return [...new Set([...after.keys(), ...before.keys()])]
    .filter((label) => (before.get(label) ?? '') !== (after.get(label) ?? ''))
    .map((label) => [label, after.get(label) ?? t.gone]);
}

/** It keeps the version of its first render. A refused turn counts as made if the state is already its goal. */
export function useTurn(kind: Kind, turn: Turn, shown: Shown): (body?: object) => Promise<void> {
  const path = pathOf(shown.name, kind);
  let isMade = false;
  const read = async () => {
    const [now, names] = await Promise.all([get<Report>(path), readNames()]);
    isMade = turn === 'resume' ? now.state !== 'paused' : turn === 'end' && now.state === 'ended';
    return { version: versionOf(now), lines: changesOf(turn, shown, now, names) };
  };
  const save = useSave({ version: versionOf(shown), read });
  return async (body) => {
    const make = () => save(null, (version) => turn === 'delete'
      ? call('DELETE', `${path}?version=${version}`)
      : call('POST', `${path}/${turn}?version=${version}`, body));
    try {
      await make();
    } catch (error) {
      if (isMade) return;
      if (!(error instanceof Conflict)) throw error;
      const { theirs, accept } = error;
      if (theirs?.length) throw new Conflict(theirs, null, accept, turn === 'delete' ? undefined : t[turn]);
      accept();
      await make();
    }
  };
}
