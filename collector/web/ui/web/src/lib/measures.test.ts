import { expect, test } from 'vitest';
import { limitOf } from './limit';
import { measuresOf } from './measures';
import { panelOf, type ChartDescription } from './panels';
import { withBucketsFor } from './statistics';

const chart = (language: ChartDescription['language'], kind: ChartDescription['kind'], query: string, more = {}) => ({
  language,
  kind,
  query,
  title: 'a',
  ...more,
});
const measured = (...args: Parameters<typeof chart>) =>
  measuresOf(chart(...args)).map(({ q, unit }) => `${q} [${unit}]`);

test('an alert on a table of statistics measures one function, without the time buckets', () => {
  const query =
    'a | where b>1 | stats count() as n, quantile(0.9, duration), avg(size) by service as s, 1m | sort by n';
  expect(measured('spans', 'chart', query, { columns: ['avg(size)'] })).toEqual([
    'a | where b>1 | stats avg(size) as value by service [unknown]',
    'a | where b>1 | stats count() as value by service [number]',
    'a | where b>1 | stats quantile(0.9, duration) as value by service [seconds]',
  ]);
  expect(measured('logs', 'table', '| top 5 host')).toEqual(['* | stats count() as value by host [number]']);
  expect(measured('logs', 'table', 'a | stats max(took)')).toEqual(['a | stats max(took) as value [unknown]']);
});

test('an alert on records counts them, and one on a heatmap measures a percentile', () => {
  expect(measured('logs', 'table', 'a | fields b')).toEqual(['a [number]']);
  expect(measured('logs', 'table', 'a | where b>1 | limit 5')).toEqual([
    'a | where b>1 | stats count() as value [number]',
  ]);
  expect(measured('spans', 'heatmap', '')[0]).toBe('* | stats p95(duration) as value [seconds]');
  expect(measured('promql', 'heatmap', 'sum by (le) (increase(took_seconds_bucket[step()] anchored))')[0]).toBe(
    'histogram_quantile(0.95, sum by (le) (increase(took_seconds_bucket[5m] anchored))) [seconds]',
  );
  const overlays = [{ query: 'limit_bytes', dashed: true }, { query: 'other_bytes' }];
  expect(measured('promql', 'chart', 'used_bytes', { overlays })).toEqual([
    'used_bytes [bytes]',
    'other_bytes [bytes]',
  ]);
});

test('the threshold of a saved rule is found behind the bound on its alerts', () => {
  const promql = limitOf({ query: 'limitk(10, (a / b) < 0.5)', signal: 'metrics' });
  expect([promql?.measured, promql?.withValue(2)]).toEqual(['(a / b) ', 'limitk(10, (a / b) < 2 )']);
  const query = '* | stats p95(duration) as value by name | where value > 0.25s | sort by name | limit 10';
  expect(limitOf({ query, signal: 'spans' })?.withValue(0.5)).toBe(query.replace('0.25s', '0.5s'));
});

test('a panel has only the keys and the pipes that its kind can use', () => {
  const table = chart('logs', 'chart', 'a | stats count() by 1m', {
    columns: ['n'],
    order: 'slowest',
    title: ' x\n y ',
  });
  expect(panelOf(table, 'volume')).toEqual({ title: 'x y', language: 'logs', kind: 'volume', query: 'a' });
  expect(panelOf(table, 'chart')).toMatchObject({ query: table.query, columns: ['n'] });
});

test('the time buckets of a panel grow with a long range, and nothing else in its query changes', () => {
  const query = (step: string) => `"by 1m" | stats quantile(0.9, took) as "a, 2m," by host, ${step} as t | sort by t`;
  expect(withBucketsFor(query('30s'), { start: 0, end: 3_600_000 }, 360)).toBe(query('30s'));
  expect(withBucketsFor(query('30s'), { start: 0, end: 7 * 86_400_000 }, 360)).toBe(query('30m'));
  expect(withBucketsFor('* | stats count() by 1s', { start: 0, end: 3_600_000 }, 360)).toBe('* | stats count() by 10s');
});

test('an alert on a chart whose window follows the step measures the fixed part', () => {
  expect(measured('promql', 'chart', 'sum(rate(a_total[5m + step()]))')[0]).toContain('sum(rate(a_total[5m]))');
});
