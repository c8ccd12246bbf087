// When messages are new, and when the records of a range begin.
import { get } from '../api/client';
import { rangeParams, type Range } from '../frame/range';
import { width } from './scale';

/**
 * When a pattern began, if the first tenth of what there is lacks it; null when it was there before. `begun` is when any
 * record of the range was there first: in a young store everything would be new.
 */
export function newSince(trend: number[], starts: number[], begun: number): number | null {
  const from = starts.findLastIndex((start) => start <= begun);
  const first = trend.findIndex((count) => count > 0);
  const total = trend.reduce((sum, count) => sum + count, 0);
  return total >= 3 && first - Math.max(0, from) >= Math.max(2, (trend.length - from) / 10)
    ? (starts[first] ?? null)
    : null;
}

/** When the first record of a range came, whatever the query; the width of a bucket is near enough. */
export async function firstOf(range: Range, signal: AbortSignal): Promise<number> {
  const response = await get('/api/v1/logs/histogram', { ...rangeParams(range), interval: width(range, 60) }, signal);
  return Date.parse(response.buckets.find((bucket) => bucket.count > 0)?.start ?? new Date(range.end).toISOString());
}

/** How long a message must have been absent to be called new. */
const ABSENT_MS = 7 * 86_400_000;

/** Whether a query certainly has no match in the week before a range. */
export async function wasAbsent(q: string, { start }: Range, signal: AbortSignal): Promise<boolean> {
  const response = await get(
    '/api/v1/logs/search',
    { q, ...rangeParams({ start: start - ABSENT_MS, end: start }), limit: 1 },
    signal,
  );
  return response.records.length === 0 && !response.cut_short;
}
