/** The schema and the definitions that an expression can name. */
import { get } from './api';
import type { Schema } from './schema';

export interface ComputedTrait {
  name: string;
  measure: string;
  /** Absent: it does not fit the schema any more. */
  type?: string;
}

export interface Catalogue {
  schema: Schema;
  traits: ComputedTrait[];
  /** Of the traits' and segments' definitions. */
  version: number;
  segments: string[];
}

export const readTraits = (signal?: AbortSignal): Promise<{ traits: ComputedTrait[]; catalogue: number }> =>
  get('/v1/traits', signal);

export async function readCatalogue(signal?: AbortSignal): Promise<Catalogue> {
  const [schema, { traits, catalogue }, { segments }] = await Promise.all([
    get<Schema>('/v1/schema', signal),
    readTraits(signal),
    get<{ segments: { name: string }[] }>('/v1/segments', signal),
  ]);
  return { schema, traits, version: catalogue, segments: segments.map(({ name }) => name) };
}
