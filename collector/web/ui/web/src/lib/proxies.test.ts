import { expect, test } from 'vitest';
import { refusalOf, refusedCalls, roleOf, troubleOf } from './proxies';
import type { Graph, Span } from './spans';

test('a known refusal is described, and an unknown one is not', () => {
  expect(refusalOf('no_healthy_host')).toBe('refused by the proxy: no healthy host');
  for (const other of ['constructor', '<b>', null, 7]) expect(refusalOf(other)).toBe('');
  expect(roleOf({ resource: { 'outrigger.proxy': 'inbound' } } as unknown as Span)).toBe('sidecar in');
  expect(roleOf({} as Span)).toBe('');
});

test('refused calls are added up at their callee', () => {
  const edge = (from: string, to: string, requests: number) => ({
    from,
    to,
    proxy: { refused: requests ? [{ reason: 'circuit_breaker', requests }] : [] },
  });
  const edges = [
    edge('web', 'pay', 4),
    edge('cart', 'pay', 3),
    edge('mail', 'pay', 0),
    edge('web', 'cart', 0),
    { from: 'pay', to: 'db' },
  ];
  expect([...refusedCalls(edges as Graph['edges'])]).toEqual([['pay', { calls: 7, callers: ['web', 'cart'] }]]);
});

test('refusals of all kinds are added up beside the retries', () => {
  const refused = [
    { reason: 'rate_limit' as const, requests: 2 },
    { reason: 'no_route' as const, requests: 3 },
  ];
  expect(troubleOf({ requests: 9, retries: 1, refused, p50_nano: null, p95_nano: null, is_only_source: false })).toBe(
    '5 refused, 1 retry',
  );
  expect(troubleOf(undefined)).toBe('');
});
