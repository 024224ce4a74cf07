/** The headline figures, and the charts of rates and latency. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import * as format from '../../core/format';
import { common, texts } from '../../core/texts';
import { Chart } from '../../ui/chart';
import { Tabs } from '../../ui/controls';
import { Card, Stat } from '../../ui/layout';
import type { Status } from './answers';
import { EVERY_MS, type Moment, MOMENTS } from './history';
import { type Flow, type Kind, KINDS } from './rates';

const t = texts({
  events: ['Events', '事件写入'],
  reads: ['Reads', '档案读取'],
  queries: ['Queries', '人群查询'],
  errors: ['Failed', '失败'],
  perSecond: ['/s', '次/秒'],
  stored: [(size: string) => `${size} in each copy`, (size: string) => `每份副本 ${size}`],
  lacking: ['Without the shards that are away', '不含无响应的分片'],
  measuring: ['Measuring…', '统计中…'],
  idle: ['No requests', '暂无请求'],
  unknown: ['Not reported', '暂无数据'],
  rates: ['Requests', '请求量'],
  ratesHint: ['Per second, at all routers', '所有路由合计，次/秒'],
  latency: ['Latency', '延迟'],
  latencyHint: ['Milliseconds within the cluster', '集群内耗时，毫秒'],
  kind: ['Kind of request', '请求类型'],
  p50: ['Median (p50)', '中位数（p50）'],
  p99: ['Slowest 1% (p99)', '最慢的 1%（p99）'],
});

export const rate = (n: number): string => format.number(n, n < 10 ? 1 : 0);

function hintOf(now: Moment | undefined, flow: Flow | undefined): string {
  if (!flow) return now ? t.unknown : t.measuring;
  return flow.p50 === null || flow.p99 === null ? t.idle : `p50 ${rate(flow.p50)} ms · p99 ${rate(flow.p99)} ms`;
}

export function Figures({ status: { shards }, now }: { status: Status; now?: Moment }): JSX.Element {
  const known = shards.filter((s) => s.members !== undefined);
  const sum = (key: 'members' | 'bytes'): number => known.reduce((n, s) => n + (s[key] ?? 0), 0);
  const size = known.length < shards.length ? t.lacking : t.stored(format.bytes(sum('bytes')));
  return (
    <div class="stats">
      <Stat label={common.members} hint={known.length ? size : t.unknown}>
        {known.length ? format.number(sum('members')) : '–'}
      </Stat>
      {KINDS.map((kind) => (
        <Stat key={kind} label={t[kind]} hint={hintOf(now, now?.flows?.[kind])}>
          {now?.flows ? rate(now.flows[kind].perSecond) : '–'}
          {now?.flows && <span class="muted cluster-unit">{t.perSecond}</span>}
        </Stat>
      ))}
    </div>
  );
}

export function Charts({ moments }: { moments: Moment[] }): JSX.Element {
  const [kind, setKind] = useState<Kind>('events');
  // The newest moment is at the right edge from the start.
  const first = moments[0]?.ms ?? Date.now();
  const blanks = Array.from({ length: MOMENTS - moments.length }, (_, i) => first - (i + 1) * EVERY_MS).reverse();
  const steps = [...blanks, ...moments.map((m) => m.ms)].map(format.clock);
  const valuesOf = (pick: (flows: Record<Kind, Flow>) => number | null): (number | null)[] => [
    ...blanks.map(() => null),
    ...moments.map((m) => m.flows && pick(m.flows)),
  ];
  const rates = [
    ...KINDS.map((k) => ({ name: t[k], values: valuesOf((flows) => flows[k].perSecond) })),
    { name: t.errors, values: valuesOf((flows) => KINDS.reduce((n, k) => n + flows[k].errorsPerSecond, 0)) },
  ];
  const latencies = (['p50', 'p99'] as const).map((p) => ({ name: t[p], values: valuesOf((flows) => flows[kind][p]) }));
  const tabs = <Tabs label={t.kind} tabs={KINDS.map((k) => [k, t[k]])} value={kind} onChange={setKind} />;
  return (
    <div class="columns">
      <Card title={t.rates} hint={t.ratesHint}>
        <Chart label={t.rates} kind="lines" steps={steps} series={rates} height={170} />
      </Card>
      <Card title={t.latency} hint={t.latencyHint} actions={tabs}>
        <Chart label={t.latency} kind="lines" steps={steps} series={latencies} height={170} />
      </Card>
    </div>
  );
}
