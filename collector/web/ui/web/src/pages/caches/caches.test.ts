import { expect, test } from 'vitest';
import { between, lastMinute, merged, NOTHING_LISTED, quantile, type Overview } from './calls';

const at = (second: number, more: Partial<Overview> = {}): Overview => ({
  bytes: 0,
  hits: 0,
  misses: 0,
  expired: 0,
  evicted: 0,
  keys: 0,
  limit_bytes: 1,
  evicts: true,
  clients: 0,
  port: 6380,
  commands: { read: 0, write: 0, other: 0, refused: 0 },
  namespaces: [],
  turns: { bounds_seconds: [0.001, 0.01], counts: [0, 0, 0] },
  since: '2026-12-22T08:00:00Z',
  now: new Date(Date.UTC(2026, 11, 22, 9, 0, second)).toISOString(),
  near: null,
  backend: null,
  ...more,
});

test('two responses give the rates, hit rate and latencies between them', () => {
  const before = at(0, {
    hits: 100,
    misses: 100,
    commands: { read: 200, write: 10, other: 0, refused: 0 },
    turns: { bounds_seconds: [0.001, 0.01], counts: [100, 0, 0] },
  });
  const after = at(2, {
    hits: 190,
    misses: 110,
    commands: { read: 300, write: 14, other: 0, refused: 2 },
    turns: { bounds_seconds: [0.001, 0.01], counts: [150, 50, 0] },
  });
  const stretch = between(before, after);
  expect(stretch).toMatchObject({ seconds: 2, reads: 50, writes: 2, refused: 1, hits: 0.9 });
  expect(stretch?.p50).toBeCloseTo(1e6);
  expect(stretch?.p95).toBeCloseTo(9.1e6);
});

test('counters reset when a cache restarts, and an idle cache has no latency', () => {
  expect(between(at(0), at(2, { since: '2026-12-22T09:00:01Z' }))).toBeNull();
  expect(between(at(0), at(2))).toMatchObject({ reads: 0, hits: null, p95: null });
  expect(quantile([1], [0, 0], 0.5)).toBeNull();
});

test('rates cover the last minute, survive a longer pause, and begin anew after a restart', () => {
  expect(lastMinute([at(0), at(2), at(60)], at(62))).toEqual([at(2), at(60), at(62)]);
  expect(lastMinute([at(0), at(2)], at(300))).toEqual([at(2), at(300)]);
  const restarted = at(4, { since: '2026-12-22T09:00:03Z' });
  expect(lastMinute([at(0), at(2)], restarted)).toEqual([restarted]);
});

test('with a backend, its responses are counted, and near-cache reads are the hits', () => {
  const near = { keys: 1, bytes: 8, hits: 0, misses: 0, joined: 0, stale: 0 };
  const before = at(0, { backend: { up: true, answered: 10, failed: 0 }, near });
  const after = at(1, {
    backend: { up: true, answered: 30, failed: 0 },
    near: { ...near, hits: 55, joined: 5, misses: 20 },
  });
  expect(between(before, after)).toMatchObject({ reads: 80, hits: 0.75 });
});

test('the steps of a scan add up, and a key that is found twice is listed once', () => {
  const [a, b] = [
    { key: 'a', type: 'string' },
    { key: 'b', type: 'list' },
  ];
  const first = merged(NOTHING_LISTED, { prefixes: { 'user:': 2 }, keys: [a], cursor: '0-7' });
  expect(merged(first, { prefixes: { 'cart:': 1, 'user:': 3 }, keys: [a, b] })).toEqual({
    prefixes: [
      ['user:', 5],
      ['cart:', 1],
    ],
    keys: [a, b],
    cursor: undefined,
  });
});
