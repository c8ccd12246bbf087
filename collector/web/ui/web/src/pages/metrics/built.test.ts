import { expect, test } from 'vitest';
import { defaultFunction, functionsOf, recognised, seriesIn, splitBy, written, type Built } from './built';
import { usualQuery, type Metric } from './calls';

const metric = (name: string, type: string, isNative = false): Metric => ({ name, type, help: '', isNative });
const METRICS = [
  metric('jobs_total', 'counter'),
  metric('pool', 'gauge'),
  metric('took_seconds', 'histogram'),
  metric('native_seconds', 'histogram', true),
  metric('gc_seconds', 'summary'),
];

test.each([
  [metric('jobs_total', 'counter'), 'sum by (zone) (rate(jobs_total[5m + step()]))'],
  [metric('jobs_count', ''), 'sum by (zone) (rate(jobs_count[5m + step()]))'],
  [metric('thread_count', 'gauge'), 'sum by (zone) (thread_count)'],
  [metric('disk_used_ratio', 'gauge'), 'avg by (zone) (disk_used_ratio)'],
  [metric('gc', 'summary'), 'sum by (zone) (rate(gc_sum[5m + step()])) / sum by (zone) (rate(gc_count[5m + step()]))'],
])('the function suits the type of %o', (one, query) => {
  expect(written({ metric: one, filters: [], by: ['zone'], fn: defaultFunction(one, ['zone']) })).toBe(query);
});

test('every query that the builder writes is recognised, whatever its values hold', () => {
  const odd = [
    { label: 'path', operator: '!=', value: ' a "b" } by (x) \\ 값' },
    { label: 'job', operator: '=', value: '' },
  ];
  for (const one of METRICS)
    for (const fn of functionsOf(one))
      for (const filters of [[], odd])
        for (const by of fn === 'each' ? [[]] : [[], ['zone', 'job']]) {
          const built: Built = { metric: one, filters, by, fn };
          expect(seriesIn(written(built))).toContain(one.name);
          expect(recognised(written(built), METRICS)).toEqual(built);
        }
  for (const one of METRICS) expect(recognised(usualQuery(one), METRICS)?.metric).toBe(one);
});

test('spaces may be edited; any other query is left alone', () => {
  expect(recognised('sum by(job)( rate(jobs_total{ a = "b" }[5m]) )', METRICS)?.by).toEqual(['job']);
  for (const query of ['pool * 2', 'sum(rate(jobs_total[1m]))', 'topk(3, pool)', 'pool{a="\\x41"}', 'other', '', '('])
    expect(recognised(query, METRICS), query).toBeNull();
});

test('a split keeps a function that the user chose', () => {
  const split = (query: string, by: string[]) => written(splitBy(recognised(query, METRICS) as Built, by));
  expect(split('pool', ['zone'])).toBe('sum by (zone) (pool)');
  expect(split('sum by (zone) (pool)', [])).toBe('pool');
  expect(split('max(pool)', ['zone'])).toBe('max by (zone) (pool)');
});

test('CPU time is split by mode, since all modes add up to the number of cores', () => {
  expect(usualQuery(metric('node_cpu_seconds_total', 'counter'))).toBe(
    'sum by (mode) (rate(node_cpu_seconds_total[5m + step()]))',
  );
});
