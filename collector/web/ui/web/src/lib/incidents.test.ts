import { expect, test } from 'vitest';
import type { Findings } from './findings';
import { byUrgency, narrowedTo, trackedRow, untrackedRows, type Tracked } from './incidents';

const at = (minute: number | null) => (minute === null ? null : new Date(minute * 60_000).toISOString());

function tracked(id: string, cause: string, since: number, until: number | null): Tracked {
  const faults = [{ id: 'symptom' }, { id: cause }];
  const state = until === null ? 'open' : 'resolved';
  const times = { since: at(since), until: at(until) };
  return { id, state, finding: cause, faults, patterns: [], environment: 'prod', ...times } as unknown as Tracked;
}

type Found = [id: string, cause: string, since: number, until: number | null, severity?: string];

function found(...all: Found[]): Findings {
  const incidents = all.map(([id, finding, since, until, severity = 'critical']) => {
    return { id, finding, severity, since: at(since), until: at(until) };
  });
  return { incidents, faults: all.map(([incident, id]) => ({ id, incident })), patterns: [] } as unknown as Findings;
}

test('a tracked incident leads with its cause, and names its environment only among all', () => {
  const row = trackedRow(tracked('a', 'cause', 1, null), '');
  expect(row.findings.map(({ id, environment }) => `${id} ${environment}`)).toEqual(['cause prod', 'symptom prod']);
  expect(trackedRow(tracked('a', 'cause', 1, null), 'prod').environment).toBeUndefined();
  expect(trackedRow(tracked('a', 'cause', 1, null), 'staging').environment).toBe('prod');
});

test('an incident is listed once, even if a search names it differently', () => {
  const known = [tracked('open', 'x', 50, null), tracked('old', 'y', 10, 20)];
  const all = found(
    ['open', 'x', 50, null],
    ['renamed', 'y', 11, 19],
    ['later', 'y', 30, 40],
    ['goes on', 'y', 19, null],
  );
  expect(untrackedRows(all, known).map(({ id, state }) => `${id}: ${state}`)).toEqual([
    'later: ended',
    'goes on: detected',
  ]);
});

test('open incidents come first, and minor ones last', () => {
  const known = [tracked('open', 'x', 50, null), tracked('resolved', 'y', 10, 20)];
  const others = untrackedRows(found(['minor', 'a', 1, null, 'info'], ['new', 'b', 60, null]), known);
  const rows = byUrgency([...others, ...known.map((one) => trackedRow(one, ''))]);
  expect(rows.map(({ id }) => id)).toEqual(['open', 'new', 'resolved', 'minor']);
});

test('the findings of an earlier range keep only the incidents that reach into the new one', () => {
  const all = found(['before', 'a', 1, 9], ['into', 'b', 5, 12], ['lasting', 'c', 1, null], ['after', 'd', 30, null]);
  const kept = narrowedTo(all, { start: 10 * 60_000, end: 20 * 60_000 });
  expect(kept.incidents.map(({ id }) => id)).toEqual(['into', 'lasting']);
});
