// The API calls of the Services page: figures, the graph, time series and findings.
import type { Range } from '../../frame/range';
import { courseOf, isSlower, rowsOf, stretches, within, type Course, type Series } from '../../lib/request-series';
import { lasting, type Fault, type Findings } from '../../lib/findings';
import { readGraph, readServices, tableOfSpans, type Figures, type Graph, type ServiceFigures } from '../../lib/spans';

/** What the page shows. With a fault that goes on the figures are those since it began, beside those before. */
export interface Overview {
  series: Map<string, Series>;
  graph: Graph;
  findings: Findings | undefined;
  /** The last version of each service. */
  current: Map<string, string>;
  services: ServiceFigures[];
  before: ServiceFigures[];
  /** Names of all rows: the suspects of ongoing incidents first, then those that fail most. */
  order: string[];
  /** The stretch that the figures are about. */
  shown: Range;
  cutShort: string | null;
}

/** The figures of the whole range, which are there soonest. */
export async function sketch(range: Range, signal: AbortSignal): Promise<Overview> {
  const [services, graph] = await Promise.all([readServices(within(range), signal), readGraph(within(range), signal)]);
  return {
    series: new Map(),
    graph,
    findings: undefined,
    current: new Map(),
    services: services.services,
    before: [],
    order: orderOf(services.services, graph),
    shown: range,
    cutShort: services.cut_short ?? graph.cut_short ?? null,
  };
}

/** What an overview needs whatever the findings are. It is drawn without them first, and then with them. */
const histories = new WeakMap<Overview, [Course, Map<string, string>]>();

async function historyOf(range: Range, drawn: Overview, signal: AbortSignal) {
  const history = histories.get(drawn) ?? (await Promise.all([courseOf(range, 60, signal), versionsOf(range, signal)]));
  histories.set(drawn, history);
  return history;
}

/** Adds the history to an overview: where a fault began, and the figures since then. */
export async function overview(
  range: Range,
  drawn: Overview,
  found: Findings | undefined,
  signal: AbortSignal,
): Promise<Overview> {
  const fault = lasting(found?.faults);
  const { shown, earlier } = stretches(range, fault);
  const [[course, current], recent, before, recentGraph] = await Promise.all([
    historyOf(range, drawn, signal),
    fault ? readServices(within(shown), signal) : { services: drawn.services, cut_short: drawn.cutShort },
    readServices(within(earlier), signal),
    fault ? readGraph(within(shown), signal) : drawn.graph,
  ]);
  const { services, graph } = withIdle({ services: recent.services, graph: recentGraph }, drawn);
  return {
    series: course.services,
    current,
    graph,
    findings: found,
    services,
    before: before.services,
    order: orderOf(services, graph, found),
    shown,
    cutShort: recent.cut_short ?? graph.cut_short ?? null,
  };
}

type Traffic = Pick<Overview, 'services' | 'graph'>;
const IDLE = { requests: 0, errors: 0, rate_per_s: 0, p50_nano: null, p95_nano: null, p99_nano: null };

/** Adds the services and calls that only the whole range has, without requests, so that a silent service stays in sight. */
export function withIdle({ services, graph }: Traffic, whole: Traffic): Traffic {
  const joined = <T extends Figures>(recent: T[], all: T[], keyOf: (one: T) => string): T[] => {
    const known = new Set(recent.map(keyOf));
    const idle = all.filter((one) => !known.has(keyOf(one)));
    return [...recent, ...idle.map((one) => ({ ...one, ...IDLE, proxy: undefined }))];
  };
  return {
    services: joined(services, whole.services, ({ service }) => service),
    graph: {
      ...graph,
      nodes: joined(graph.nodes, whole.graph.nodes, ({ name }) => name),
      edges: joined(graph.edges, whole.graph.edges, ({ from, to }) => `${from}\n${to}`),
    },
  };
}

function orderOf(services: ServiceFigures[], { nodes }: Graph, found?: Findings): string[] {
  const all = new Map(
    [...nodes, ...services.map((one) => ({ ...one, name: one.service }))].map((one) => [one.name, one]),
  );
  const failing = ({ errors, requests }: { errors: number; requests: number }) => errors / Math.max(1, requests);
  const suspects = (found?.incidents ?? [])
    .filter(({ until, severity }) => until === null && severity !== 'info')
    .map(({ service }) => service);
  const rank = ({ name }: { name: string }) => placeIn(suspects, name);
  return [...all.values()]
    .sort((a, b) => rank(a) - rank(b) || failing(b) - failing(a) || b.requests - a.requests)
    .map((one) => one.name);
}

/** From this share of its requests on, a node counts as failing. */
const FAILING = 0.01;

/** The names of what fails or is slow, those of findings first, and those that are slow. */
export function troubleIn({ graph, findings: found, before }: Pick<Overview, 'graph' | 'findings' | 'before'>): {
  troubled: string[];
  slow: Set<string>;
} {
  const faults = found?.faults ?? [];
  const namesOf = (fault: Fault) => [fault.service, ...(fault.calls?.name ? [fault.calls.name] : [])];
  const usually = new Map(before.map(({ service, p95_nano }) => [service, p95_nano]));
  const slower = graph.nodes
    .filter(({ name, p95_nano }) => isSlower(p95_nano, usually.get(name)))
    .map(({ name }) => name);
  const slow = new Set([
    ...faults.filter(({ kind, until }) => kind === 'delay' && until === null).flatMap(namesOf),
    ...slower,
  ]);
  const share = ({ errors, requests }: { errors: number; requests: number }) => errors / Math.max(1, requests);
  const failing = graph.nodes
    .filter((node) => share(node) >= FAILING)
    .sort((a, b) => share(b) - share(a))
    .map(({ name }) => name);
  return {
    troubled: [...new Set([...(found?.incidents ?? []).map(({ service }) => service), ...failing, ...slow])],
    slow,
  };
}

/** By service: an ongoing fault of calls that never reached it, and so are not among its own failures. */
export function unansweredIn(found: Findings | undefined): Map<string, Fault> {
  return new Map(
    found?.faults
      .filter(({ caller, kind, until }) => caller && kind === 'failure' && until === null)
      .map((fault) => [fault.service, fault]),
  );
}

/** The services that have stopped handling requests or messages. */
export const silentIn = (found: Findings | undefined) =>
  new Set(
    found?.faults.filter(({ kind, until }) => kind === 'silence' && until === null).map(({ service }) => service),
  );

/** Where a name stands in a list; behind all of it when it is new. */
export function placeIn(names: string[], name: string): number {
  const place = names.indexOf(name);
  return place < 0 ? names.length : place;
}

/** The version that each service sent last. */
async function versionsOf(range: Range, signal: AbortSignal): Promise<Map<string, string>> {
  const q =
    'service.version:* NOT outrigger.proxy in (inbound, outbound) | stats max(time) as last by service, service.namespace, k8s.namespace.name, service.version | sort by last';
  const current = new Map<string, string>();
  for (const row of rowsOf(await tableOfSpans({ q, ...within(range) }, signal))) {
    // Services of one name are shown with their namespaces.
    const qualified = [row['service.namespace'], row['k8s.namespace.name']]
      .filter(Boolean)
      .map((namespace) => `${String(row.service)}.${String(namespace)}`);
    for (const name of [String(row.service), ...qualified]) current.set(name, String(row['service.version']));
  }
  return current;
}
