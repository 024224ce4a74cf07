/** Calls of the public HTTP API. Identities and expressions go into bodies, never into paths. */
import type { Error as Failure } from 'openapi';
import type { Parts } from './parts';
import { restart, session } from './session';

export type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';

export class ApiError extends Error {
  /** `status` is 0 and `code` is `network` if no answer came. */
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
    readonly parts?: Parts,
  ) {
    super(message);
  }
}

export const partsOfError = (error: unknown): Parts | undefined =>
  error instanceof ApiError ? error.parts : undefined;

export async function errorOf(response: Response): Promise<ApiError> {
  const body = (await response.json().catch(() => null)) as Partial<Failure> | null;
  const { code = 'http', message = `HTTP ${response.status}`, message_parts } = body?.error ?? {};
  return new ApiError(response.status, code, message, message_parts);
}

/** A form is sent as it is, and any other body as JSON. Throws unless the status is 2xx. */
export async function send(method: Method, path: string, body?: object, signal?: AbortSignal): Promise<Response> {
  const account = session.value;
  let response: Response;
  try {
    // The path is relative, so that a proxy may serve the gateway beneath a prefix.
    response = await fetch(`..${path}`, {
      method,
      signal,
      headers: { 'Oneid-Console': '1', ...(account && { 'Oneid-Account': account.name }) },
      body: body === undefined || body instanceof FormData ? body : JSON.stringify(body),
    });
  } catch (error) {
    throw signal?.aborted ? error : new ApiError(0, 'network', '');
  }
  if (response.ok) return response;
  const error = await errorOf(response);
  if (error.status === 401 && session.value === account) session.set(null);
  if (error.code === 'other_account') restart();
  throw error;
}

export async function call<T>(method: Method, path: string, body?: object, signal?: AbortSignal): Promise<T> {
  return (await (await send(method, path, body, signal)).json()) as T;
}

export const get = <T>(path: string, signal?: AbortSignal): Promise<T> => call('GET', path, undefined, signal);
export const post = <T>(path: string, body: object, signal?: AbortSignal): Promise<T> =>
  call('POST', path, body, signal);

export async function unlessMissing<T>(read: Promise<T>): Promise<T | null> {
  try {
    return await read;
  } catch (error) {
    if (error instanceof ApiError && (error.status === 404 || error.status === 410)) return null;
    throw error;
  }
}

/** The lines of a streamed answer, as they arrive. Throws if the stream is cut. */
export async function* linesOf(response: Response): AsyncGenerator<string> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
    const lines = (rest + part.value).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
  if (rest) yield rest;
}

export function download(file: Blob, name: string): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(file);
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
