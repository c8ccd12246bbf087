import { expect, test } from 'vitest';
import { countIn, toBuckets } from '../lib/scale';
import { durationsIn, ofDurations } from './selection';

test('bounds of duration become a query that reads back as the same bounds', () => {
  expect(ofDurations({ start: 0, end: 1, atLeast: 1_500_000, below: 70e9 })).toBe('duration>=1.5ms duration<70s');
  for (const bounds of [{ atLeast: 1_500, below: 3e8 }, { atLeast: 1.5e9 }, { below: 7e5 }])
    expect(durationsIn(ofDurations({ start: 0, end: 1, ...bounds }))).toEqual(bounds);
  expect(durationsIn('duration>=1s status:error')).toBeNull();
});

test('a selection covers whole buckets, but stays within the range', () => {
  const range = { start: 105, end: 150 };
  const bars = [103, 113, 123, 133, 143].map((start) => ({ start, all: start }));
  expect(toBuckets({ start: 115, end: 124 }, 103, 10, range)).toEqual({ start: 113, end: 133 });
  expect(toBuckets({ start: 105, end: 150 }, 103, 10, range)).toEqual(range);
  expect(countIn(bars, { start: 105, end: 123 }, 10)).toBe(103 + 113);
});
