// Asks the query API of Prometheus, which the collector speaks, and makes of its answers what is drawn.
import { ask } from '../../api/client';
import type { Range } from '../../frame/range';
import { width, widthMs } from '../../parts/scale';

/** Points across a chart: one for every three pixels or so. */
const POINTS = 360;

export interface Metric {
  name: string;
  type: string;
  help: string;
}

export type Labels = Record<string, string>;

export interface Line {
  labels: Labels;
  /** One for each time; null where there is none. */
  values: (number | null)[];
}

export interface Shown {
  /** Seconds since 1970. */
  times: number[];
  step: string;
  lines: Line[];
  /** What the server says of the answer. */
  notes: string[];
}

export interface Example {
  time: number;
  value: number;
  trace: string;
}

interface Frame<T> {
  data: T;
  warnings?: string[];
  infos?: string[];
}

/** All metrics of the range, with what their senders say of them. */
export async function metrics({ start }: Range, signal: AbortSignal): Promise<Metric[]> {
  const [names, said] = (await Promise.all([
    ask('/api/v1/label/__name__/values', { start: start / 1000 }, signal),
    ask('/api/v1/metadata', {}, signal),
  ])) as [Frame<string[]>, Frame<Record<string, { type: string; help: string }[]>>];
  return group(names.data, said.data);
}

/** The series of a histogram or a summary are one metric. */
export function group(names: string[], said: Record<string, { type: string; help: string }[]>): Metric[] {
  const found = new Map<string, Metric>();
  for (const name of names) {
    const whole = name.replace(/_(bucket|sum|count)$/, '');
    const [known, metric] = said[whole] ? [said[whole][0], whole] : [said[name]?.[0], name];
    // What came by remote write says nothing of itself, but its buckets are there.
    const type = known?.type ?? (names.includes(`${whole}_bucket`) ? 'histogram' : name.endsWith('_total') ? 'counter' : '');
    const called = type === 'histogram' || type === 'summary' ? whole : metric;
    found.set(called, { name: called, type, help: known?.help ?? '' });
  }
  return [...found.values()];
}

/** The question that most people have of a metric of this type. */
export function usualQuery({ name, type }: Metric): string {
  if (type === 'counter') return `sum by (job) (rate(${name}[5m]))`;
  if (type === 'histogram') return `histogram_quantile(0.95, sum by (job, le) (rate(${name}_bucket[5m])))`;
  return name;
}

export async function chart(query: string, range: Range, signal: AbortSignal): Promise<Shown> {
  const step = width(range, POINTS);
  const wide = widthMs(step) / 1000;
  // Whole steps, so that the curve does not tremble when it is asked again.
  const [start, end] = [Math.ceil(range.start / 1000 / wide) * wide, Math.floor(range.end / 1000 / wide) * wide];
  const answer = (await ask('/api/v1/query_range', { query, start, end: Math.max(start, end), step: wide }, signal)) as Frame<{
    result: { metric: Labels; values: [number, string][] }[];
  }>;
  const times = Array.from({ length: Math.max(1, Math.round((end - start) / wide) + 1) }, (_, index) => start + index * wide);
  const lines = answer.data.result.map(({ metric, values }) => {
    const line: Line = { labels: metric, values: Array<number | null>(times.length).fill(null) };
    for (const [time, value] of values) line.values[Math.round((time - start) / wide)] = numberOf(value);
    return line;
  });
  return { times, step, lines, notes: [...(answer.warnings ?? []), ...(answer.infos ?? [])] };
}

/** Measured values that a trace belongs to, the newest of each bucket. */
export async function examples(query: string, { start, end }: Range, signal: AbortSignal): Promise<Example[]> {
  const answer = (await ask('/api/v1/query_exemplars', { query, start: start / 1000, end: end / 1000 }, signal)) as Frame<
    { exemplars: { labels: Labels; value: string; timestamp: number }[] }[]
  >;
  const all = answer.data.flatMap(({ exemplars }) =>
    exemplars.flatMap(({ labels, value, timestamp }) => (labels.trace_id ? [{ time: timestamp, value: Number(value), trace: labels.trace_id }] : [])),
  );
  // Services that measure one request give one example each; one ring leads to its trace.
  return [...new Map(all.map((example) => [example.trace, example])).values()];
}

/** What no chart can draw is a gap. */
function numberOf(text: string): number | null {
  const number = Number(text);
  return Number.isFinite(number) ? number : null;
}

/** Labels that all series have alike, and those in which they differ. */
export function split(lines: Line[]): { same: [string, string][]; differing: string[] } {
  const names = [...new Set(lines.flatMap(({ labels }) => Object.keys(labels)))];
  const first = lines[0]?.labels ?? {};
  const isSame = (name: string) => lines.every(({ labels }) => labels[name] === first[name]);
  return { same: names.filter(isSame).map((name) => [name, first[name] ?? '']), differing: names.filter((name) => !isSame(name)) };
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
