import { expect, test, vi } from 'vitest';
import { at, joined, ticks, width } from './scale';

const HOUR = 36e5;
const noon = Date.parse('2026-12-18T12:00:00Z');

test('a range has at most 120 buckets of a round width', () => {
  expect(width({ start: 0, end: HOUR / 2 })).toBe('15s');
  expect(width({ start: 0, end: HOUR })).toBe('30s');
  expect(width({ start: 0, end: 24 * HOUR })).toBe('15m');
  expect(width({ start: 0, end: 5000 * 24 * HOUR })).toBe('1w');
});

test('marks of the axis are round in the zone, not in UTC', () => {
  expect(ticks({ start: noon, end: noon + HOUR / 2 }, 'Asia/Seoul').map((tick) => tick.text)).toEqual([
    '21:00',
    '21:05',
    '21:10',
    '21:15',
    '21:20',
    '21:25',
  ]);
  const days = ticks({ start: noon, end: noon + 4 * 24 * HOUR }, 'Asia/Seoul');
  expect(days.map((tick) => tick.text)).toContain('19 Dec 2026');
  expect(ticks({ start: noon, end: noon + HOUR }, 'Asia/Kathmandu')[0]?.text).toBe('17:50');
});

test('marks too near to each other become one', () => {
  const range = { start: 0, end: 1000 };
  const marks = [
    { time: 500, text: 'b 2' },
    { time: 100, text: 'a 1' },
    { time: 550, text: 'c 3' },
  ];
  expect(joined(marks, range, (more) => `and ${more} more`)).toEqual([
    { time: 100, text: 'a 1' },
    { time: 500, text: 'b 2 and 1 more' },
  ]);
  vi.stubGlobal('matchMedia', () => ({ matches: true }));
  expect(joined(marks, range, (more) => `+${more}`).map(({ text }) => text)).toEqual(['a 1 +2', '', '']);
  vi.unstubAllGlobals();
  expect(at(2000, range)).toBe(1);
});
