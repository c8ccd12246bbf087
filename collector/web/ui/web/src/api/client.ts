// Talks only to the collector. The types are generated from the collector's own description of its API (`npm run api`), so removing a field
// there breaks the build here.
import { parseJson, readJson } from './json';
import { noteMissing } from './missing';
import { withPrefix } from './prefix';
import { worded, type Wording } from './wording';
import { computed, signal } from '@preact/signals';
import type { components, paths } from './schema';

export type Schemas = components['schemas'];
export type Record_ = OfLogs<Schemas['Record']>;

/** The tenant that this tab shows, from the parameter `tenant` of its address. When it is empty the server chooses. */
export const tenant = signal(new URLSearchParams(globalThis.location?.search).get('tenant') ?? '');
/** The parameter `env` of the address, which the router keeps up to date. It is empty until an environment is chosen. */
export const environmentParam = signal(new URLSearchParams(globalThis.location?.search).get('env') ?? '');
export const ALL_ENVIRONMENTS = '*';
/** The environment that requests are limited to; empty for all. */
export const environment = computed(() => (environmentParam.value === ALL_ENVIRONMENTS ? '' : environmentParam.value));
const ENVIRONMENT_HEADER = 'x-outrigger-environment';
/** The headers of a request that is about all environments, whichever is selected. */
export const UNLIMITED = { [ENVIRONMENT_HEADER]: '' };
/**
 * While it is set, queries accept a result that the server has computed for another tab, if that is younger than this
 * time in milliseconds since 1970.
 */
export const sharedSince = signal<number | null>(null);
/** Makes further queries refuse the results that have been shared so far, which may be partial or old. */
export function refuseSharedResults(): void {
  if (sharedSince.peek() !== null) sharedSince.value = Date.now();
}
/** Set once the server refuses a request for want of a session; the frame then shows the sign-in. */
export const wantsSignIn = signal(false);

interface ErrorDetails {
  code?: string;
  wording?: Wording;
  parameter?: string;
  start?: number;
  end?: number;
  suggestion?: string;
}

/** An error response, with the position of the error in the query. */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    message: string,
    readonly details: ErrorDetails = {},
  ) {
    super(message);
  }

  /** The message in the user's language, if the server has it in that. */
  get text(): string {
    return this.details.wording ? worded(this.details.wording) : this.message;
  }

  /** The server, or a proxy in front of it, did not respond. */
  get isSilence(): boolean {
    return (this.status === 0 && this.message === '') || this.status === 502 || this.status === 504;
  }
}

type GetPath = {
  [P in keyof paths]: paths[P] extends { get: { responses: { 200: unknown } } } ? P : never;
}[keyof paths];
type ResponseOf<P extends GetPath> = paths[P] extends {
  get: { responses: { 200: { content: { 'application/json': infer Body } } } };
}
  ? Body
  : never;
/** The routes for logs and spans share their response types, but a log query never returns spans. */
type OfLogs<T> = T extends Schemas['Span']
  ? never
  : T extends (infer One)[]
    ? OfLogs<One>[]
    : T extends object
      ? { [K in keyof T]: OfLogs<T[K]> }
      : T;
type Given<P extends GetPath> = P extends `/api/v1/logs/${string}` ? OfLogs<ResponseOf<P>> : ResponseOf<P>;
export type Params = Record<string, string | number | boolean | null | undefined>;

/** What a search of logs gives. */
export type Found = Given<'/api/v1/logs/search'>;

/** Sends a GET request to a route of the OpenAPI document. */
export function get<P extends GetPath>(path: P, params: Params, signal?: AbortSignal, headers = {}): Promise<Given<P>> {
  return getJson(path, params, signal, headers) as Promise<Given<P>>;
}

export function address(path: string, params: Params = {}): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    if (value !== null && value !== undefined && value !== '') search.set(name, String(value));
  }
  const text = search.toString();
  return text ? `${path}?${text}` : path;
}

/** Sends a request and reads JSON. Throws an {@link ApiError} for a refusal or when there is no response. */
export async function getJson(path: string, params: Params = {}, signal?: AbortSignal, headers = {}): Promise<unknown> {
  const response = await open(address(path, params), { headers, signal: signal ?? null });
  const result = await readJson(response);
  noteMissing(result);
  return result;
}

/** Sends JSON. Throws like {@link getJson}. */
export function post(path: string, body: object, signal?: AbortSignal, more = {}): Promise<Response> {
  const headers = { 'content-type': 'application/json', ...more };
  return open(path, { method: 'POST', headers, body: JSON.stringify(body), signal: signal ?? null });
}

let hold: Promise<void> | undefined;

/** Delays requests until the default environment is known. Nothing waits once an environment is chosen. */
export function holdRequests(until: Promise<void>): void {
  const own = until.finally(() => {
    if (hold === own) hold = undefined;
  });
  hold = own;
}

/** `fetch` with the session's cookie, for the tenant and the environment of this tab. */
export async function fetchForTenant(path: string, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  if (!headers.has(ENVIRONMENT_HEADER)) {
    while (hold && !environmentParam.peek()) await hold;
    if (environment.peek()) headers.set(ENVIRONMENT_HEADER, encodeURIComponent(environment.peek()));
  }
  const since = sharedSince.peek();
  if (since !== null) headers.set('x-outrigger-max-age', String(Math.floor((Date.now() - since) / 1000)));
  if (tenant.value) headers.set('x-scope-orgid', encodeURIComponent(tenant.value));
  return fetch(withPrefix(path), { ...init, headers, credentials: 'same-origin' });
}

/** Sends a request; gives the response when it is a good one. */
export async function open(url: string, init: RequestInit = {}): Promise<Response> {
  let response: Response;
  try {
    response = await fetchForTenant(url, init);
  } catch (error) {
    if (error instanceof DOMException && error.name === 'AbortError') throw error;
    throw new ApiError(0, '');
  }
  if (response.ok) return response;
  if (response.status === 401) wantsSignIn.value = true;
  throw await refusal(response);
}

async function refusal(response: Response): Promise<ApiError> {
  const text = await response.text().catch(() => '');
  try {
    const { error } = parseJson(text) as Schemas['Error'] | { error: string };
    if (typeof error === 'string') return ofPrometheus(response.status, error);
    const { code, message, wording, parameter, span, suggestion } = error;
    return new ApiError(response.status, message, {
      code,
      ...(wording ? { wording } : {}),
      ...(parameter ? { parameter } : {}),
      ...(span ? { start: span.start ?? 0, end: span.end ?? 0 } : {}),
      ...(suggestion ? { suggestion } : {}),
    });
  } catch {
    return new ApiError(response.status, text.slice(0, 300) || `${response.status} ${response.statusText}`);
  }
}

/** An error as the API of Prometheus has it: `invalid parameter "query": 1:5: parse error: …`. */
function ofPrometheus(status: number, text: string): ApiError {
  const [, parameter, rest = text] = /^invalid parameter "([^"]*)": (.*)$/s.exec(text) ?? [];
  const [, column, message = rest] = /^1:(\d+): (?:parse error: )?(.*)$/s.exec(rest) ?? [];
  const start = Number(column) - 1;
  return new ApiError(
    status,
    message,
    parameter === 'query' ? { parameter: 'q', ...(column ? { start, end: start + 1 } : {}) } : {},
  );
}

/** A place in the API's bytes of UTF-8 as a place in a JavaScript text. */
export function placeOfByte(text: string, byte: number): number {
  let bytes = 0;
  let place = 0;
  for (const sign of text) {
    if (bytes >= byte) break;
    const code = sign.codePointAt(0) ?? 0;
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    place += sign.length;
  }
  return place;
}
