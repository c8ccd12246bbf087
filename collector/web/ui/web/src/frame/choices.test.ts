import { expect, test } from 'vitest';
import type { Message, Name } from '../lib/names';
import { choices } from './choices';

const parameters = (address = '') => Object.fromEntries(new URL(address, 'http://localhost').searchParams);

const CHARGE: Message = {
  text: 'charge ch_<_> failed',
  exception_id: null,
  service: 'payment',
  count: 368,
  last_seen: '2027-01-05T09:30:00Z',
  has_all_words: true,
  query: { signal: 'logs', q: 'service=payment message:"failed"' },
  start: '2027-01-05T09:00:00Z',
  end: '2027-01-05T09:30:00.001Z',
};

test.each([
  ['level:error', 'level:error'],
  ['service=cart timeout', 'service=cart timeout'],
  ['duration > 1s', 'duration > 1s'],
  ['"disk full"', '"disk full"'],
  ['timeout OR refused', 'timeout OR refused'],
  ['disk full', '"disk full"'],
  ['ValueError: card expired', '"ValueError: card expired"'],
  ['GET http://cart/items', '"GET http://cart/items"'],
])('%s is searched as %s', (typed, q) => {
  expect(parameters(choices(typed, [], [], [])[0]?.address).q).toBe(q);
});

test('a message opens its exact search over the time of its records', () => {
  const [first] = choices('charge failure', [], [CHARGE], []);
  expect(first).toMatchObject({ kind: 'message', name: 'charge ch_… failed', page: '/logs' });
  expect(first?.about).toMatch(/^payment · 368 times, last at /);
  expect(parameters(first?.address)).toEqual({ q: CHARGE.query.q, start: '2027-01-05T09:00:00.000Z', end: CHARGE.end });
});

test('a message that lacks a word comes after the search for the text', () => {
  const list = choices('charge declined', [], [{ ...CHARGE, has_all_words: false }], []);
  expect(list.map((choice) => choice.kind)).toEqual(['search', 'message']);
});

test('a counter opens with a window that follows the step', () => {
  const queries = [{ signal: 'metrics', q: 'sum by (job) (rate(jobs_total[5m]))' }];
  const [first] = choices('jobs', [{ kind: 'metric', name: 'jobs_total', queries } as Name], [], []);
  expect(parameters(first?.address).q).toBe('sum by (job) (rate(jobs_total[5m + step()]))');
});
