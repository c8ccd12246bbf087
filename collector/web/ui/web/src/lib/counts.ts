// What is counted over the matches of a query: bars over time, tables, the values of a field, and the fields.
import { get, type Params } from '../api/client';
import { rangeParams, type Range } from '../frame/range';
import { zone } from '../frame/time';
import type { Signal } from './compare-link';
import { and } from './query-syntax';
import { within } from './request-series';
import { width, widthMs, type Bar } from './scale';
import { tableOfSpans } from './spans';

export interface Query {
  q: string;
  range: Range;
}

export function params({ q, range }: Query): Params {
  return { q, ...within(range) };
}

export interface Counts {
  bars: Bar[];
  interval: number;
  matched: number;
  cutShort: string | null;
}

export async function histogram(query: Query, signal: AbortSignal): Promise<Counts> {
  const response = await get('/api/v1/logs/histogram', { ...params(query), interval: width(query.range) }, signal);
  const bars = response.buckets.map(({ start, count, levels }) => ({
    start: Date.parse(start),
    all: count,
    errors: (levels.error ?? 0) + (levels.fatal ?? 0),
    warnings: levels.warn ?? 0,
  }));
  return { bars, interval: response.interval_ms, matched: response.matched, cutShort: response.cut_short };
}

/** Spans over time, those that failed below the line. `total` is null if not all were counted. */
export async function spansOverTime(
  q: string,
  range: Range,
  signal: AbortSignal,
): Promise<{ bars: Bar[]; interval: number; total: number | null; cutShort: string | null }> {
  const step = width(range);
  const response = await tableOfSpans(
    { q: `${q || '*'} | stats count() as n by status, ${step}`, ...rangeParams(range), tz: zone() },
    signal,
  );
  const [time, status, n] = ['time', 'status', 'n'].map((name) => response.columns.indexOf(name)) as [
    number,
    number,
    number,
  ];
  const bars = new Map<number, Bar>();
  for (const row of response.rows as unknown[][]) {
    const start = Date.parse(String(row[time]));
    const bar = bars.get(start) ?? { start, all: 0, errors: 0, warnings: 0 };
    bar.all += Number(row[n]);
    if (row[status] === 'error') bar.errors += Number(row[n]);
    bars.set(start, bar);
  }
  const sorted = [...bars.values()].sort((a, b) => a.start - b.start);
  const total = response.cut_short ? null : sorted.reduce((sum, { all }) => sum + all, 0);
  return { bars: sorted, interval: widthMs(step), total, cutShort: response.cut_short };
}

/** A table made by pipes, or records that came through them. */
export function table(source: Signal, query: Query, signal: AbortSignal, limit = 1000) {
  return get(`/api/v1/${source}/query`, { ...params(query), limit }, signal);
}

const LEVELS = ['fatal', 'error', 'warn', 'info', 'debug', 'trace', 'null'];

export interface FacetValue {
  value: unknown;
  count: number;
  errors: number;
}

/** The values of a field that are listed. */
const FACET_VALUES_MAX = 100;
/** The most rows that the server gives. */
const ROWS_MAX = 10_000;

export interface Facet {
  values: FacetValue[];
  /** Rarer values are left out. */
  hasMore: boolean;
  cutShort: string | null;
}

/** The most frequent values of a field, with the errors of each. The server ranks them, since it lists only some. */
export async function facet(source: Signal, query: Query, field: string, signal: AbortSignal): Promise<Facet> {
  const ranked = async (q: string, limit: number) => {
    const counted = `${q} | stats count() as n by ${field} as "value" | sort by n desc`;
    const response = await table(source, { ...query, q: counted }, signal, limit);
    const rows = 'rows' in response ? (response.rows as [value: unknown, count: number][]) : [];
    return { rows, hasMore: 'has_more' in response && response.has_more, cutShort: response.cut_short };
  };
  const { rows, hasMore, cutShort } = await ranked(query.q, FACET_VALUES_MAX);
  const failed = rows.length > 0 ? (await ranked(and(query.q, 'level>=error'), ROWS_MAX)).rows : [];
  const errors = new Map(failed.map(([value, count]) => [JSON.stringify(value), count]));
  // Records may arrive between the two queries.
  const values = rows.map(([value, count]) => ({
    value,
    count,
    errors: Math.min(count, errors.get(JSON.stringify(value)) ?? 0),
  }));
  if (field === 'level') values.sort((a, b) => LEVELS.indexOf(String(a.value)) - LEVELS.indexOf(String(b.value)));
  return { values, hasMore, cutShort };
}

export function fields(source: Signal, query: Query, signal?: AbortSignal) {
  return get(`/api/v1/${source}/fields`, { ...params(query), limit: 200 }, signal);
}
