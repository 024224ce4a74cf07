/** The answers of /v1/profiles and /v1/people, and names for their parts. */
import type { Account, Graph, Matches, Preview, Profile, Side } from 'openapi';

export type {
  Account, Graph, History, HistoryItem, Link, Matches, OtherPerson, Preview, Profile, Receipt, Separation, Side, Why,
} from 'openapi';

export type Value = NonNullable<Profile['traits'] | Profile['measures']>[string];
export type Values = Record<string, Value>;
export type Metric = NonNullable<Profile['metrics']>[string];
/** The parts that a profile and a side of a preview share. */
export type Parts = Omit<Side, 'one_id' | 'segments'>;
export type Entry = Account['entries'][number];
export type Match = Matches['matches'][number];
export type Identity = Graph['identities'][number];
export type Obstacle = Preview['obstacles'][number];
