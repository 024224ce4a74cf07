/** Running tasks with their progress, and the last ones that have ended. */
import type { JSX } from 'preact';
import * as format from '../../core/format';
import { textOf, texts } from '../../core/texts';
import { Badge, Progress } from '../../ui/data';
import { Card } from '../../ui/layout';
import type { Status, Task, TaskProgress } from './answers';
import { nodeName } from './Processes';

const t = texts({
  tasks: ['Tasks', '任务'],
  none: [
    'None so far. Changes of nodes, replicas or shards show their progress here.',
    '暂无任务。增减节点、调整副本或拆分分片时，进度会显示在这里。',
  ],
  done: [(n: number, all: number) => `${n} of ${all} shards`, (n: number, all: number) => `${n} / ${all} 个分片`],
  shards: [(from: number, to: number) => `${from} → ${to} shards`, (from: number, to: number) => `分片 ${from} → ${to}`],
  replicas: [
    (from: number, to: number) => `${from} → ${to} replicas`,
    (from: number, to: number) => `副本 ${from} → ${to}`,
  ],
  copied: [(n: string, all: string) => `${n} of ${all}`, (n: string, all: string) => `${n} / ${all}`],
  left: [(time: string) => `about ${time} left`, (time: string) => `约剩 ${time}`],
  slowed: [(pace: string) => `slowed to ${pace} for requests`, (pace: string) => `为请求让路，降速至 ${pace}`],
  behind: ['cannot catch up; waits for the load to fall', '追不上写入，等待负载下降'],
  shard: [(n: number) => `Shard ${n}`, (n: number) => `分片 ${n}`],
  split: [
    (n: number, child: number) => `Splitting shard ${n} into ${n} and ${child}`,
    (n: number, child: number) => `将分片 ${n} 拆分为 ${n} 和 ${child}`,
  ],
  attempt: [(n: number) => `attempt ${n}`, (n: number) => `第 ${n} 次尝试`],
  began: [(time: string) => `began ${time}`, (time: string) => `开始于 ${time}`],
  ended: [(time: string) => `ended ${time}`, (time: string) => `结束于 ${time}`],
});

const kinds = texts({
  add: ['Add', '添加'],
  drain: ['Drain', '腾空'],
  remove: ['Remove', '移除'],
  replace: ['Replace', '替换'],
  rebalance: ['Rebalance', '均衡负载'],
  reshape: ['Rebalance', '均衡负载'],
});

const steps = texts({
  waiting: ['waiting', '等待中'],
  preparing: ['preparing a copy', '正在生成数据副本'],
  copying: ['copying', '正在复制'],
  installing: ['installing', '正在校验并加载'],
  catching_up: ['catching up', '正在追赶日志'],
  settling: ['handing over', '正在交接'],
  awaiting_listings: ['waiting for listings', '等待名单导出结束'],
  forking: ['forking', '正在切换'],
  pruning: ['pruning', '正在清理多余数据'],
});

const states = texts({
  running: ['Running', '进行中'],
  cancelling: ['Cancelling', '正在取消'],
  done: ['Done', '已完成'],
  cancelled: ['Cancelled', '已取消'],
});

const ENDED_SHOWN = 5;

const joined = (parts: unknown[]): string => parts.filter(Boolean).join(' · ');

function nameOf(task: Task): string {
  const { shards_before = 0, shards_after = 0, replicas_before = 0, replicas_after = 0 } = task;
  const nodes = [task.node, task.other].flatMap((node) => (node ? [nodeName(node)] : []));
  const changes = joined([
    shards_before !== shards_after && t.shards(shards_before, shards_after),
    replicas_before !== replicas_after && t.replicas(replicas_before, replicas_after),
  ]);
  return changes || joined([textOf(kinds, task.kind), nodes.join(' → ')]);
}

const figuresOf = (p: TaskProgress): string =>
  joined([
    format.percent(p.percent, 100),
    p.bytes_total > 0 && t.copied(format.bytes(p.bytes_done), format.bytes(p.bytes_total)),
    p.bytes_per_s > 0 && `${format.bytes(p.bytes_per_s)}/s`,
    p.pace_percent !== undefined && p.pace_percent < 100 && t.slowed(format.percent(p.pace_percent, 100)),
    p.left_ms !== null && t.left(format.duration(Math.max(p.left_ms, 1000))),
  ]);

const stepOf = ({ step, shard = 0, node, child, attempt = 1, is_behind }: TaskProgress): string =>
  joined([
    child ? t.split(shard, child) : t.shard(shard),
    attempt > 1 && t.attempt(attempt),
    is_behind ? t.behind : textOf(steps, step),
    node && nodeName(node),
  ]);

function Item({ task }: { task: Task }): JSX.Element {
  const name = nameOf(task);
  const done = Math.max(0, task.shards - task.left);
  const progress = task.state === 'running' ? task.progress : undefined;
  const hasCount = task.state !== 'cancelled' && task.kind !== 'reshape';
  const when = task.ended ? t.ended(format.time(task.ended)) : t.began(format.time(task.began));
  const tone = task.state === 'done' ? 'good' : task.ended ? 'plain' : 'accent';
  return (
    <li>
      <div class="row">
        <strong class="grow">{name}</strong>
        <Badge tone={tone}>{textOf(states, task.state)}</Badge>
      </div>
      {progress ? (
        <>
          <Progress label={name} done={progress.percent} all={100} />
          <div>{figuresOf(progress)}</div>
          {progress.shard !== undefined && <div class="small">{stepOf(progress)}</div>}
        </>
      ) : (
        !task.ended && <Progress label={name} done={done} all={task.shards} />
      )}
      <div class="muted small">{joined([`#${task.task}`, hasCount && t.done(done, task.shards), when])}</div>
    </li>
  );
}

export function Tasks({ status }: { status: Status }): JSX.Element {
  const tasks = [...status.tasks, ...status.ended_tasks.slice(0, ENDED_SHOWN)];
  return (
    <Card title={t.tasks}>
      {tasks.length === 0 ? (
        <p class="muted">{t.none}</p>
      ) : (
        <ul class="cluster-tasks">
          {tasks.map((task) => (
            <Item key={task.task} task={task} />
          ))}
        </ul>
      )}
    </Card>
  );
}
