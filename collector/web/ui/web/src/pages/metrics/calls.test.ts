import { expect, test } from 'vitest';
import { figuresOf, interval, split } from '../../lib/metric-chart';
import { group, usualQuery } from './calls';
import { span } from '../../components/chart';

test('the series of a histogram are one metric, and what came without a type is guessed by its names', () => {
  const metadata = { http_seconds: [{ type: 'histogram', help: 'Requests' }], pool: [{ type: 'gauge', help: '' }] };
  const names = [
    'http_seconds_bucket',
    'http_seconds_count',
    'http_seconds_sum',
    'pool',
    'rpc_bucket',
    'rpc_count',
    'rpc_sum',
    'up',
    'writes_total',
  ];
  const found = group(names, metadata);
  expect(found.map(({ name, type }) => `${name} ${type}`)).toEqual([
    'http_seconds histogram',
    'pool gauge',
    'rpc histogram',
    'up ',
    'writes_total counter',
  ]);
  expect(found.map(usualQuery)[0]).toBe('sum by (job, le) (increase(http_seconds_bucket[step()] anchored))');
});

test('a native histogram is listed once, with or without its type', () => {
  const names = [
    'a',
    'a_bucket',
    'a_count',
    'a_sum',
    'row_count',
    'row_count_bucket',
    'row_count_count',
    'row_count_sum',
  ];
  const found = group(names, { a: [{ type: 'histogram', help: '' }] });
  expect(found.map(usualQuery)).toEqual([
    'sum by (job) (increase(a[step()] anchored))',
    'sum by (job) (increase(row_count[step()] anchored))',
  ]);
});

test('the interval between samples is found in spite of an outage', () => {
  expect(interval([[0, 60, 120, 180, 900, 960]])).toBeCloseTo(57);
  expect(interval([[0, 10, 30, 40, 60]])).toBeCloseTo(14.25);
  expect(interval([[0, 600], []])).toBe(0);
});

test('labels that all series share are shown once', () => {
  const line = (labels: Record<string, string>) => ({ labels, values: [] });
  expect(split([line({ job: 'a', code: '200' }), line({ job: 'a', code: '500' }), line({ job: 'a' })])).toEqual({
    same: [['job', 'a']],
    differing: ['code'],
  });
});

test('gaps count for nothing', () => {
  expect(figuresOf([null, 1, 3, null])).toEqual({ last: 3, least: 1, most: 3, mean: 2 });
  expect(figuresOf([null])).toEqual({ last: null, least: null, most: null, mean: null });
});

test('a scale begins at 0 unless all values are far from it', () => {
  expect(span(2, 10)[0]).toBe(0);
  expect(span(95, 100)[0]).toBeGreaterThan(90);
  expect(span(4, 4)).toEqual([0, 5]);
  expect(span(0, 0)).toEqual([0, 1]);
});
