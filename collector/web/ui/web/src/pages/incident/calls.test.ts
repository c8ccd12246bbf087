import { expect, test } from 'vitest';
import { recentSide } from './calls';

/** The starts of the ranges that are requested, if each has this many calls. */
async function requested(start: string, calls: number): Promise<string[]> {
  const starts: string[] = [];
  await recentSide({ start, end: '2026-12-31T00:00:00Z' }, async (time) => {
    starts.push(time.start.slice(0, 13));
    return { steps: [{ role: 'call' as const, all: [calls, calls] as [number, number] }] };
  });
  return starts;
}

test('a long baseline is compared by its last day, or by its last week if that day was quiet', async () => {
  expect(await requested('2026-12-01T00:00:00Z', 5000)).toEqual(['2026-12-30T00']);
  expect(await requested('2026-12-01T00:00:00Z', 3)).toEqual(['2026-12-30T00', '2026-12-24T00']);
  expect(await requested('2026-12-30T23:00:00Z', 3)).toEqual(['2026-12-30T23']);
});
