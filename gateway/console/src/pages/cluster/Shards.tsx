/** Shards by nodes, a page at a time. The buttons of the pages show the condition of every shard. */
import { TriangleAlert, X } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../core/format';
import { common, texts } from '../../core/texts';
import { Badge } from '../../ui/data';
import { Card } from '../../ui/layout';
import { Empty } from '../../ui/states';
import type { Shard, Status } from './answers';
import { type Condition, conditionOf, type Part, type Place, placesOf } from './places';
import { nodeName } from './Processes';
import { rate } from './Traffic';

const t = texts({
  shards: ['Shards', '分片'],
  hint: [
    (n: number, all: number) => `${n} of ${all} serving`,
    (n: number, all: number) => `${n} / ${all} 正常提供服务`,
  ],
  shard: ['Shard', '分片'],
  nodes: ['Replicas by node', '各节点上的副本'],
  state: ['State', '状态'],
  lag: ['Lag', '落后'],
  lagHint: ['Log entries that the slowest replica lacks', '最慢的副本落后的日志条数'],
  lacks: [(n: string) => `, ${n} entries behind`, (n: string) => `，落后 ${n} 条`],
  size: ['Size', '大小'],
  rate: ['Events/s', '事件/秒'],
  page: [
    (range: string, n: number) => `Shards ${range}${n ? `, ${n} with trouble` : ''}`,
    (range: string, n: number) => `分片 ${range}${n ? `，${n} 个异常` : ''}`,
  ],
  unknown: ['No router knows the shards at present', '当前没有路由能提供分片信息'],
  serving: ['Serving', '正常'],
  degraded: ['Degraded', '降级'],
  down: ['Down', '不可用'],
  leader: ['Leader', '主副本'],
  follower: ['Follower', '从副本'],
  joining: ['Joining', '同步中'],
  behind: ['Behind', '严重落后'],
  damaged: ['Damaged', '已损坏'],
  away: ['Away', '离线'],
});

const PAGE = 16;
const PARTS: Part[] = ['leader', 'follower', 'joining', 'behind', 'damaged', 'away'];
const TONES = { serving: 'good', degraded: 'warn', down: 'bad' } as const;

interface Row {
  shard: Shard;
  places: Map<number, Place>;
  condition: Condition;
}

function Mark({ part, label }: { part: Part; label?: string }): JSX.Element {
  return (
    <span class={`cluster-mark ${part}`} role={label ? 'img' : undefined} aria-label={label} title={label}>
      {part === 'away' && <X size={14} strokeWidth={3} />}
      {part === 'damaged' && <TriangleAlert size={14} strokeWidth={2.5} />}
    </span>
  );
}

interface PagesProps {
  pages: Row[][];
  chosen: number;
  onChoose: (page: number) => void;
}

function Pages({ pages, chosen, onChoose }: PagesProps): JSX.Element {
  return (
    <div class="cluster-pages">
      {pages.map((rows, i) => {
        const range = `${rows[0]?.shard.shard}–${rows.at(-1)?.shard.shard}`;
        const label = t.page(range, rows.filter((row) => row.condition !== 'serving').length);
        return (
          <button key={i} type="button" aria-label={label} aria-pressed={i === chosen} onClick={() => onChoose(i)}>
            <span>
              {rows.map((row) => (
                <i key={row.shard.shard} class={TONES[row.condition]} />
              ))}
            </span>
            {range}
          </button>
        );
      })}
    </div>
  );
}

function Line({ row, nodes, perSecond }: { row: Row; nodes: number[]; perSecond?: number }): JSX.Element {
  const { shard, places, condition } = row;
  const lags = shard.replicas.map((r) => r.lag);
  const labelOf = (node: number, { part, lag }: Place): string =>
    `${nodeName(node)}: ${t[part]}${lag ? t.lacks(format.number(lag)) : ''}`;
  return (
    <tr>
      <th scope="row">{shard.shard}</th>
      <td>
        <Badge tone={TONES[condition]}>{t[condition]}</Badge>
      </td>
      {nodes.map((node) => {
        const place = places.get(node);
        return (
          <td key={node} class="cluster-cell">
            {place && <Mark part={place.part} label={labelOf(node, place)} />}
          </td>
        );
      })}
      <td class="number">{lags.length ? format.number(Math.max(...lags)) : '–'}</td>
      <td class="number">{shard.members === undefined ? '–' : format.number(shard.members)}</td>
      <td class="number wide-only">{shard.bytes === undefined ? '–' : format.bytes(shard.bytes)}</td>
      <td class="number wide-only">{perSecond === undefined ? '–' : rate(perSecond)}</td>
    </tr>
  );
}

function Matrix({ rows, status, rates }: { rows: Row[]; status: Status; rates?: Map<number, number> }): JSX.Element {
  const nodes = status.nodes.map((n) => n.node);
  return (
    <div class="table-frame cluster-frame" role="region" aria-label={t.nodes} tabIndex={0}>
      <table class={`table cluster-matrix ${nodes.length > 8 ? 'dense' : ''}`} aria-label={t.shards}>
        <thead>
          <tr>
            <th scope="col">{t.shard}</th>
            <th scope="col">{t.state}</th>
            {nodes.map((node) => (
              <th key={node} scope="col" class="cluster-cell" aria-label={nodeName(node)} title={nodeName(node)}>
                <span class="cluster-long">{nodeName(node)}</span>
                <span class="cluster-short">{node}</span>
              </th>
            ))}
            <th scope="col" class="number" title={t.lagHint}>
              {t.lag}
            </th>
            <th scope="col" class="number">
              {common.members}
            </th>
            <th scope="col" class="number wide-only">
              {t.size}
            </th>
            <th scope="col" class="number wide-only">
              {t.rate}
            </th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <Line key={row.shard.shard} row={row} nodes={nodes} perSecond={rates?.get(row.shard.shard)} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

export function Shards({ status, rates }: { status: Status; rates?: Map<number, number> }): JSX.Element {
  const [chosen, setChosen] = useState(0);
  const up = new Set(status.nodes.filter((n) => n.up).map((n) => n.node));
  const rows = status.shards.map((shard): Row => {
    const places = placesOf(shard, up);
    return { shard, places, condition: conditionOf(shard, places) };
  });
  const pages = Array.from({ length: Math.ceil(rows.length / PAGE) }, (_, i) => rows.slice(i * PAGE, (i + 1) * PAGE));
  if (rows.length === 0) {
    return (
      <Card title={t.shards}>
        <Empty title={t.unknown} />
      </Card>
    );
  }
  const legend = PARTS.map((part) => (
    <span key={part} class="muted small cluster-legend">
      <Mark part={part} />
      {t[part]}
    </span>
  ));
  const hint = t.hint(status.shards.filter((s) => s.reachable).length, rows.length);
  return (
    <Card title={t.shards} hint={hint} actions={legend} flush>
      {pages.length > 1 && <Pages pages={pages} chosen={chosen} onChoose={setChosen} />}
      <Matrix rows={pages[chosen] ?? []} status={status} rates={rates} />
    </Card>
  );
}
