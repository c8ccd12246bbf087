// Runs PromQL over a range, and converts the response for curves and heatmaps.
import { getJson } from '../api/client';
import type { Range } from '../frame/range';
import { ofClassic, ofNative, type Distribution, type Native } from './buckets';
import { isPerStep, unitOf } from './histogram-queries';
import type { Labels, Line } from './lines';
import { width, widthMs } from './scale';

/** Points across a chart: one for every three pixels or so. */
const POINTS = 360;
/** Columns of a heatmap, on a wide screen and on a narrow one. */
const COLUMNS = { wide: 120, narrow: 40 };
/** More curves are no picture. */
export const DRAWN = 60;

export interface Histograms {
  /** Where each column ends, in seconds since 1970. */
  times: number[];
  /** In seconds. */
  step: number;
  all: Distribution[];
}

export interface Shown {
  query: string;
  /** Seconds since 1970. */
  times: number[];
  step: string;
  lines: Line[];
  histograms: Histograms;
  /** The server's notes on the result. */
  notes: string[];
  /** The same curves at an earlier time, moved to the present. */
  past?: Pick<Shown, 'times' | 'lines'>;
}

export interface Frame<T> {
  data: T;
  warnings?: string[];
  infos?: string[];
}

/** With `asCurves`, classic buckets stay the series that they are. */
export async function chart(query: string, range: Range, asCurves: boolean, signal: AbortSignal): Promise<Shown> {
  const columns = innerWidth > 720 ? COLUMNS.wide : COLUMNS.narrow;
  const load = (step: string) => stepped(query, range, { step, columns, asCurves }, signal);
  if (!isPerStep(query)) return load(width(range, POINTS));
  const shown = await load(width(range, columns));
  // Steps that are shorter than the interval between samples would make stripes.
  return shown.apart > shown.histograms.step ? load(width({ start: 0, end: shown.apart * 1000 }, 1)) : shown;
}

/** Like {@link chart}, with the curves of `backMs` earlier. */
export async function withPast(
  query: string,
  range: Range,
  asCurves: boolean,
  backMs: number,
  signal: AbortSignal,
): Promise<Shown> {
  const shown = await chart(query, range, asCurves, signal);
  const [first = 0, last = 0] = [shown.times[0], shown.times.at(-1)].map((time) => (time ?? 0) - backMs / 1000);
  if (backMs === 0 || shown.lines.length === 0) return shown;
  const step = widthMs(shown.step) / 1000;
  const response = (await getJson('/api/v1/query_range', { query, start: first, end: last, step }, signal)) as Frame<{
    result: Series[];
  }>;
  const lines = response.data.result.flatMap(({ metric, values }) => {
    const byTime = new Map(values);
    return values
      ? [{ labels: metric, values: shown.times.map((time) => numberOf(byTime.get(time - backMs / 1000))) }]
      : [];
  });
  return { ...shown, past: { times: shown.times, lines } };
}

interface Series {
  metric: Labels;
  values?: [number, string][];
  histograms?: [number, Native][];
}

async function stepped(
  query: string,
  range: Range,
  how: { step: string; columns: number; asCurves: boolean },
  signal: AbortSignal,
): Promise<Shown & { apart: number }> {
  const wide = widthMs(how.step) / 1000;
  // Aligned to whole steps, so that the line does not jitter on refresh. Counts per step include the incomplete last step.
  const [start, end] = [
    Math.ceil(range.start / 1000 / wide) * wide,
    Math[isPerStep(query) ? 'ceil' : 'floor'](range.end / 1000 / wide) * wide,
  ];
  const response = (await getJson(
    '/api/v1/query_range',
    { query, start, end: Math.max(start, end), step: wide },
    signal,
  )) as Frame<{ result: Series[] }>;
  const { result } = response.data;
  const times = Array.from(
    { length: Math.max(1, Math.round((end - start) / wide) + 1) },
    (_, index) => start + index * wide,
  );
  const placed = <T>(samples: [number, T][]) => {
    const byTime = new Map(samples);
    return times.map((time) => byTime.get(time));
  };
  const floats = result.flatMap(({ metric, values }) =>
    values ? [{ labels: metric, values: placed(values).map(numberOf) }] : [],
  );
  const { distributions, others } = how.asCurves ? { distributions: [], others: floats } : ofClassic(floats);
  const natives = result.flatMap(({ metric, histograms }) =>
    histograms ? [ofNative(metric, placed(histograms))] : [],
  );
  // A heatmap has fewer columns than a curve has points. The newest stays.
  const stride = Math.max(1, Math.ceil((times.length - 1) / how.columns));
  const thinned = <T>(all: T[]) => all.filter((_, index) => (all.length - 1 - index) % stride === 0);
  const all = [...natives, ...distributions].map((one) => ({ ...one, columns: thinned(one.columns) }));
  const notes = [...(response.warnings ?? []), ...(response.infos ?? [])];
  const apart = interval(result.map(({ values, histograms }) => (histograms ?? values ?? []).map(([time]) => time)));
  return {
    query,
    times,
    step: how.step,
    lines: others,
    histograms: { times: thinned(times), step: wide * stride, all },
    notes,
    apart,
  };
}

