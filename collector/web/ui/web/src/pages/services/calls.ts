// The API calls of the Services page: figures, the graph, time series and findings.
import type { Range } from '../../frame/range';
import { courseOf, isSlower, rowsOf, stretches, within, type Series } from '../../components/request-series';
import { byUrgency, lasting, type Fault, type Findings } from '../../components/findings';
import { readGraph, readServices, tableOfSpans, type Graph, type ServiceFigures } from '../../components/spans';

/** What the page shows. With a fault that goes on the figures are those since it began, beside those before. */
export interface Overview {
  series: Map<string, Series>;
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

/** Adds the history to an overview: where a fault began, and the figures since then. */
export async function overview(range: Range, drawn: Overview, found: Findings, signal: AbortSignal): Promise<Overview> {
  const fault = lasting(found.faults);
  const { shown, earlier } = stretches(range, fault);
  const [course, current, services, before, graph] = await Promise.all([
    courseOf(range, 60, signal),
    versionsOf(range, signal),
    fault ? readServices(within(shown), signal) : { services: drawn.services, cut_short: drawn.cutShort },
    readServices(within(earlier), signal),
    fault ? readGraph(within(shown), signal) : drawn.graph,
  ]);
  return {
    series: course.services,
    current,
    graph,
    findings: found,
    services: services.services,
    before: before.services,
    order: orderOf(services.services, graph, fault),
    shown,
    cutShort: services.cut_short ?? graph.cut_short ?? null,
  };
}

function orderOf(services: ServiceFigures[], { nodes }: Graph, fault?: Fault): string[] {
  const all = new Map(
    [...nodes, ...services.map((one) => ({ ...one, name: one.service }))].map((one) => [one.name, one]),
  );
  const failing = ({ errors, requests }: { errors: number; requests: number }) => errors / Math.max(1, requests);
  const isFaulty = ({ name }: { name: string }) => Number(name === fault?.service);
  return [...all.values()]
    .sort((a, b) => isFaulty(b) - isFaulty(a) || failing(b) - failing(a) || b.requests - a.requests)
    .map((one) => one.name);
}

/** From this share of its requests on, a node counts as failing. */
const FAILING = 0.01;

/** The names of what fails or is slow, those of findings first, and those that are slow. */
export function troubleIn({ graph, findings: found, before }: Pick<Overview, 'graph' | 'findings' | 'before'>): {
  troubled: string[];
  slow: Set<string>;
} {
  const faults = byUrgency(found?.faults ?? []);
  const namesOf = (fault: Fault) => [fault.service, ...(fault.calls?.name ? [fault.calls.name] : [])];
  const usually = new Map(before.map(({ service, p95_nano }) => [service, p95_nano]));
  const slower = graph.nodes
    .filter(({ name, p95_nano }) => isSlower(p95_nano, usually.get(name)))
    .map(({ name }) => name);
  const slow = new Set([
    ...faults.filter(({ kind, until }) => kind !== 'failure' && until === null).flatMap(namesOf),
    ...slower,
  ]);
  const share = ({ errors, requests }: { errors: number; requests: number }) => errors / Math.max(1, requests);
  const failing = graph.nodes
    .filter((node) => share(node) >= FAILING)
    .sort((a, b) => share(b) - share(a))
    .map(({ name }) => name);
  return { troubled: [...new Set([...faults.map(({ service }) => service), ...failing, ...slow])], slow };
}

/** By service: an ongoing fault of calls that never reached it, and so are not among its own failures. */
export function unansweredIn(found: Findings | undefined): Map<string, Fault> {
  return new Map(
    found?.faults
      .filter(({ caller, kind, until }) => caller && kind === 'failure' && until === null)
      .map((fault) => [fault.service, fault]),
  );
}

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
