// What the page of services asks: figures, calls, what happened over time, and what the server found wrong.
import { asked, type Range } from '../../frame/range';
import { zone } from '../../frame/time';
import { byUrgency, findings, type Fault, type Findings } from '../../parts/findings';
import { width, widthMs } from '../../parts/scale';
import { readGraph, readSeries, readServices, tableOfSpans, type Graph, type ServiceFigures } from '../../parts/spans';

export interface Series {
  /** Requests, failures and the 95th percentile in nanoseconds, a bucket each. */
  all: number[];
  errors: number[];
  p95: (number | null)[];
}

export interface Over {
  start: number;
  interval: number;
  buckets: number;
  services: Map<string, Series>;
}

/** What the page shows. With a fault that goes on the figures are those since it began, beside those before. */
export interface Overview {
  over: Over;
  graph: Graph;
  findings: Findings | undefined;
  /** The last version of each service. */
  current: Map<string, string>;
  services: ServiceFigures[];
  before: ServiceFigures[];
  /** Names of all rows: where a fault goes on first, then those that fail most. */
  order: string[];
  /** The stretch that the figures are about. */
  shown: Range;
  cutShort: string | null;
}

const params = (range: Range) => ({ ...asked(range), tz: zone() });

/** The figures of the whole range, which are there soonest. */
export async function sketch(range: Range, signal: AbortSignal): Promise<Overview> {
  const [services, graph] = await Promise.all([readServices(params(range), signal), readGraph(params(range), signal)]);
  const over: Over = { start: range.start, interval: 1, buckets: 0, services: new Map() };
  return { over, graph, findings: undefined, current: new Map(), services: services.services, before: [], order: orderOf(services.services, graph), shown: range, cutShort: services.cut_short ?? graph.cut_short ?? null };
}

/** Adds the history to an overview: where a fault began, and the figures since then. */
export async function overview(range: Range, drawn: Overview, signal: AbortSignal): Promise<Overview> {
  const [found, course] = await Promise.all([findings(range, signal), courseOf(range, signal)]);
  const fault = lasting(found);
  const { shown, earlier } = stretches(range, fault);
  const [services, before, graph] = await Promise.all([
    fault ? readServices(params(shown), signal) : { services: drawn.services, cut_short: drawn.cutShort },
    readServices(params(earlier), signal),
    fault ? readGraph(params(shown), signal) : drawn.graph,
  ]);
  return { ...course, graph, findings: found, services: services.services, before: before.services, order: orderOf(services.services, graph, fault), shown, cutShort: services.cut_short ?? graph.cut_short ?? null };
}

function orderOf(services: ServiceFigures[], { nodes }: Graph, fault?: Fault): string[] {
  const all = new Map([...nodes, ...services.map((one) => ({ ...one, name: one.service }))].map((one) => [one.name, one]));
  const failing = ({ errors, requests }: { errors: number; requests: number }) => errors / Math.max(1, requests);
  const isFaulty = ({ name }: { name: string }) => Number(name === fault?.service);
  return [...all.values()].sort((a, b) => isFaulty(b) - isFaulty(a) || failing(b) - failing(a) || b.requests - a.requests).map((one) => one.name);
}

/** From this share of its requests on, a node counts as failing. */
const FAILING = 0.01;

/** The names of what fails or is slow, those of findings first, and those that are slow. */
export function troubleIn({ graph, findings: found, before }: Pick<Overview, 'graph' | 'findings' | 'before'>): { troubled: string[]; slow: Set<string> } {
  const faults = byUrgency(found?.faults ?? []);
  const namesOf = (fault: Fault) => [fault.service, ...(fault.calls?.name ? [fault.calls.name] : [])];
  const usually = new Map(before.map(({ service, p95_nano }) => [service, p95_nano]));
  const slower = graph.nodes.filter(({ name, p95_nano }) => (p95_nano ?? 0) > 2 * (usually.get(name) || Infinity)).map(({ name }) => name);
  const slow = new Set([...faults.filter(({ kind, until }) => kind !== 'failure' && until === null).flatMap(namesOf), ...slower]);
  const share = ({ errors, requests }: { errors: number; requests: number }) => errors / Math.max(1, requests);
  const failing = graph.nodes.filter((node) => share(node) >= FAILING).sort((a, b) => share(b) - share(a)).map(({ name }) => name);
  return { troubled: [...new Set([...faults.map(({ service }) => service), ...failing, ...slow])], slow };
}

/** Where a name stands in a list; behind all of it when it is new. */
export function placeIn(names: string[], name: string): number {
  const place = names.indexOf(name);
  return place < 0 ? names.length : place;
}

/** The fault that goes on, if there is one: figures are then told since it began. */
export function lasting(found: Findings | undefined): Fault | undefined {
  return found?.faults.find((fault) => fault.until === null);
}

/** What is shown and what it is held against: since a fault began and before it, else the range and one like it before. */
export function stretches(range: Range, fault: Pick<Fault, 'since'> | undefined): { shown: Range; earlier: Range } {
  const length = range.end - range.start;
  const since = fault ? Date.parse(fault.since) : range.start;
  const isWithin = since > range.start;
  return {
    shown: { start: Math.max(range.start, since), end: range.end },
    earlier: isWithin ? { start: range.start, end: since } : { start: range.start - length, end: range.start },
  };
}

async function courseOf(range: Range, signal: AbortSignal): Promise<Pick<Overview, 'over' | 'current'>> {
  const step = width(range, 60);
  const [series, versions] = await Promise.all([
    readSeries({ interval: step, ...params(range) }, signal),
    tableOfSpans({ q: `service.version:* NOT outrigger.proxy in (inbound, outbound) | stats count() as n by service, service.namespace, k8s.namespace.name, service.version, ${step}`, ...params(range) }, signal),
  ]);
  const interval = widthMs(step);
  const start = Math.floor(range.start / interval) * interval;
  const over: Over = { start, interval, buckets: Math.max(1, Math.ceil((range.end - start) / interval)), services: new Map() };
  for (const [name, buckets] of Object.entries(series.services)) {
    const one: Series = { all: Array<number>(over.buckets).fill(0), errors: Array<number>(over.buckets).fill(0), p95: Array<number | null>(over.buckets).fill(null) };
    for (const bucket of buckets) {
      const at = Math.min(over.buckets - 1, Math.max(0, Math.round((Date.parse(bucket.start) - start) / interval)));
      [one.all[at], one.errors[at], one.p95[at]] = [bucket.requests, bucket.errors, bucket.p95_nano];
    }
    over.services.set(name, one);
  }
  const current = new Map<string, string>();
  const byTime = rowsOf(versions).sort((a, b) => Date.parse(String(a.time)) - Date.parse(String(b.time)));
  for (const row of byTime) {
    // Services of one name are shown with their namespaces.
    const qualified = [row['service.namespace'], row['k8s.namespace.name']].filter(Boolean).map((namespace) => `${String(row.service)}.${String(namespace)}`);
    for (const name of [String(row.service), ...qualified]) current.set(name, String(row['service.version']));
  }
  return { over, current };
}

/** The rows of a table by the names of its columns. */
function rowsOf({ columns, rows }: { columns: string[]; rows: unknown[] }): Record<string, unknown>[] {
  return (rows as unknown[][]).map((row) => Object.fromEntries(columns.map((column, index) => [column, row[index]])));
}
