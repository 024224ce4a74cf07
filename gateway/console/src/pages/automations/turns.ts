/** Pauses, resumes, ends and deletes an automation or a campaign. */
import { useRef } from 'preact/hooks';
import { ApiError, call, get, unlessMissing } from '../../core/api';
import { isLost } from '../../core/saving';
import { texts } from '../../core/texts';
import { type Kind, pathOf, type Report } from './answers';

const t = texts({
  changed: [
    'Somebody else has changed this meanwhile. Look at it again before you go on.',
    '其他人刚刚修改了此项。请重新查看后再操作。',
  ],
});

/** As the page shows it. */
export interface Shown {
  name: string;
  state: string;
  version?: number;
  campaign?: { state: string; version?: number };
}

type Turn = 'pause' | 'resume' | 'end' | 'delete';
type Options = { leave_out?: boolean; skip?: string[] };

const versionOf = ({ version, campaign }: Shown): number | undefined => version ?? campaign?.version;

/** The server may refuse the retry of a turn whose answer was lost. So the state then decides. */
export function useTurn(kind: Kind, onStale: () => void): (turn: Turn, shown: Shown, body?: Options) => Promise<void> {
  const lost = useRef<Turn | undefined>(undefined);
  return async (turn, shown, body) => {
    const [path, wasLost] = [pathOf(shown.name, kind), lost.current === turn];
    const version = turn === 'resume' || turn === 'delete' ? versionOf(shown) : undefined;
    const query = version === undefined ? '' : `?version=${version}`;
    try {
      await (turn === 'delete' ? call('DELETE', path + query) : call('POST', `${path}/${turn}${query}`, body));
    } catch (error) {
      if (isLost(error)) lost.current = turn;
      if (!(error instanceof ApiError && [404, 409].includes(error.status))) throw error;
      const now = await unlessMissing(get<Report>(path));
      const hasResumed = turn === 'resume' && wasLost && now?.state !== 'paused';
      if (!(now ? hasResumed : turn === 'delete' || turn === 'end')) {
        onStale();
        throw now?.state === shown.state && versionOf(now) === versionOf(shown) ? error : new Error(t.changed);
      }
    }
    lost.current = undefined;
  };
}
