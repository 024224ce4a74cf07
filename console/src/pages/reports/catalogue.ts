/** The schema and the definitions that the page's questions can name. */
import { get } from '../../core/api';
import type { Schema, SchemaEvent } from '../../core/schema';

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

export async function readCatalogue(signal: AbortSignal): Promise<Catalogue> {
  const [schema, { traits, catalogue }, { segments }] = await Promise.all([
    get<Schema>('/v1/schema', signal),
    get<{ traits: ComputedTrait[]; catalogue: number }>('/v1/traits', signal),
    get<{ segments: { name: string }[] }>('/v1/segments', signal),
  ]);
  return { schema, traits, version: catalogue, segments: segments.map(({ name }) => name) };
}

export const summedFields = (event: SchemaEvent): string[] =>
  event.fields.filter((field) => field.summed).map((field) => field.name);

export function moneyOf(event: SchemaEvent): string | undefined {
  const fields = summedFields(event);
  return fields.find((name) => /amount|total|paid|revenue/.test(name)) ?? fields[0];
}

/** The schema does not say which event is a purchase, so its name and its fields must tell. */
export function purchaseOf({ events }: Schema): SchemaEvent | undefined {
  const counted = events.filter((event) => event.counted && event !== refundOf(events));
  return counted.find(({ name }) => name === 'order' || name === 'purchase') ?? counted.find(moneyOf) ?? counted[0];
}

export const refundOf = (events: SchemaEvent[]): SchemaEvent | undefined =>
  events.find((event) => /refund|^returns?$/.test(event.name) && moneyOf(event));
