/** The tables of nodes, and of routers and gateways. */
import type { JSX } from 'preact';
import * as format from '../../core/format';
import { common, textOf, texts } from '../../core/texts';
import { Badge, type Column, Progress, Table } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Empty, type Tone } from '../../ui/states';
import type { ClusterNode, Gateway, Router, Status } from './answers';

const t = texts({
  nodes: ['Nodes', '节点'],
  nodesHint: [(up: number, all: number) => `${up} of ${all} up`, (up: number, all: number) => `${up} / ${all} 在线`],
  node: [(n: number) => `Node ${n}`, (n: number) => `节点 ${n}`],
  router: ['Router', '路由'],
  gateway: ['Gateway', '网关'],
  doors: ['Routers and gateways', '路由与网关'],
  state: ['State', '状态'],
  release: ['Release', '版本'],
  uptime: ['Uptime', '运行时长'],
  disk: ['Disk', '磁盘'],
  free: [(size: string) => `${size} free`, (size: string) => `剩余 ${size}`],
  replicas: ['Replicas', '副本'],
  leaders: ['Leaders', '主副本'],
  unknown: ['No router answers, so the nodes are unknown', '没有路由响应，无法获知节点状态'],
});

const states = texts({
  up: ['Up', '在线'],
  away: ['Away', '离线'],
  stopped: ['Stopped', '已停止'],
  stopping: ['Stopping', '正在关闭'],
  waits: ['Waiting', '等待中'],
  unheard: ['Not heard', '未上报'],
  diskFull: ['Disk full', '磁盘已满'],
  diskHangs: ['Disk hangs', '磁盘无响应'],
  drained: ['Drained', '已腾空'],
  leaving: ['Leaving', '正在移除'],
});

export const nodeName = (node: number): string => t.node(node);

function stateOf(n: ClusterNode): [Tone, string] {
  if (!n.up) return n.state === 'drained' && !n.replicas ? ['plain', 'stopped'] : ['bad', 'away'];
  if (n.disk_full) return ['bad', 'diskFull'];
  if (n.disk_hang_ms) return ['bad', 'diskHangs'];
  if (n.stopping) return ['warn', 'stopping'];
  return n.state && n.state !== 'in' ? ['accent', n.state] : ['good', 'up'];
}

const State = ({ state: [tone, word] }: { state: [Tone, string] }): JSX.Element => (
  <span class="cluster-state">
    <Badge tone={tone}>{textOf(states, word)}</Badge>
  </span>
);

const Name = ({ name, endpoint }: { name: string; endpoint?: string }): JSX.Element => (
  <div class="cluster-name">
    <strong>{name}</strong>
    <span class="muted small">{endpoint?.replace('tcp://', '')}</span>
  </div>
);

function Disk({ node: { disk_free: free = 0, disk_total: total } }: { node: ClusterNode }): JSX.Element {
  if (!total) return <>–</>;
  return (
    <div class="cluster-disk">
      <Progress label={t.disk} done={total - free} all={total} />
      <span class="muted small">{t.free(format.bytes(free))}</span>
    </div>
  );
}

const uptimeOf = (ms?: number): string => (ms === undefined ? '–' : format.duration(ms));

export function Nodes({ status: { nodes, shards } }: { status: Status }): JSX.Element {
  const columns: Column<ClusterNode>[] = [
    { title: common.name, cell: (n) => <Name name={nodeName(n.node)} endpoint={n.endpoint} /> },
    { title: t.state, cell: (n) => <State state={stateOf(n)} /> },
    { title: t.release, cell: (n) => n.release ?? '–', wideOnly: true },
    { title: t.uptime, cell: (n) => uptimeOf(n.up_ms), wideOnly: true },
    { title: t.disk, cell: (n) => <Disk node={n} /> },
    { title: t.replicas, cell: (n) => n.replicas ?? '–', number: true, wideOnly: true },
    { title: t.leaders, cell: (n) => shards.filter((s) => s.leader === n.node).length, number: true },
  ];
  const hint = nodes.length > 0 && t.nodesHint(nodes.filter((n) => n.up).length, nodes.length);
  return (
    <Card title={t.nodes} hint={hint} flush>
      {nodes.length ? <Table label={t.nodes} columns={columns} rows={nodes} /> : <Empty title={t.unknown} />}
    </Card>
  );
}

interface Door {
  name: string;
  endpoint: string;
  state: [Tone, string];
  release?: string | null;
  up_ms?: number;
}

const doorOfRouter = (r: Router): Door => ({
  ...r,
  name: t.router,
  state: !r.answers ? ['bad', 'away'] : r.waits ? ['warn', 'waits'] : ['good', 'up'],
});

const doorOfGateway = (g: Gateway): Door => ({
  ...g,
  name: t.gateway,
  state: g.release ? ['good', 'up'] : ['warn', 'unheard'],
});

export function Doors({ status: { routers, gateways } }: { status: Status }): JSX.Element {
  const columns: Column<Door>[] = [
    { title: common.name, cell: (d) => <Name name={d.name} endpoint={d.endpoint} /> },
    { title: t.state, cell: (d) => <State state={d.state} /> },
    { title: t.release, cell: (d) => d.release ?? '–' },
    { title: t.uptime, cell: (d) => uptimeOf(d.up_ms), wideOnly: true },
  ];
  return (
    <Card title={t.doors} flush>
      <Table label={t.doors} columns={columns} rows={[...routers.map(doorOfRouter), ...gateways.map(doorOfGateway)]} />
    </Card>
  );
}
