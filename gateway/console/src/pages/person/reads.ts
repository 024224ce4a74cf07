/** The reads that several parts of the page share. */
import type { Statement } from 'openapi';
import { post, unlessMissing } from '../../core/api';
import type { Graph, Profile, Receipt } from './answers';

export const PAGE_FIELDS = ['traits', 'tags', 'counters', 'channels', 'metrics', 'level', 'current', 'segments()'];

export const isOneId = (text: string): boolean => /^[0-9a-f]{16}$/i.test(text);

/** null: there is no such person. */
export const readProfile = (key: string, fields: string[], signal?: AbortSignal): Promise<Profile | null> =>
  unlessMissing(post<Profile>('/v1/profiles', { key, fields }, signal));

/** null: no such person was erased. */
export const readReceipt = (key: string, signal?: AbortSignal): Promise<Receipt | null> =>
  unlessMissing(post<Receipt>('/v1/people/receipt', { key }, signal));

export const readStatement = (key: string, signal?: AbortSignal): Promise<Statement> =>
  post<Statement>('/v1/people/statement', { key }, signal);

/** The One-ID of the person who has the identity now, if anybody has. /v1/profiles takes no ref. */
export const readHolder = async (ref: string): Promise<string | undefined> =>
  (await unlessMissing(readStatement(ref)))?.one_id;

export const readGraph = (oneId: string, signal: AbortSignal): Promise<Graph> =>
  post<Graph>('/v1/people/graph', { key: oneId }, signal);
