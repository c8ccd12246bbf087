import { expect, test } from 'vitest';
import { causesOf, type RefusedRequest } from './refused';

const line = (reason: string, requests: number, path = '/v1/logs'): RefusedRequest => ({
  reason,
  requests,
  path,
  time: '2026-12-22T16:00:00Z',
  first_time: '2026-12-22T16:00:00Z',
  tenant: 'default',
  protocol: 'http',
  address: '10.0.0.7',
  agent: 'x',
  message: 'm',
  remedy: 'r',
});

test('what the ledger counted and what is known of the newest become one list of causes', () => {
  const counted = [
    { signal: 'logs', reason: 'quota', requests: 900, bytes: 1 },
    { signal: 'logs', reason: 'unsupported', requests: 3, bytes: 0 },
    { signal: 'spans', reason: 'unsupported', requests: 2, bytes: 0 },
  ];
  const causes = causesOf(counted, [
    line('unknown_path', 4),
    line('unsupported', 3),
    line('unsupported', 1, '/v1/traces'),
  ]);
  expect(causes.map(({ reason, requests, lines }) => [reason, requests, lines.length])).toEqual([
    ['unknown_path', 4, 1],
    ['unsupported', 5, 2],
    ['quota', 900, 0],
  ]);
});
