/** The answer of GET /v1/schema: all that the account may name in an expression. */
import { get } from './api';
import { type Load, useLoad } from './load';

export type TraitType = 'enum' | 'string' | 'date' | 'number' | 'counter' | 'set';

export interface EventField {
  name: string;
  type: 'number' | 'enum' | 'text';
  /** Windows can add it up. */
  summed: boolean;
}

export interface SchemaEvent {
  name: string;
  fields: EventField[];
  /** The fields of its lines, which expressions know as NAME.line. */
  lines: EventField[];
  /** Windows can count it. */
  counted?: boolean;
  keep_days: number;
  /** 0: it has no history. */
  history_days: number;
  key?: string;
}

export interface Schema {
  version: number;
  timezone: string;
  /** Today in that zone, such as 2026-11-11. */
  today: string;
  currency?: string;
  /** The strongest first. */
  identities: { name: string; normalize: 'none' | 'lower' | 'phone' | 'email' }[];
  traits: { name: string; type: TraitType; ledger: boolean }[];
  events: SchemaEvent[];
  /** The lowest first. */
  levels: { name: string; from: number }[];
}

export const useSchema = (): Load<Schema> => useLoad((signal) => get<Schema>('/v1/schema', signal), []);
