import { expect, test } from 'vitest';
import { binarySizeOf, grouped, headersOf, payloadOf, traceOf, type Letter } from './calls';
import { verdictOf } from './flow';

test.each([
  // Depth, oldest age in seconds, published and acknowledged per second.
  [5000, 120, 0, 0, 'stuck'],
  [5000, 120, undefined, 0, 'stuck'],
  [5000, 120, undefined, undefined, undefined],
  [5000, 20, 80, 0, undefined],
  [5000, 20, 80, 5, undefined],
  [5000, 120, 80, 5, 'behind'],
  [5000, 120, 5, 80, undefined],
  [5000, undefined, 5, 5, undefined],
  [3, 1, 80, 78, 'keeping-up'],
  [3, 1, undefined, undefined, undefined],
  [0, undefined, 80, 5, 'keeping-up'],
  [0, undefined, 0, 0, undefined],
])('%s messages of up to %s s, with %s/s in and %s/s out: %s', (depth, age, published, acknowledged, verdict) => {
  const subscription = {
    name: 's',
    depth,
    in_flight: Math.min(depth, 1),
    dead_letters: 0,
    ...(age && { oldest_age_ms: age * 1000 }),
  };
  expect(verdictOf(subscription, { published, acknowledged })).toBe(verdict);
});

const letter = (sequence: number, error: string, more: Partial<Letter> = {}): Letter => ({
  id: `m${sequence}`,
  sequence,
  published_at: '',
  dead_since: '',
  reason: 'rejected',
  error,
  attempts: 1,
  content_type: 'application/json',
  ...more,
});

test('dead letters are grouped by reason and by what stays the same of their errors', () => {
  const groups = grouped([
    letter(1, 'order 17 has no address'),
    letter(2, 'timeout after 30.5 s'),
    letter(3, 'order 4711 has no address\n  at ship (ship.ts:12)'),
    letter(4, 'order 9 has no address', { reason: 'max_attempts' }),
  ]);
  expect(groups.map(({ reason, error, letters }) => [reason, error, letters.length])).toEqual([
    ['rejected', 'order … has no address', 2],
    ['rejected', 'timeout after … s', 1],
    ['max_attempts', 'order … has no address', 1],
  ]);
});

test('a message leads to the trace that it was published in, when it names one', () => {
  const traceparent = '00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01';
  expect(traceOf(letter(1, '', { headers: { traceparent } }))).toBe('4bf92f3577b34da6a3ce929d0e0e4736');
  for (const headers of [undefined, {}, { traceparent: 'javascript:alert(1)' }, { traceparent: { amqp_type: 'S' } }]) {
    expect(traceOf(letter(1, '', headers ? { headers } : {}))).toBeNull();
  }
});

test('a message shows its content type and its headers, and tells a binary payload from text', () => {
  const binary = letter(1, '', { content_type: 'image/png', headers: { id: 'own' }, data_base64: 'AAE=' });
  expect(headersOf(binary)).toBe('id: m1\ncontent-type: image/png\nid: own');
  expect([binary, letter(2, '', { data: 'AAE=' })].map(binarySizeOf)).toEqual([2, undefined]);
});

test('payloads are shown as texts', () => {
  expect(payloadOf(letter(1, '', { data: { order: 7 } }))).toBe('{\n  "order": 7\n}');
  expect(payloadOf(letter(1, '', { data: 'plain' }))).toBe('plain');
  expect(payloadOf(letter(1, '', { data_base64: 'AAE=' }))).toBe('AAE=');
});
