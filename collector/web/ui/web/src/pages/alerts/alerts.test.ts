import { expect, test } from 'vitest';
import { suggested } from '../../lib/measures';
import { runbookOf } from './calls';
import { alternatives, limitOf } from '../../lib/limit';

const found = (query: string, signal = 'metrics') => {
  const limit = limitOf({ query, signal });
  return (
    limit && [
      limit.measured.trim(),
      limit.comparison,
      limit.value,
      limit
        .withValue(limit.value * 2)
        .replace(/\s+/g, ' ')
        .trim(),
    ]
  );
};

test('the limit of a PromQL rule is its comparison with a number', () => {
  expect(found('sum(rate(a{b!="x > 1"}[5m])) / sum(c > 0) > 0.05')).toEqual([
    'sum(rate(a{b!="x > 1"}[5m])) / sum(c > 0)',
    '>',
    0.05,
    'sum(rate(a{b!="x > 1"}[5m])) / sum(c > 0) > 0.1',
  ]);
  expect(found('(free <= 1e3) and on (job) up == 1')).toEqual([
    'free',
    '<=',
    1000,
    '(free <= 2000 ) and on (job) up == 1',
  ]);
  expect(found('errors > 2 # or more')?.[2]).toBe(2);
  for (const query of ['absent(up)', 'a > b', 'a > 1 or b > 1', 'a > bool 1', 'a > 2 * 3', 'a > 1 < 5'])
    expect(found(query), query).toBeNull();
});

test('the limit of a search is a last test of its first figure', () => {
  expect(found('"a | b" | stats count() as n by user | where n>10', 'logs')).toEqual([
    '"a | b" | stats count() as n by user',
    '>',
    10,
    '"a | b" | stats count() as n by user | where n > 20',
  ]);
  expect(found('* | stats p95(duration) as p | where p > 500ms', 'spans')).toEqual([
    '* | stats p95(duration) as p',
    '>',
    0.5,
    '* | stats p95(duration) as p | where p > 1000ms',
  ]);
  for (const query of [
    'OutOfMemory',
    'took > 5',
    '* | stats count() as n, max(took) as m | where m > 5',
    '* | where took > 5',
  ])
    expect(found(query, 'logs'), query).toBeNull();
});

test('other limits lie on both sides, and a share stays below 1', () => {
  const of = (query: string) => alternatives(limitOf({ query, signal: 'metrics' })!);
  expect([of('a > 10'), of('a > 0.9'), of('up == 0')]).toEqual([[5, 10, 20], [0.8, 0.9, 0.95], [0]]);
});

test('a suggested limit is crossed by the incident and not by the time before it', () => {
  for (const [during, before] of [
    [200, 2],
    [3, 0],
    [0.4, 0],
    [110, 100],
  ] as const) {
    expect(suggested(5, during, before)).toBeGreaterThanOrEqual(before * 5);
    expect(suggested(5, during, before)).toBeLessThan(during * 5);
  }
  expect(suggested(5)).toBe(0);
});

test('a runbook is a web page', () => {
  expect(runbookOf({ runbook_url: 'https://wiki.example/a?b=1' })).toBe('https://wiki.example/a?b=1');
  for (const address of [
    'javascript:alert(1)',
    ' https://x',
    '//x.example',
    'data:text/html,x',
    'https://x/{{ $labels.job }}',
    'http://[',
  ])
    expect(runbookOf({ runbook_url: address })).toBeNull();
});