/** The usual distance between the times of these series; 0 if there is none. Single long gaps do not count. */
export function interval(series: number[][]): number {
  const gaps = series
    .flatMap((times) => times.slice(1).map((time, index) => time - (times[index] ?? 0)))
    .sort((a, b) => a - b);
  const median = gaps[gaps.length >> 1] ?? 0;
  const usual = gaps.length < 4 ? [] : gaps.filter((gap) => gap <= median * 2);
  const mean = usual.reduce((sum, gap) => sum + gap, 0) / Math.max(usual.length, 1);
  // A sample that is a little late now and then does not make the interval longer.
  return mean * 0.95;
}

/** What no chart can draw is a gap. */
function numberOf(text: string | undefined): number | null {
  const number = Number(text);
  return Number.isFinite(number) ? number : null;
}

/** Labels that all series have alike, and those in which they differ. */
export function split(lines: { labels: Labels }[]): { same: [string, string][]; differing: string[] } {
  const names = [...new Set(lines.flatMap(({ labels }) => Object.keys(labels)))];
  const first = lines[0]?.labels ?? {};
  const isSame = (name: string) => lines.every(({ labels }) => labels[name] === first[name]);
  return {
    same: names.filter(isSame).map((name) => [name, first[name] ?? '']),
    differing: names.filter((name) => !isSame(name)),
  };
}

/** What tells a series from the others, as PromQL writes it. */
export function nameOf({ labels }: { labels: Labels }, names: string[]): string {
  const own = names.filter((name) => name !== '__name__' && labels[name]).map((name) => `${name}="${labels[name]}"`);
  const metric = names.includes('__name__') ? (labels.__name__ ?? '') : '';
  return own.length > 0 ? `${metric}{${own.join(', ')}}` : metric;
}

export interface Figures {
  last: number | null;
  least: number | null;
  most: number | null;
  mean: number | null;
}

export function figuresOf(values: (number | null)[]): Figures {
  const there = values.filter((value) => value !== null);
  if (there.length === 0) return { last: null, least: null, most: null, mean: null };
  return {
    last: there.at(-1) ?? null,
    least: there.reduce((a, b) => Math.min(a, b)),
    most: there.reduce((a, b) => Math.max(a, b)),
    mean: there.reduce((a, b) => a + b, 0) / there.length,
  };
}

/** The lines that get farthest from zero, in their own order. */
export function farthest(lines: Line[], most: number): Line[] {
  const ranked = lines.map((line) => ({ line, peak: highest([line]) })).sort((a, b) => b.peak - a.peak);
  const kept = new Set(ranked.slice(0, most).map(({ line }) => line));
  return lines.filter((line) => kept.has(line));
}

/** Two queries of unknown units share a scale unless one's values are this many times the other's. */
const APART = 5;

const highest = (curves: Line[]) =>
  curves.reduce(
    (most, { values }) => values.reduce<number>((high, value) => Math.max(high, Math.abs(value ?? 0)), most),
    0,
  );

/** Whether the second query needs a scale of its own. */
export function isApart(queries: [string, string], first: Line[], second: Line[]): boolean {
  if (first.length === 0 || second.length === 0) return false;
  const [one, other] = queries.map(unitOf);
  const [a, b] = [highest(first), highest(second)];
  return one !== other || (one === '' && Math.min(a, b) > 0 && Math.max(a, b) > APART * Math.min(a, b));
}
