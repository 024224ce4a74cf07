/** The answers of GET /v1/status and GET /v1/check, and names for their parts. */
import type { ClusterFinding, ClusterShard, ClusterStatus } from 'openapi';

export type {
  ClusterCheck as Check, ClusterNode, ClusterRouter as Router, ClusterShard as Shard, ClusterStatus as Status,
  ClusterTask as Task, ClusterTraffic as Traffic, TaskProgress,
} from 'openapi';

export type Gateway = ClusterStatus['gateways'][number];
export type Replica = ClusterShard['replicas'][number];
export type Remark = Pick<ClusterFinding, 'text' | 'text_parts' | 'remedy' | 'remedy_parts'>;
