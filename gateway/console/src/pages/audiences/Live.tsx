/** The members who enter and exit a saved audience, as it happens. A watch costs the cluster, so a button begins it. */
import { Play, Square } from 'lucide-preact';
import type { Transition } from 'openapi';
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { linesOf, send } from '../../core/api';
import * as format from '../../core/format';
import { useLoad } from '../../core/load';
import { href } from '../../core/route';
import { textOf, texts } from '../../core/texts';
import { Button } from '../../ui/controls';
import { Badge } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Failure } from '../../ui/states';
import { pathOf } from './saving';

const t = texts({
  title: ['Enters and exits', '实时进出'],
  start: ['Watch', '开始查看'],
  stop: ['Stop', '停止'],
  idle: [
    'See members come and go as it happens. The cluster can watch 192 audiences and automations, ' +
      'and keeps watching for some days.',
    '实时查看会员进出。与自动化共用 192 个名额，停止查看几天后名额才会释放。',
  ],
  connecting: ['Connecting…', '连接中…'],
  live: ['Live', '实时'],
  stopped: ['Stopped', '已停止'],
  tally: [
    (ins: string, outs: string) => `${ins} entered, ${outs} left`,
    (ins: string, outs: string) => `进入 ${ins}，离开 ${outs}`,
  ],
  enter: ['Entered', '进入'],
  exit: ['Left', '离开'],
  ended: ['The stream has ended. Changes since then are not shown.', '连接已断开，此后的变化未显示。'],
});

const causes = texts({
  merge: ['merge', '合并'],
  unlink: ['unlink', '拆分'],
  free: ['freed identity', '解绑'],
  erase: ['erased', '删除'],
  undo: ['undone import', '撤销导入'],
  table: ['changed table', '资料表变更'],
});

interface Seen {
  hasBegun: boolean;
  enter: number;
  exit: number;
  /** The newest first. */
  latest: Transition[];
}

const NOTHING: Seen = { hasBegun: false, enter: 0, exit: 0, latest: [] };
const SHOWN = 30;
const REFRESH_MS = 2000;

const keyOf = ({ shard, log_index, one_id }: Transition): string => `${shard}/${log_index}/${one_id}`;

async function watch(name: string, signal: AbortSignal, onBatch: (seen: Seen) => void): Promise<never> {
  const seen = { ...NOTHING, hasBegun: true };
  for await (const line of linesOf(await send('GET', `${pathOf(name)}/watch`, undefined, signal))) {
    if (line === 'event: cursor') onBatch({ ...seen });
    const item = line.startsWith('data: ') ? (JSON.parse(line.slice(6)) as Transition) : undefined;
    if (!item?.one_id || seen.latest.some((old) => keyOf(old) === keyOf(item))) continue;
    seen[item.event]++;
    seen.latest = [item, ...seen.latest.slice(0, SHOWN - 1)];
  }
  throw new Error(t.ended);
}

export function Live({ name, onChange }: { name: string; onChange: () => void }): JSX.Element {
  const [isWanted, setIsWanted] = useState(false);
  const [seen, setSeen] = useState(NOTHING);
  const stream = useLoad(isWanted ? (signal) => watch(name, signal, setSeen) : null, [name]);
  const isOn = isWanted && !stream.error;
  const start = (): void => {
    setSeen(NOTHING);
    setIsWanted(true);
    stream.reload();
  };

  const timer = useRef(0);
  useEffect(() => {
    if (seen.latest.length === 0 || timer.current) return;
    onChange();
    timer.current = setTimeout(() => {
      timer.current = 0;
      onChange();
    }, REFRESH_MS);
  }, [seen.latest]);
  useEffect(() => () => clearTimeout(timer.current), []);

  const button = (
    <Button little icon={isOn ? Square : Play} onClick={isOn ? () => setIsWanted(false) : start}>
      {isOn ? t.stop : t.start}
    </Button>
  );
  return (
    <Card title={t.title} actions={button}>
      <div class="stack tight">
        {stream.error && <Failure error={stream.error} />}
        {seen.hasBegun ? (
          <div class="row">
            <Badge tone={isOn ? 'good' : 'plain'}>{isOn ? t.live : t.stopped}</Badge>
            <span role="status">{t.tally(format.number(seen.enter), format.number(seen.exit))}</span>
          </div>
        ) : (
          <p class="muted">{isOn ? t.connecting : t.idle}</p>
        )}
        {seen.latest.length > 0 && (
          <ul class="audiences-list scrolls">
            {seen.latest.map((item) => (
              <li key={keyOf(item)}>
                <Badge tone={item.event === 'enter' ? 'accent' : 'plain'}>{t[item.event]}</Badge>
                <a class="grow mono" href={href('person', item.one_id)}>
                  {item.one_id}
                </a>
                {item.cause && <span class="muted small">{textOf(causes, item.cause)}</span>}
                {item.time && <span class="muted small">{format.clock(Date.parse(item.time))}</span>}
              </li>
            ))}
          </ul>
        )}
      </div>
    </Card>
  );
}
