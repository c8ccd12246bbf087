// The server's findings for a range: faults in spans, new messages in logs, and deployments.
import { isCut } from '../api/missing';
import { signal as stated } from '@preact/signals';
import { get, type Schemas } from '../api/client';
import { present } from '../frame/file';
import { rangeParams, type Range } from '../frame/range';
import { zone } from '../frame/time';
import { pipes, servicesIn } from './query-syntax';
import type { Mark } from './scale';

export type Findings = Schemas['Findings'];
export type Fault = Findings['faults'][number];
export type NewPattern = Findings['patterns'][number];
type Shared = NonNullable<NewPattern['shared']>[number];

/** How many faults were going on, and when that was counted. The rail shows it. */
export const goingOn = stated<{ faults: number; time: number } | null>(null);

export async function findings(range: Range, signal: AbortSignal): Promise<Findings> {
  const found = await get('/api/v1/findings', { ...rangeParams(range), tz: zone() }, signal);
  if (Math.abs(present() - range.end) < 60_000 && !isCut(found.cut_short))
    goingOn.value = { faults: found.faults.filter(({ until }) => until === null).length, time: present() };
  return found;
}

/** The ongoing fault, if any. Figures are then counted from its start. */
export const lasting = (faults: Fault[] | undefined) => faults?.find((fault) => fault.until === null);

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

/** What goes on comes before what is over; of each the earliest first, as the server has them. */
export function byUrgency<T extends { until: string | null }>(found: T[]): T[] {
  return found.toSorted((a, b) => Number(a.until !== null) - Number(b.until !== null));
}

/** Deployments, to be marked on a chart. */
export function marks(found: Findings | undefined, name: (what: string) => string): Mark[] {
  return (found?.releases ?? []).map((release) => ({
    time: Date.parse(release.time),
    text: name(`${release.service} ${release.version}`),
  }));
}

/** That all failures have a failed status is no news. */
const SAYS_FAILED = new Set(['http.response.status_code', 'http.status_code', 'otel.status_code']);

/** What all of them share; of what only most share, one may not speak as if it were all. */
export function sharedByAll(shared: Shared[] | undefined): Shared[] {
  return (shared ?? []).filter(({ field, records, of }) => records === of && !SAYS_FAILED.has(field));
}
