/** A few members of a segment. A top list opens no listing, which could push out that of another client's export. */
import { post } from './api';

const SAMPLES = 6;

export interface Sample {
  oneIds: string[];
  partial: boolean;
}

export async function readSample(expr: string, signal: AbortSignal): Promise<Sample> {
  const body = { expr, sort: 'bucket("sample")', limit: SAMPLES };
  const { rows, partial } = await post<{ rows: [string][]; partial: boolean }>('/v1/segments/top', body, signal);
  return { oneIds: rows.map(([oneId]) => oneId), partial };
}
