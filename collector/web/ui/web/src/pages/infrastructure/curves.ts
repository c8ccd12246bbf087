// The lines of a chart of a host, a workload or a pod. The server writes the queries.
import type { Range } from '../../frame/range';
import { followingStep } from '../../lib/histogram-queries';
import type { Details } from '../../lib/infrastructure';
import { queryRange, timesOf, type Measured } from '../../lib/samples';

export type ChartQueries = Details['charts'][number];

export interface Curve {
  measurement: string;
  /** The values of its legend's labels. */
  names: string[];
  labels: Record<string, string>;
  values: (number | null)[];
  /** It is what the other lines may reach, and is drawn dashed. */
  isBound: boolean;
}

export interface Curves {
  times: number[];
  lines: Curve[];
  /** How many lower lines are left out. */
  left: number;
}

const POINTS = 120;
/** As many as there are colours. */
const LINES_MAX = 8;

export const isBound = (measurement: string) => measurement.endsWith('_limit') || measurement === 'desired_pods';
const peak = ({ values }: Curve) => Math.max(0, ...values.map((value) => value ?? 0));

export async function curvesOf({ queries }: ChartQueries, range: Range, signal: AbortSignal): Promise<Curves> {
  const times = timesOf(range, POINTS);
  const step = (times[1] ?? 0) - (times[0] ?? 0);
  const results = await Promise.all(queries.map(({ q }) => queryRange(followingStep(q, step), times, signal)));
  return arranged(queries, results, times);
}

/** Keeps the highest lines, in the order of their names so that colours stay. Their bounds follow, and equal ones become one. */
export function arranged(queries: ChartQueries['queries'], results: Measured[][], times: number[]): Curves {
  const all = queries.flatMap(({ measurement, legend }, index) =>
    (results[index] ?? []).map(({ metric, values }): Curve => {
      const byTime = new Map(values.map(([time, value]) => [time, Number(value)]));
      return {
        measurement,
        names: legend.map((label) => metric[label] ?? '').filter(Boolean),
        labels: metric,
        values: times.map((time) => (Number.isFinite(byTime.get(time)) ? (byTime.get(time) ?? null) : null)),
        isBound: isBound(measurement),
      };
    }),
  );
  const keyOf = ({ names }: Curve) => names.join(' ');
  const measured = all.filter((curve) => !curve.isBound);
  const lines = measured
    .map((curve) => ({ curve, highest: peak(curve) }))
    .sort((a, b) => b.highest - a.highest)
    .slice(0, LINES_MAX)
    .map(({ curve }) => curve)
    .sort((a, b) => keyOf(a).localeCompare(keyOf(b)) || a.measurement.localeCompare(b.measurement));
  const shown = new Set(lines.map(keyOf));
  const bounds: Curve[] = [];
  for (const curve of all) {
    if (!curve.isBound || (lines.length > 0 && curve.names.length > 0 && !shown.has(keyOf(curve)))) continue;
    const same = bounds.find((bound) => bound.measurement === curve.measurement && agree(bound, curve));
    if (same) same.values = same.values.map((value, index) => value ?? curve.values[index] ?? null);
    else bounds.push({ ...curve, names: [] });
  }
  return { times, lines: [...lines, ...bounds.slice(0, LINES_MAX)], left: measured.length - lines.length };
}

/** Whether two lines are equal wherever both have a value. */
const agree = (a: Curve, b: Curve) =>
  a.values.every((value, index) => value === null || value === (b.values[index] ?? value));

/** Leaves out what the names of all lines share: the pod on its own page, or the ReplicaSet on that of a workload. */
export function shortNames(lines: Curve[]): string[] {
  const named = lines.filter(({ names }) => names.length > 0);
  const differs = (index: number) => named.some(({ names }) => names[index] !== named[0]?.names[index]);
  const whole = lines.map(({ names }) => {
    const own = names.filter((_, index) => differs(index));
    return (own.length > 0 ? own : names.slice(-1)).join(' / ');
  });
  // Only the lines of containers have two names, of which the first is the pod's.
  const shared = named[0]?.names.length === 2 && differs(0) ? sharedStart(named.map(({ names }) => names[0] ?? '')) : 0;
  return whole.map((name) => (name && shared > 0 ? `…${name.slice(shared)}` : name));
}

/** The length of the words that all names begin with, up to a dash. */
function sharedStart(names: string[]): number {
  const [first = ''] = names;
  const dashes = [...first.matchAll(/-/g)].map(({ index }) => index);
  return dashes.findLast((end) => names.every((name) => name.startsWith(first.slice(0, end + 1)))) ?? 0;
}
