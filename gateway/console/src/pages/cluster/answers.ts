/** The answers of GET /v1/status and GET /v1/check, as far as the page reads them. */

export interface Traffic {
  requests: number;
  errors: number;
  bounds_us: number[];
  buckets: number[];
}

export interface Router {
  endpoint: string;
  answers: boolean;
  waits?: string;
  release?: string | null;
  up_ms?: number;
  wall_ms?: number;
  /** An older router has none. */
  traffic?: Record<string, Traffic>;
}

export interface Gateway {
  gateway: number;
  endpoint: string;
  /** null: no router has heard of it lately. */
  release: string | null;
}

export interface ClusterNode {
  node: number;
  up: boolean;
  text?: string;
  endpoint?: string;
  state?: string;
  replicas?: number;
  up_ms?: number;
  disk_free?: number;
  disk_total?: number;
  disk_full?: boolean;
  disk_hang_ms?: number;
  stopping?: boolean;
  release?: string | null;
}

export interface Replica {
  node: number;
  role: string;
  lag: number;
  fetching?: boolean;
  damage?: string;
}

export interface Shard {
  shard: number;
  reachable: boolean;
  leader: number | null;
  holders?: number[];
  members?: number;
  bytes?: number;
  events?: number;
  replicas: Replica[];
}

export interface TaskProgress {
  percent: number;
  bytes_done: number;
  bytes_total: number;
  bytes_per_s: number;
  left_ms: number | null;
  step: string;
  shard?: number;
  node?: number;
  child?: number;
  attempt?: number;
}

export interface Task {
  task: number;
  kind: string;
  state: string;
  node?: number;
  other?: number;
  shards: number;
  left: number;
  began: number;
  ended?: number;
  shards_before?: number;
  shards_after?: number;
  replicas_before?: number;
  replicas_after?: number;
  progress?: TaskProgress;
}

export interface Status {
  routers: Router[];
  gateways: Gateway[];
  nodes: ClusterNode[];
  shards: Shard[];
  tasks: Task[];
  ended_tasks: Task[];
  backup: { restorable_ms: number; following: boolean } | null;
  restored_ts?: number;
}

export interface Remark {
  text: string;
  remedy: string;
}

export interface Check {
  ok: boolean;
  cluster: (Remark & { finding: string })[];
  warnings: (Remark & { warning: string })[];
}
