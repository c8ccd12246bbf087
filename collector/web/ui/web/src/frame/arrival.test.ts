import { expect, test } from 'vitest';
import { covering, firstPage } from './arrival';

test('the first page is that of the signal that is stored', () => {
  const of = (stored: Record<string, number>): string => firstPage(new Map(Object.entries(stored)));
  expect([of({ logs: 0 }), of({ metrics: 1 }), of({ metrics: 1, logs: 1 }), of({ logs: 1, spans: 1 })]).toEqual([
    '/welcome',
    '/metrics',
    '/logs',
    '/services',
  ]);
});

test('the range covers what arrived, however old or far ahead', () => {
  const now = Date.parse('2027-01-05T12:00:00Z');
  const hours = (first: number, last: number): object => covering(now + first * 36e5, now + last * 36e5, now);
  expect(hours(0, 0)).toMatchObject({ since: '15m' });
  expect(hours(-3, -2)).toMatchObject({ since: '6h' });
  expect(hours(1, 1)).toMatchObject({ start: '2027-01-05T11:59:00.000Z', end: '2027-01-05T13:01:00.000Z' });
  expect(hours(-2400, -2400)).toMatchObject({ start: '2026-09-27T11:59:00.000Z', end: '2026-09-27T12:01:00.000Z' });
});
