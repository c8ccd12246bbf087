import { expect, test } from 'vitest';
import { partsOf, pathToKeep } from './views';

test('a view keeps query, columns and zone, and a range that moves on goes on moving', () => {
  const kept = pathToKeep(
    '/logs',
    new URLSearchParams('q=level:error 결제&since=1h&columns=user&open=17_4&around=17_4'),
    'Asia/Seoul',
  );
  expect(kept).toBe('/ui/logs?q=level%3Aerror+%EA%B2%B0%EC%A0%9C&since=1h&columns=user&tz=Asia%2FSeoul');
  expect(partsOf({ name: 'x', path: kept })).toEqual({
    path: '/logs',
    query: 'level:error 결제',
    start: null,
    since: '1h',
  });
  expect(pathToKeep('/services', new URLSearchParams(), 'UTC')).toBe('/ui/services?tz=UTC');
});

test('an open record stays open where the time stands still', () => {
  const fixed = new URLSearchParams({ start: '2026-12-22T16:00:00Z', end: '2026-12-22T17:00:00Z', open: '17_4' });
  expect(pathToKeep('/logs', fixed, 'UTC')).toContain('open=17_4');
});
