// The API's spans, traces and services. These types require fields that the OpenAPI document leaves optional.
import { getJson, type Params, type Record_, type Schemas } from '../api/client';
import { condition } from './query-syntax';
import conventions from './conventions.json';

export interface Span {
  time: string;
  time_unix_nano: string;
  duration_nano: number;
  id?: string;
  sequence: string;
  service?: string;
  name: string;
  kind?: 'internal' | 'server' | 'client' | 'producer' | 'consumer';
  status?: 'ok' | 'error';
  status_message?: string;
  failure?: Schemas['Span']['failure'];
  uncounted?: Schemas['Span']['uncounted'];
  trace_id: string;
  span_id: string;
  parent_span_id?: string;
  trace_state?: string;
  attributes?: Record<string, unknown>;
  resource?: Record<string, unknown>;
  scope?: Schemas['Record']['scope'];
  events?: { time?: string; name?: string; attributes?: Record<string, unknown> }[];
  links?: { trace_id?: string; span_id?: string; attributes?: Record<string, unknown> }[];
  dropped_events_count?: number;
  dropped_links_count?: number;
  dropped_attributes_count?: number;
  ends_before_start?: boolean;
}

export interface TraceSummary {
  trace_id: string;
  time: string;
  time_unix_nano: string;
  duration_nano: number;
  /** Null when the first span is missing. */
  root: { service: string; name: string; span_id: string } | null;
  /** While the root is missing, the earliest span. */
  first?: { service: string; name: string };
  spans: number;
  errors: number;
  matched?: number;
  /** Services whose clock differs from that of the root; negative when it is behind. */
  clock_skews?: { service: string; offset_nano: number }[];
  services: { service: string; spans: number; errors: number }[];
}

export interface Traces {
  traces: TraceSummary[];
  scanned: number;
  took_ms: number;
  cut_short: string | null;
  /** Ingestion rules have kept only a share of the spans. */
  sampled?: boolean;
}

export interface Trace {
  /** Null when there are only logs. */
  trace: TraceSummary | null;
  spans: Span[];
  logs: Record_[];
  has_more_spans: boolean;
  has_more_logs: boolean;
  took_ms: number;
  cut_short: string | null;
}

/** Requests of a service, an operation, or a call between two. */
export interface Figures {
  requests: number;
  errors: number;
  /** Over the time that has data; null while that is too short. */
  rate_per_s: number | null;
  /** Null without requests. */
  p50_nano: number | null;
  p95_nano: number | null;
  p99_nano: number | null;
  /** Where a sidecar or a gateway reports spans. */
  proxy?: ProxyFigures;
}

export type Refusal = 'circuit_breaker' | 'rate_limit' | 'unauthorised' | 'no_healthy_host' | 'no_route';

export interface ProxyFigures {
  requests: number;
  retries: number;
  refused: { reason: Refusal; requests: number }[];
  /** The time in the proxy; null when no span below it tells. */
  p50_nano: number | null;
  p95_nano: number | null;
  /** The service sends no spans itself. */
  is_only_source: boolean;
}

export interface ServiceFigures extends Figures {
  service: string;
  spans: number;
  last_time: string;
}

export interface Graph {
  nodes: (Figures & { name: string; kind: 'service' | 'database' | 'cache' | 'queue' | 'external' })[];
  edges: (Figures & { from: string; to: string })[];
  cut_short: string | null;
}

export const searchTraces = (params: Params, signal: AbortSignal) =>
  getJson('/api/v1/traces/search', params, signal) as Promise<Traces>;
/** Thousands of spans share a few resources, which come once and are shared here too. */
export async function readTrace(id: string, signal: AbortSignal): Promise<Trace> {
  const trace = (await getJson(`/api/v1/traces/${encodeURIComponent(id)}`, { compact: 'true' }, signal)) as Trace & {
    sources: Pick<Span, 'resource' | 'scope'>[];
  };
  const spans = trace.spans as (Span & { source: number })[];
  for (const span of spans) {
    const source = trace.sources[span.source];
    if (source?.resource) span.resource = source.resource;
    if (source?.scope) span.scope = source.scope;
  }
  return trace;
}
export const readServices = (params: Params, signal: AbortSignal) =>
  getJson('/api/v1/services', params, signal) as Promise<{ services: ServiceFigures[]; cut_short: string | null }>;
export const readGraph = (params: Params, signal: AbortSignal) =>
  getJson('/api/v1/services/graph', params, signal) as Promise<Graph>;
export const readOperations = (service: string, params: Params, signal: AbortSignal) =>
  getJson(`/api/v1/services/${encodeURIComponent(service)}/operations`, params, signal) as Promise<{
    operations: (Figures & { name: string; kind: string; is_route: boolean })[];
  }>;

type Table = Schemas['QueryTable'];

/** A table that pipes make of spans. */
export async function tableOfSpans(params: Params, signal: AbortSignal): Promise<Table> {
  return getJson('/api/v1/spans/query', { limit: 10_000, ...params }, signal) as Promise<Table>;
}

const { calledServer: SERVER, calledProvider: MODEL_PROVIDER, calledDestination: DESTINATION } = conventions;
/** Hosts that are named with their port, because the services on one machine differ only in that. */
const LOCAL = /^(localhost|::1|0\.0\.0\.0|host\.docker\.internal|127\.[\d.]+):(\d+)$/;

const either = (...conditions: (string | false | undefined)[]) => `(${conditions.filter(Boolean).join(' OR ')})`;
const equal = (fields: string[], value: string) => fields.map((field) => condition(field, value));
const having = (field: string, part: string) => `${field}:${JSON.stringify(part)}`;

/** What finds the calls of something that sends no spans, by the attributes that `collector/model/src/peer.rs` names it after. */
export function callsOf(name: string, kind: Graph['nodes'][number]['kind'] | undefined): string {
  const peer = kind === 'external' ? serverOf(name) : kind === 'queue' ? queueOf(name) : databaseOf(name);
  return `${peer} NOT outrigger.uncounted:*`;
}

function serverOf(name: string): string {
  const [, host = '', port] = LOCAL.exec(name) ?? [];
  const unnamed = either(having('url.full', name), having('http.url', name), condition('rpc.service', name));
  const ways = either(
    ...equal(SERVER, name),
    // Some instrumentations write `OpenAI` or `openai.chat`.
    ...MODEL_PROVIDER.map((field) => having(field, name)),
    port && `(${either(...equal(SERVER, host))} ${either(...equal(['server.port', 'net.peer.port'], port))})`,
    having('upstream_cluster', name),
    `(${unnamed} NOT ${either(...SERVER.map((field) => `${field}:*`))})`,
  );
  // The spans of a server have its address too.
  return `kind in (client, producer) ${ways}`;
}

function queueOf(name: string): string {
  const [system = '', ...rest] = name.split('/');
  // RabbitMQ's destination may go on with a routing key.
  const to = (queue: string) =>
    either(...equal(DESTINATION, queue), `${having('messaging.destination.name', `${queue}:`)}*`);
  const withSystem = [condition('messaging.system', system), rest.length > 0 && to(rest.join('/'))];
  return either(`(${withSystem.filter(Boolean).join(' ')})`, `(NOT messaging.system:* ${to(name)})`);
}

function databaseOf(name: string): string {
  const [system = '', ...rest] = name.split('/');
  const systems = either(...equal(['db.system.name', 'db.system'], system));
  if (rest.length === 0) return systems;
  // A namespace may go on with a schema: `shop|public`.
  const database = rest.join('/');
  return `${systems} ${either(...equal(['db.namespace', 'db.name'], database), `${having('db.namespace', `${database}|`)}*`)}`;
}
