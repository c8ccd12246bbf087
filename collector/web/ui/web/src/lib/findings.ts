// The server's findings for a range: faults in spans and metrics, new messages in logs, the incidents that join them, and
// deployments. The server decides their order.
import { environment, get, type Schemas } from '../api/client';
import { rangeParams, type Range } from '../frame/range';
import { nanoseconds, zone } from '../frame/time';
import { pipes, servicesIn } from './query-syntax';
import type { Mark } from './scale';
import conventions from './conventions.json';

/** The environment of a finding's incident. It is set only while all environments are shown, and are examined apart. */
type Placed = {
  environment?: string | undefined;
  /** A person has closed its incident, so its end is no recovery. */
  isClosed?: boolean | undefined;
};
export type Findings = Omit<Schemas['Findings'], 'faults' | 'patterns'> & {
  faults: (Schemas['Findings']['faults'][number] & Placed)[];
  patterns: (Schemas['Findings']['patterns'][number] & Placed)[];
};
export type Incident = Findings['incidents'][number];
export type Fault = Findings['faults'][number];
export type NewPattern = Findings['patterns'][number];
type Shared = NonNullable<NewPattern['shared']>[number];

export async function findings(range: Range, signal: AbortSignal): Promise<Findings> {
  const found = await get('/api/v1/findings', { ...rangeParams(range), tz: zone() }, signal);
  const incidents = new Map(found.incidents.map((incident) => [incident.id, incident]));
  const placed = <T extends { incident: string }>(finding: T) => ({
    ...finding,
    environment: environment.peek() ? undefined : (incidents.get(finding.incident)?.environment ?? undefined),
    isClosed: incidents.get(finding.incident)?.is_dismissed,
  });
  return { ...found, faults: found.faults.map(placed), patterns: found.patterns.map(placed) };
}

export const isFault = (finding: Fault | NewPattern): finding is Fault => 'kind' in finding;

/** The findings of an incident, its cause first. */
export function findingsOf({ faults, patterns }: Findings, incident: Incident): (Fault | NewPattern)[] {
  const own = [...faults, ...patterns].filter((finding) => finding.incident === incident.id);
  return [...own.filter(({ id }) => id === incident.finding), ...own.filter(({ id }) => id !== incident.finding)];
}

/** Whether a fault's `q` picks the bad spans out of `q_all`. For other kinds both queries find all the work. */
export const hasBadSpans = ({ kind }: Fault) => kind === 'failure' || kind === 'delay' || kind === 'refusals';

/** Whether the value of a fault's `infrastructure` is a number of restarts. */
export const countsRestarts = ({ kind }: Fault) => kind === 'out_of_memory' || kind === 'crash_loop';

/** Whether work fails or is not done, which is shown in red. */
export const isOutage = ({ kind, infrastructure }: Fault) =>
  ['failure', 'silence', 'backlog', 'down', 'instance', 'unsettled'].includes(kind) ||
  ['out_of_memory', 'crash_loop', 'node_not_ready'].includes(kind) ||
  (kind === 'unavailable' && infrastructure?.value === 0);

/** A range of the API in whole milliseconds, rounded outwards. */
export const rangeOf = ({ start, end }: Findings['range']): Range => ({
  start: Date.parse(start),
  end: Number((nanoseconds(end) + 999_999n) / 1_000_000n),
});

/** The time that a finding's figures are about. Older incident files do not have it. */
export const countedOf = ({ counted, since, until }: Fault | NewPattern, range: Range): Range =>
  counted ? rangeOf(counted) : { start: Date.parse(since), end: until ? Date.parse(until) + 1 : range.end };

/** The most harmful ongoing fault, if any. Figures of requests are then counted from its start, which a full disk says nothing about. */
export const lasting = (faults: Fault[] | undefined) =>
  faults?.find((fault) => fault.until === null && !fault.infrastructure);

/**
 * What concerns a query: new messages and deployments of the services it names, and messages whose own condition lies
 * within it. Without a query, everything does.
 */
export function concerning(found: Findings, input: string): Findings {
  const { query } = pipes(input);
  if (query === '' || query === '*') return found;
  const named = servicesIn(query).map((name) => name.toLowerCase());
  const isNamed = ({ service }: { service: string }) =>
    named.some((name) => `${service.toLowerCase()}.`.startsWith(`${name}.`));
  return {
    ...found,
    patterns: found.patterns.filter((pattern) => isNamed(pattern) || ` ${pattern.q} `.includes(` ${query} `)),
    releases: found.releases.filter(isNamed),
  };
}

/** Deployments, to be marked on a chart. */
export function marks(found: Findings | undefined, name: (what: string) => string): Mark[] {
  return (found?.releases ?? []).map((release) => ({
    time: Date.parse(release.time),
    text: name(`${release.service} ${release.version}`),
  }));
}

/** That all failures have a failed status is no news. */
const SAYS_FAILED = new Set([...conventions.httpStatus, 'otel.status_code']);

/** What all of them share; of what only most share, one may not speak as if it were all. */
export function sharedByAll(shared: Shared[] | undefined): Shared[] {
  return (shared ?? []).filter(({ field, records, of }) => records === of && !SAYS_FAILED.has(field));
}
