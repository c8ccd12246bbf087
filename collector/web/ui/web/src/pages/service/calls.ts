// The API calls of a service's page: its requests over time, its operations, and its neighbours.
import type { Range } from '../../frame/range';
import { countsOf, courseOf, stretches, within, type Course } from '../../lib/request-series';
import { lasting, type Fault, type Findings } from '../../lib/findings';
import { readGraph, readOperations, type Figures, type Graph } from '../../lib/spans';

/** Buckets of the chart. */
export const BUCKETS = 120;

export type Operation = Figures & { name: string; kind: string; is_route: boolean; usually: number | null };

export interface Neighbour extends Figures {
  name: string;
  kind: Graph['nodes'][number]['kind'];
  usually: number | null;
}

export interface Portrait {
  course: Course;
  operations: Operation[];
  callers: Neighbour[];
  callees: Neighbour[];
  node: Graph['nodes'][number] | undefined;
  /** The figures are about the time since it began. Without one, they are about the range. */
  fault: Fault | undefined;
  /** The time that the tables cover. */
  shown: Range;
  cutShort: string | null;
}

/** The faults of a service, and those that it passes on or causes for a caller. */
export const faultsOf = ({ faults }: Findings, service: string): Fault[] =>
  faults.filter((fault) =>
    [fault.service, ...fault.passed_on_by, fault.calls?.name, fault.caller?.name].includes(service),
  );

/** `q` narrows the requests and operations to an instance. The neighbours are always those of the whole service. */
export async function portraitOf(
  service: string,
  q: string | undefined,
  range: Range,
  faults: Fault[],
  signal: AbortSignal,
): Promise<Portrait> {
  const fault = lasting(faults);
  const { shown, earlier } = stretches(range, fault);
  // The server refuses a path with a backslash or a dot segment. A service with such a name gets the rest of its page.
  const operationsOf = (during: Range) =>
    /[\\\0]|(?:^|\/)\.{1,2}(?:\/|$)/.test(service)
      ? { operations: [] }
      : readOperations(service, { ...within(during), q }, signal);
  const unanswered = faults.filter((one) => one.service === service && one.caller && one.kind === 'failure');
  const [course, now, before, graph, graphBefore, lost] = await Promise.all([
    courseOf(range, BUCKETS, signal, service, q),
    operationsOf(shown),
    operationsOf(earlier),
    readGraph(within(shown), signal),
    readGraph(within(earlier), signal),
    unanswered.length > 0 && !q
      ? countsOf([...new Set(unanswered.map(({ q }) => `(${q})`))].slice(0, 8).join(' OR '), range, BUCKETS, signal)
      : [],
  ]);
  // Calls that never reached the service are in none of its spans. Its sidecar may have counted them.
  const series = course.services.get(service);
  if (series) series.errors = series.errors.map((errors, index) => Math.max(errors, lost[index] ?? 0));
  const earlierOf = new Map(before.operations.map((one) => [`${one.kind} ${one.name}`, one.p95_nano]));
  const operations = now.operations.map((one) => ({
    ...one,
    usually: earlierOf.get(`${one.kind} ${one.name}`) ?? null,
  }));
  // What it serves comes before what it does to serve that.
  const isServed = ({ name, kind }: Operation) =>
    Number(course.operations.has(name) && !['client', 'producer'].includes(kind));
  operations.sort((a, b) => isServed(b) - isServed(a) || b.requests - a.requests);
  const neighbours = (own: 'from' | 'to', other: 'from' | 'to') =>
    graph.edges
      .filter((edge) => edge[own] === service)
      .map((edge): Neighbour => ({
        ...edge,
        name: edge[other],
        kind: graph.nodes.find(({ name }) => name === edge[other])?.kind ?? 'service',
        usually: graphBefore.edges.find(({ from, to }) => from === edge.from && to === edge.to)?.p95_nano ?? null,
      }))
      .sort((a, b) => b.requests - a.requests);
  const node = graph.nodes.find(({ name }) => name === service);
  return {
    course,
    operations,
    callers: neighbours('to', 'from'),
    callees: neighbours('from', 'to'),
    node,
    fault,
    shown,
    cutShort: course.cutShort ?? graph.cut_short,
  };
}
