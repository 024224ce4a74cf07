/** Running tasks with their progress, and the last ones that have ended. */
import type { JSX } from 'preact';
import * as format from '../../core/format';
import { textOf, texts } from '../../core/texts';
import { Badge, Progress } from '../../ui/data';
import { Card } from '../../ui/layout';
import type { Status, Task } from './answers';
import { nodeName } from './Processes';

const t = texts({
  tasks: ['Tasks', '任务'],
  none: [
    'None so far. Adding, removing or rebalancing nodes shows its progress here.',
    '暂无任务。添加、移除节点或均衡负载时，进度会显示在这里。',
  ],
  done: [(n: number, all: number) => `${n} of ${all} shards`, (n: number, all: number) => `${n} / ${all} 个分片`],
  began: [(time: string) => `began ${time}`, (time: string) => `开始于 ${time}`],
  ended: [(time: string) => `ended ${time}`, (time: string) => `结束于 ${time}`],
});

const kinds = texts({
  add: ['Add', '添加'],
  drain: ['Drain', '腾空'],
  remove: ['Remove', '移除'],
  replace: ['Replace', '替换'],
  rebalance: ['Rebalance', '均衡负载'],
});

const states = texts({
  running: ['Running', '进行中'],
  cancelling: ['Cancelling', '正在取消'],
  done: ['Done', '已完成'],
  cancelled: ['Cancelled', '已取消'],
});

const ENDED_SHOWN = 5;

function Item({ task }: { task: Task }): JSX.Element {
  const nodes = [task.node, task.other].flatMap((node) => (node ? [nodeName(node)] : []));
  const name = [textOf(kinds, task.kind), nodes.join(' → ')].filter(Boolean).join(' · ');
  const done = task.shards - task.left;
  const when = task.ended ? t.ended(format.time(task.ended)) : t.began(format.time(task.began));
  const tone = task.state === 'done' ? 'good' : task.ended ? 'plain' : 'accent';
  return (
    <li>
      <div class="row">
        <strong class="grow">{name}</strong>
        <Badge tone={tone}>{textOf(states, task.state)}</Badge>
      </div>
      {!task.ended && <Progress label={name} done={done} all={task.shards} />}
      <div class="muted small">
        {[`#${task.task}`, task.state !== 'cancelled' && t.done(done, task.shards), when].filter(Boolean).join(' · ')}
      </div>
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
