import { expect, test } from 'vitest';
import { amountOf, curvesOf, groupingOf, orderOf, recordsOf, sortedBy, type Grouping } from './statistics';

const grouping = (q: string) => groupingOf(q) as Grouping;

test('the groups of a table are read from its query', () => {
  expect(
    groupingOf(
      'a "x | stats" | stats count() as "by n", quantile(0.9, took) by service as team, "a, b", 1h30m | sort by team',
    ),
  ).toEqual({
    before: 'a "x | stats"',
    groups: [{ field: 'service' }, { field: '"a, b"' }, { step: 5_400_000 }],
  });
  expect(groupingOf('| top 5 by user')).toEqual({ before: '', groups: [{ field: 'user' }] });
  expect(groupingOf('| stats count()by user')?.groups).toEqual([{ field: 'user' }]);
  expect(groupingOf('| stats count()')?.groups).toEqual([]);
  for (const other of ['stats by', '| stats count() by a | fields a', '| patterns'])
    expect(groupingOf(other)).toBeUndefined();
});

test('a row leads to the records that it counts', () => {
  expect(
    recordsOf(grouping('a OR b | stats count() by service, user, 5m'), ['my shop', null, '1970-01-01T00:05:00Z', 7], {
      start: 0,
      end: 450_000,
    }),
  ).toEqual({ q: '(a OR b) service="my shop" NOT user:*', time: { start: 300_000, end: 450_000 } });
  expect(recordsOf(grouping('| parse logfmt | top 3 by code'), ['503', 2], { start: 0, end: 1 }).q).toBe(
    '| parse logfmt | where code=503',
  );
});

test('each group is a line, and a step without a row is zero or a gap', () => {
  const rows = [
    ['a', '1970-01-01T00:00:00Z', 1, '1m30s'],
    ['b', '1970-01-01T00:01:00Z', 5, '2ms'],
    ['a', '1970-01-01T00:03:00Z', 2, null],
  ];
  const of = (column: number, absent: 0 | null) =>
    curvesOf(grouping('| stats count(), max(duration) by service, 1m'), rows, column, absent);
  expect(of(2, 0)).toMatchObject({
    times: [0, 60, 120, 180],
    lines: [
      { name: 'b', values: [0, 5, 0, 0] },
      { name: 'a', values: [1, 0, 0, 2] },
    ],
  });
  expect(of(3, null)?.lines[0]?.values).toEqual([90e9, null, null, null]);
  expect([amountOf('2KiB'), amountOf('5constructor'), amountOf('soon')]).toEqual([
    { value: 2048, unit: 'bytes' },
    undefined,
    undefined,
  ]);
});

test('sorting replaces an earlier order', () => {
  expect(sortedBy('| stats count() as "5xx"', '5xx', false)).toBe('| stats count() as "5xx" | sort by "5xx"');
  const sorted = sortedBy('| stats count() by a | sort by a', 'count()', true);
  expect([sorted, orderOf(sorted, 'count()'), orderOf(sorted, 'a')]).toEqual([
    '| stats count() by a | sort by count() desc',
    'descending',
    undefined,
  ]);
});
