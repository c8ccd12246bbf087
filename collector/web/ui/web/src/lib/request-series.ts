// Requests over time, in equal buckets: of every service, or of one service and its operations.
import { get } from '../api/client';
import { rangeParams, type Range } from '../frame/range';
import { zone } from '../frame/time';
import { width, widthMs } from './scale';
import { tableOfSpans } from './spans';

/** One value for each bucket. Percentiles are nanoseconds, and null without requests. */
export interface Series {
  all: number[];
  errors: number[];
  slow: number[];
  p50: (number | null)[];
  p95: (number | null)[];
  p99: (number | null)[];
}

export interface Course {
  /** When the first bucket starts, and the width of each, in milliseconds. */
  start: number;
  interval: number;
  services: Map<string, Series>;
  operations: Map<string, Series>;
  cutShort: string | null;
}

export const within = (range: Range) => ({ ...rangeParams(range), tz: zone() });

/** Both stores count requests by the minute ahead of time. Beyond half an hour, finer buckets would read too many spans. */
export function seriesWidth(range: Range, most: number): string {
  const step = width(range, most);
  return range.end - range.start > 1_800_000 && widthMs(step) < 60_000 ? '1m' : step;
}

/** Loads at most about `most` buckets. With a service, its operations come too. `q` selects spans. */
export async function courseOf(
  range: Range,
  most: number,
  signal: AbortSignal,
  service?: string,
  q?: string,
): Promise<Course> {
  const step = seriesWidth(range, most);
  const response = await get('/api/v1/services/series', { interval: step, ...within(range), service, q }, signal);
  const interval = widthMs(step);
  const start = Math.floor(range.start / interval) * interval;
  const length = Math.max(1, Math.ceil((range.end - start) / interval));
  const placed = (named: typeof response.services) =>
    new Map(
      Object.entries(named).map(([name, buckets]): [string, Series] => {
        const byPlace = new Map(
          buckets.map((bucket) => [Math.round((Date.parse(bucket.start) - start) / interval), bucket]),
        );
        const each = Array.from({ length }, (_, place) => byPlace.get(place));
        const counts = (key: 'requests' | 'errors' | 'slow') => each.map((bucket) => bucket?.[key] ?? 0);
        const durations = (key: 'p50_nano' | 'p95_nano' | 'p99_nano') => each.map((bucket) => bucket?.[key] ?? null);
        return [
          name,
          {
            all: counts('requests'),
            errors: counts('errors'),
            slow: counts('slow'),
            p50: durations('p50_nano'),
            p95: durations('p95_nano'),
            p99: durations('p99_nano'),
          },
        ];
      }),
    );
  return {
    start,
    interval,
    services: placed(response.services),
    operations: placed(response.operations),
    cutShort: response.cut_short,
  };
}

/** Counts the spans that match a query in the buckets of {@link courseOf}. */
export async function countsOf(q: string, range: Range, most: number, signal: AbortSignal): Promise<number[]> {
  const step = seriesWidth(range, most);
  const interval = widthMs(step);
  const first = Math.floor(range.start / interval);
  // Buckets begin at multiples of their width since 1970, which a zone would move.
  const rows = rowsOf(
    await tableOfSpans({ q: `${q} | stats count() as n by ${interval / 1000}s`, ...rangeParams(range) }, signal),
  );
  const counts = new Map(
    rows.map(({ time, n }) => [Math.floor(Date.parse(String(time)) / interval) - first, Number(n)]),
  );
  return Array.from(
    { length: Math.max(1, Math.ceil(range.end / interval) - first) },
    (_, place) => counts.get(place) ?? 0,
  );
}

/** The figures since a fault began are compared with those before it. Without one, a range is compared with the one before. */
export function stretches(range: Range, fault: { since: string } | undefined): { shown: Range; earlier: Range } {
  const length = range.end - range.start;
  const since = fault ? Date.parse(fault.since) : range.start;
  const isWithin = since > range.start;
  return {
    shown: { start: Math.max(range.start, since), end: range.end },
    earlier: isWithin ? { start: range.start, end: since } : { start: range.start - length, end: range.start },
  };
}

/** Whether a 95th percentile is much higher than an earlier one. */
export const isSlower = (now: number | null | undefined, before: number | null | undefined) =>
  (now ?? 0) > 2 * (before || Infinity);

/** The rows of a table by the names of its columns. */
export function rowsOf({ columns, rows }: { columns: string[]; rows: unknown[] }): Record<string, unknown>[] {
  return (rows as unknown[][]).map((row) => Object.fromEntries(columns.map((column, index) => [column, row[index]])));
}
