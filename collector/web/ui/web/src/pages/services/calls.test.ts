import { expect, test } from 'vitest';
import { stretches } from '../../lib/request-series';
import { withIdle } from './calls';
import { place } from './layout';

const figures = { requests: 100, errors: 0, rate_per_s: 1, p50_nano: 1, p95_nano: 1, p99_nano: 1 };
const edge = (from: string, to: string) => ({ from, to, ...figures });

test('figures are those since a fault began, beside those before it', () => {
  const time = (minutes: number) => new Date(minutes * 60_000).toISOString();
  const range = { start: 0, end: 3_600_000 };
  expect(stretches(range, { since: time(40) })).toEqual({
    shown: { start: 2_400_000, end: 3_600_000 },
    earlier: { start: 0, end: 2_400_000 },
  });
  // It began before the range: the time before that is what was usual.
  expect(stretches(range, { since: time(-5) })).toEqual({ shown: range, earlier: { start: -3_600_000, end: 0 } });
  expect(stretches(range, undefined).earlier).toEqual({ start: -3_600_000, end: 0 });
});

test('a service that fell silent before a fault stays in the table and on the map', () => {
  const traffic = (names: string[], edges: ReturnType<typeof edge>[]) => ({
    services: names.map((service) => ({ service, ...figures, spans: 100, last_time: '' })),
    graph: { nodes: names.map((name) => ({ name, kind: 'service' as const, ...figures })), edges, cut_short: null },
  });
  const { services, graph } = withIdle(traffic(['shop'], []), traffic(['shop', 'pricing'], [edge('shop', 'pricing')]));
  expect(services).toMatchObject([
    { service: 'shop', rate_per_s: 1 },
    { service: 'pricing', rate_per_s: 0, p95_nano: null },
  ]);
  expect(graph.nodes).toMatchObject([{ requests: 100 }, { name: 'pricing', requests: 0 }]);
  expect(place(graph, []).streams.map(({ path }) => path.includes('NaN'))).toEqual([false]);
});

test('a map holds circles and many services', () => {
  const node = (name: string) => ({ name, kind: 'service' as const, ...figures });
  const map = place(
    { nodes: ['a', 'b', 'c'].map(node), edges: [edge('a', 'b'), edge('b', 'c'), edge('c', 'a')], cut_short: null },
    [],
  );
  expect(map.nodes.map((one) => one.x).every(Number.isFinite)).toBe(true);
  expect(map.streams.every((one) => !one.path.includes('NaN'))).toBe(true);
  const many = place(
    {
      nodes: Array.from({ length: 100 }, (_, index) => node(`s${index}`)),
      edges: [edge('s1', 's77'), edge('s77', 's2'), edge('s2', 's3')],
      cut_short: null,
    },
    ['gone', 's77'],
  );
  expect([many.nodes.map(({ name }) => name).sort(), many.left]).toEqual([['s1', 's2', 's77'], 97]);
});
