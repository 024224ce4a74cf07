/** The part that each node plays in a shard. */
import type { Shard } from './answers';

export type Part = 'leader' | 'follower' | 'joining' | 'behind' | 'damaged' | 'away';

export interface Place {
  part: Part;
  /** In log entries; unknown without a leader. */
  lag?: number;
}

/** As for the finding replica_lags. */
const LAG_ALLOWED = 1000;

/** By node. Without a leader, only the cluster map names the shard's nodes. */
export function placesOf(shard: Shard, up: Set<number>): Map<number, Place> {
  const places = new Map<number, Place>();
  for (const node of shard.holders ?? []) {
    places.set(node, { part: !up.has(node) ? 'away' : shard.leader === null ? 'follower' : 'joining' });
  }
  for (const { node, role, lag, fetching, damage } of shard.replicas) {
    let part: Part = 'follower';
    if (!up.has(node)) part = 'away';
    else if (damage) part = 'damaged';
    else if (node === shard.leader) part = 'leader';
    else if (role !== 'voter' || fetching) part = 'joining';
    else if (lag > LAG_ALLOWED) part = 'behind';
    places.set(node, { part, lag });
  }
  return places;
}

export type Condition = 'serving' | 'degraded' | 'down';

export function conditionOf(shard: Shard, places: Map<number, Place>): Condition {
  if (!shard.reachable) return 'down';
  return [...places.values()].some(({ part }) => ['away', 'damaged', 'behind'].includes(part)) ? 'degraded' : 'serving';
}
