import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { titles } from '../../app/pages';
import { get } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { texts } from '../../core/texts';
import { Page } from '../../ui/layout';
import { Loaded } from '../../ui/states';
import type { Check, Status } from './answers';
import { Backup } from './Backup';
import './cluster.css';
import { Findings } from './Findings';
import { EVERY_MS, extended, type History } from './history';
import { Doors, Nodes } from './Processes';
import { Shards } from './Shards';
import { Tasks } from './Tasks';
import { Charts, Figures } from './Traffic';

const t = texts({
  hint: ['Health, traffic and machines, every two seconds', '运行状况、流量与机器，每两秒刷新'],
  asOf: [(time: string) => `As of ${time}`, (time: string) => `更新于 ${time}`],
});

function Parts({ history: { status, moments } }: { history: History }): JSX.Element {
  return (
    <>
      <Figures status={status} now={moments.at(-1)} />
      <Charts moments={moments} />
      <Nodes status={status} />
      <Shards status={status} rates={moments.at(-1)?.shards} />
      <div class="columns cluster-ends">
        <Doors status={status} />
        <div class="stack">
          <Backup status={status} />
          <Tasks status={status} />
        </div>
      </div>
    </>
  );
}

export default function Cluster(): JSX.Element {
  const history = useRef<History>(undefined);
  const read = async (signal: AbortSignal): Promise<History> => {
    const status = await get<Status>('/v1/status', signal);
    return (history.current = extended(history.current, status, Date.now()));
  };
  const status = useLoad(read, [], { every: EVERY_MS });
  const check = useLoad((signal) => get<Check>('/v1/check', signal), [], { every: EVERY_MS });
  const asOf = status.data && <span class="muted small">{t.asOf(format.clock(status.data.ms))}</span>;
  // A verdict that cannot be renewed is not shown. One failure is enough for both reads.
  const verdict = check.error ? { ...check, data: undefined } : check;
  return (
    <Page title={titles.cluster} hint={t.hint} actions={asOf}>
      {!(check.error && status.error) && <Loaded load={verdict}>{(data) => <Findings check={data} />}</Loaded>}
      <Loaded load={status}>{(data) => <Parts history={data} />}</Loaded>
    </Page>
  );
}
