/** Rates and percentiles from the running counters of two statuses (docs/reference/http-cluster.md). */
import type { Router, Status, Traffic } from './answers';

export const KINDS = ['events', 'reads', 'queries'] as const;
export type Kind = (typeof KINDS)[number];

export interface Flow {
  perSecond: number;
  errorsPerSecond: number;
  /** In milliseconds; null: there was no request. */
  p50: number | null;
  p99: number | null;
}

export interface Rates {
  /** null: no router has counted the time between the two. */
  flows: Record<Kind, Flow> | null;
  /** Events a second, by shard. */
  shards: Map<number, number>;
}

/** The time that one router has counted. Without `before`, it has restarted and counted from zero. */
interface Span {
  ms: number;
  now: Record<string, Traffic>;
  before?: Record<string, Traffic>;
}

const START_JITTER_MS = 500;

const startOf = (r: Router): number => (r.wall_ms ?? 0) - (r.up_ms ?? 0);

function spanOf(before: Router | undefined, now: Router): Span[] {
  if (!before?.traffic || !now.traffic) return [];
  const up = now.up_ms ?? 0;
  if (Math.abs(startOf(now) - startOf(before)) > START_JITTER_MS) return [{ ms: up, now: now.traffic }];
  return [{ ms: up - (before.up_ms ?? 0), now: now.traffic, before: before.traffic }];
}

/** `counts` maps each bucket's upper bound to its requests. Times are taken as even within a bucket. */
function percentile(counts: Map<number, number>, share: number): number | null {
  const buckets = [...counts].sort(([a], [b]) => a - b);
  let rank = share * buckets.reduce((sum, [, n]) => sum + n, 0);
  let low = 0;
  for (const [high, n] of buckets) {
    if (n > 0 && rank <= n) return (high === Infinity ? low : low + ((high - low) * rank) / n) / 1000;
    rank -= n;
    low = high;
  }
  return null;
}

function flowOf(spans: Span[], kind: Kind): Flow {
  const counts = new Map<number, number>();
  let perSecond = 0;
  let errorsPerSecond = 0;
  for (const span of spans) {
    const now = span.now[kind];
    const before = span.before?.[kind];
    if (!now) continue;
    perSecond += (1000 * (now.requests - (before?.requests ?? 0))) / span.ms;
    errorsPerSecond += (1000 * (now.errors - (before?.errors ?? 0))) / span.ms;
    now.buckets.forEach((n, i) => {
      const bound = now.bounds_us[i] ?? Infinity;
      counts.set(bound, (counts.get(bound) ?? 0) + n - (before?.buckets[i] ?? 0));
    });
  }
  return { perSecond, errorsPerSecond, p50: percentile(counts, 0.5), p99: percentile(counts, 0.99) };
}

/** null: `now` is no later than `before`, as when a gateway has answered twice from one look. */
export function ratesOf(before: Status, now: Status): Rates | null {
  const spans = now.routers.flatMap((r) =>
    spanOf(
      before.routers.find((b) => b.endpoint === r.endpoint),
      r,
    ),
  );
  if (spans.some((span) => span.ms <= 0)) return null;
  const shards = new Map<number, number>();
  const ms = spans.find((span) => span.before)?.ms;
  for (const { shard, events } of now.shards) {
    const earlier = before.shards[shard]?.events;
    if (ms && events !== undefined && earlier !== undefined) {
      shards.set(shard, (1000 * Math.max(0, events - earlier)) / ms);
    }
  }
  if (spans.length === 0) return { flows: null, shards };
  const [events, reads, queries] = [flowOf(spans, 'events'), flowOf(spans, 'reads'), flowOf(spans, 'queries')];
  return { flows: { events, reads, queries }, shards };
}
