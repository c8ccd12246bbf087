import { expect, test } from 'vitest';
import {
  curveFigureOf,
  figureOf,
  followingStep,
  heatQuery,
  heatQueryOf,
  reachOf,
  spanSearch,
} from './histogram-queries';

test('a query about one histogram leads to its heatmap, with its matchers', () => {
  expect(heatQueryOf('histogram_quantile(0.9, sum by (le) (rate(a_bucket{b="}["}[5m])))')).toBe(
    'sum by (job, le) (increase(a_bucket{b="}["}[step()] anchored))',
  );
  expect(heatQueryOf('a')).toBe('sum by (job) (increase(a[step()] anchored))');
  expect(heatQueryOf(heatQuery('a'))).toBeNull();
  expect(heatQueryOf('rate(a[1m]) + rate(b[1m])')).toBeNull();
});

test('a value is about its step, or about the longer range of its query', () => {
  expect([reachOf(heatQuery('a'), 30), reachOf('rate(a[5m])', 30)]).toEqual([30, 300]);
});

test('values have the unit of their metric', () => {
  expect([
    figureOf('a_seconds_bucket')(0.25),
    figureOf('rate(a_bytes[1m])')(2048),
    figureOf('a')(-0.001234),
    figureOf('a')(1e-9),
  ]).toEqual(['250 ms', '2 KiB', '-0.00123', '1E-9']);
});

test('durations from spans lead to the search for those spans', () => {
  const query = 'rate(traces_spanmetrics_latency{span_name="GET /",status_code!="x"}[1m])';
  expect(spanSearch(query, { service: 'cart' }, 0.125, 0.25)?.q).toBe(
    'service=cart name="GET /" duration>125ms duration<=250ms',
  );
  expect(
    spanSearch('traces_service_graph_request_server_seconds_bucket', { client: 'a', server: 'b' }, 2, Infinity)?.q,
  ).toBe('service=b duration>2000ms');
});

test('other durations lead to the spans of their job that took as long', () => {
  expect(spanSearch('a_seconds', { job: 'shop/cart' }, 1, 2)).toEqual({
    service: 'cart',
    q: 'service=cart duration>1000ms duration<=2000ms',
    isExact: false,
  });
  expect(spanSearch('rate(a_milliseconds_bucket{job="cart"}[1m])', {}, 250, Infinity)?.q).toBe(
    'service=cart duration>250ms',
  );
  expect(spanSearch('a_seconds', { service: 'cart' }, 1, 2)).toBeNull();
  expect(spanSearch('a_bytes', { job: 'cart' }, 1, 2)).toBeNull();
});

test('a curve has the unit of its metric only where the query keeps it', () => {
  const written = (query: string, value: number) => curveFigureOf(query)(value);
  for (const query of [
    'heap_bytes',
    'heap_bytes{job="a"}',
    'sum by (job) (heap_bytes)',
    'max(heap_bytes) without (id)',
  ])
    expect(written(query, 513_741_866), query).toBe('490 MiB');
  expect(written('histogram_quantile(0.95, sum by (le) (rate(wait_seconds_bucket{job="a"}[5m])))', 0.25)).toBe(
    '250 ms',
  );
  for (const query of [
    'count(heap_bytes)',
    'heap_bytes / 1024',
    'rate(heap_bytes[5m])',
    'wait_seconds_bucket',
    'process_start_time_seconds',
    'histogram_quantile(0.95, rate(wait_seconds[5m])) * 1000',
  ]) {
    expect(written(query, 2048), query).toBe('2,048');
  }
});

test('a window that skips samples between two steps is made to follow the step', () => {
  const query = 'rate(a{b="[1m]"}[5m]) / increase(c[2h]) + max_over_time(d[30m]) + max_over_time(e[1m:10s])';
  expect(followingStep(query, 1800)).toBe(
    'rate(a{b="[1m]"}[5m + step()]) / increase(c[2h]) + max_over_time(d[30m]) + max_over_time(e[1m:10s])',
  );
  expect(followingStep(query, 60)).toBe(query);
  expect(reachOf('rate(a[5m + step()])', 1800)).toBe(2100);
  expect(curveFigureOf('sum(rate(a_bytes_sum[5m + step()])) / sum(rate(a_bytes_count[5m + step()]))')(2048)).toBe(
    '2 KiB',
  );
});
