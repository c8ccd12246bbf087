// The incidents that the server tracks and notifies of, joined with those that only a search for findings shows.
import type { Schemas } from '../api/client';
import type { Range } from '../frame/range';
import { findingsOf, type Fault, type Findings, type Incident, type NewPattern } from './findings';

export type IncidentList = Schemas['IncidentList'];
export type Tracked = IncidentList['incidents'][number];

/** `detected` and `ended` are the states of incidents that are not tracked: minor ones, very new ones, and those in imported data. */
export type State = Tracked['state'] | 'detected' | 'ended';

/** A row of a table of incidents. */
export interface IncidentRow extends Pick<Incident, 'id' | 'service' | 'severity' | 'since' | 'until' | 'affects'> {
  state: State;
  environment: string | undefined;
  /** The cause first. */
  findings: (Fault | NewPattern)[];
  /** Undefined if the server does not track it. */
  tracked?: Tracked;
}

export const isOpen = ({ state }: { state: State }) => state === 'open' || state === 'acknowledged';

/** The row of a tracked incident. Its environment is named unless it is the selected one. */
export function trackedRow(tracked: Tracked, selectedEnvironment: string): IncidentRow {
  const { id, state, service, severity, since, until, affects } = tracked;
  const environment = tracked.environment === selectedEnvironment ? undefined : (tracked.environment ?? undefined);
  const all = [...tracked.faults, ...tracked.patterns].map((one) => ({ ...one, environment }) as Fault | NewPattern);
  const findings = [
    ...all.filter((finding) => finding.id === tracked.finding),
    ...all.filter((finding) => finding.id !== tracked.finding),
  ];
  return { id, state, service, severity, since, until, affects, environment, findings, tracked };
}

/** The rows of the incidents that were found in a range, and that are not among the tracked ones. */
export function untrackedRows(found: Findings, tracked: Tracked[]): IncidentRow[] {
  const others = found.incidents.filter((incident) => !tracked.some((known) => isSame(known, incident)));
  return others.flatMap((incident) => {
    const { id, service, severity, since, until, affects } = incident;
    const findings = findingsOf(found, incident);
    const state: State = until === null ? 'detected' : 'ended';
    const row = { id, state, service, severity, since, until, affects, findings };
    return findings[0] ? [{ ...row, environment: findings[0].environment }] : [];
  });
}

/** What the findings of another range say about this one, until its own have loaded. */
export function narrowedTo(found: Findings, { start, end }: Range): Findings {
  const overlaps = ({ since, until }: Incident) =>
    Date.parse(since) < end && (until === null || Date.parse(until) >= start);
  return { ...found, incidents: found.incidents.filter(overlaps) };
}

/** A search for findings knows the ids of the last two days. An older incident is recognised by its cause and its time. */
export function isSame(tracked: Tracked, found: Incident): boolean {
  if (tracked.id === found.id) return true;
  const hasCause = [...tracked.faults, ...tracked.patterns].some(({ id }) => id === found.finding);
  const endOf = ({ until }: { until: string | null }) => (until === null ? Infinity : Date.parse(until));
  const overlaps = Date.parse(found.since) <= endOf(tracked) && Date.parse(tracked.since) <= endOf(found);
  // What goes on after a tracked incident has ended is news.
  return hasCause && overlaps && (found.until !== null || tracked.until === null);
}

/** Open incidents first, then those about to open, then ended ones, and minor ones last. Each kind keeps its order. */
export function byUrgency(rows: IncidentRow[]): IncidentRow[] {
  const rank = (row: IncidentRow) => {
    if (isOpen(row)) return 0;
    if (row.severity === 'info') return 3;
    return row.state === 'detected' ? 1 : 2;
  };
  return rows.toSorted((left, right) => rank(left) - rank(right));
}
