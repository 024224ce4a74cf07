/** The answers of /v1/profiles and /v1/people, as gateway/openapi.json describes them. */

export type Value = string | number | boolean | string[] | null;
export type Values = Record<string, Value>;

export interface Metric {
  count: number;
  first: number;
  last: number;
  sums: Record<string, number>;
}

/** Parts that the account may not see are missing. */
export interface Parts {
  identities?: Record<string, string[]>;
  current?: Record<string, string>;
  traits?: Values;
  tags?: string[];
  counters?: Record<string, number>;
  channels?: Record<string, { first: number; last: number }>;
  metrics?: Record<string, Metric>;
  level?: string | null;
}

export interface Profile extends Parts {
  one_id: string;
  measures?: Values;
  segments?: string[];
  failed_fields?: { field: string; reason: string }[];
  failed_segments?: { segment: string; reason: string }[];
}

export interface HistoryItem {
  event: string;
  key?: string;
  ts: number;
  source: string;
  state: string;
  corrected: boolean;
  updated?: number;
  fields: Values;
  lines: Values[];
  counters: Record<string, number>;
  spend: Record<string, number>;
  refunds: { id: string; ts: number; amount: number }[];
  converted?: { from: string; rate: number };
}

export interface History {
  currency?: string;
  items: HistoryItem[];
  cursor: string;
}

export interface Entry {
  day: string;
  amount: number;
  expired: boolean;
  source?: string;
  message_id?: string;
}

export interface Account {
  balance: number;
  carried: number;
  lots: { last_day: string; amount: number }[];
  /** The oldest first. */
  entries: Entry[];
}

export interface Match {
  one_id: string;
  namespace: string | null;
  id?: string;
  ref?: string;
}

export interface Matches {
  matches: Match[];
  tried: string[];
  partial?: boolean;
}

export interface Identity {
  /** `namespace:value`, perhaps masked. Empty if it is hidden. */
  id: string;
  ref: string;
  has_data: boolean;
  masked?: boolean;
  hidden?: boolean;
}

export interface Link {
  from: string;
  to: string;
  from_ref: string;
  to_ref: string;
  message_id: string;
  source?: string;
  operator?: string;
  ts: number;
  hash?: boolean;
}

export interface Separation {
  action: 'unlink' | 'free';
  /** Of an unlink: the One-ID that it gave out. */
  number: string;
  operator: string;
  ts: number;
  left?: string;
  stayed?: string;
  ref: string;
}

export interface Graph {
  one_id: string;
  /** The one that first got the One-ID comes first. */
  identities: Identity[];
  edges: Link[];
  apart: Separation[];
}

export interface Why {
  same_person: boolean;
  path: Link[];
}

export interface Side extends Parts {
  one_id?: string;
  segments?: Record<string, 'enters' | 'leaves' | 'remains'>;
}

export interface Obstacle {
  reason: string;
  namespace?: string;
  limit?: number;
  forceable: boolean;
}

export interface Preview {
  token: string;
  obstacles: Obstacle[];
  stays?: Side;
  leaves?: Side;
  cut?: Link[];
  shared?: string[];
  shared_refs?: string[];
  leaving_refs?: string[];
  founder_leaves?: boolean;
  first?: Side;
  second?: Side;
  same_person?: boolean;
  lifts?: Separation[];
}

export interface Receipt {
  one_id: string;
  ts: number;
  operator: string;
  forever: boolean;
  identities: number;
  messages: number;
  files_clean: boolean;
  nodes: { node: number; files: string }[];
}
