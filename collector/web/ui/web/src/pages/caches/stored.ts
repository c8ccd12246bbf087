// The past of a cache, from the metrics that a cache-proxy stores in the tenant. A cache belongs to no environment, so the selected one
// does not apply.
import { getJson, UNLIMITED } from '../../api/client';
import type { Range } from '../../frame/range';
import type { Unit } from '../../lib/panels';
import { timesOf, type Measured } from '../../lib/samples';

const POINTS = 120;
const COMMANDS = 'outrigger_cache_commands_total';

export type ChartName = 'requests' | 'reads' | 'hits' | 'memory' | 'keys' | 'removed';

interface Definition {
  name: ChartName;
  unit: Unit;
  /** The label whose values name its lines. */
  legend?: string;
  query: (window: number) => string;
}

/** A remote cache-proxy reports once a minute, so it needs the longer window. */
const rate = (selector: string, window: number) => `rate(${selector}[${window}s]) or rate(${selector}[${window * 3}s])`;
const reads = (results: string, window: number) =>
  `sum(${rate(`outrigger_cache_reads_total{namespace="_all", result=~"${results}"}`, window)})`;
/** Before a backend, the hits are those of the near cache if there is one. */
const hitShare = (window: number) =>
  `${reads('near_hit|joined', window)} / ${reads('near_hit|near_miss|joined', window)} or ${reads('hit', window)} / ${reads('hit|miss', window)}`;
const commands = (window: number) => `sum by (outcome) (${rate(COMMANDS, window)})`;

const HITS: Definition = { name: 'hits', unit: 'ratio', query: hitShare };
/** The cache-proxy knows only the reads of a backend, and neither its keys nor its memory. */
const BACKEND_CHARTS: Definition[] = [
  {
    name: 'reads',
    unit: 'per_second',
    legend: 'result',
    query: (window) => `sum by (result) (${rate('outrigger_cache_reads_total{namespace="_all"}', window)})`,
  },
  HITS,
];
const CHARTS: Definition[] = [
  { name: 'requests', unit: 'per_second', legend: 'outcome', query: commands },
  HITS,
  { name: 'memory', unit: 'bytes', query: () => 'sum(outrigger_cache_bytes{namespace="_all"})' },
  { name: 'keys', unit: 'count', query: () => 'sum(outrigger_cache_keys)' },
  {
    name: 'removed',
    unit: 'per_second',
    legend: 'reason',
    query: (window) => `sum by (reason) (${rate('outrigger_cache_removed_keys_total', window)})`,
  },
];

export interface StoredChart {
  name: ChartName;
  unit: Unit;
  query: string;
  /** `key` is the value of the legend's label; empty for the only line. */
  lines: { key: string; values: (number | null)[] }[];
}

/** Loads the charts that have data. */
export async function history(
  { hasBackend }: { hasBackend: boolean },
  range: Range,
  signal: AbortSignal,
): Promise<{ times: number[]; charts: StoredChart[] }> {
  const times = timesOf(range, POINTS);
  const [start = 0, next = start + 60] = times;
  const step = next - start;
  const charts = (hasBackend ? BACKEND_CHARTS : CHARTS).map(
    async ({ name, unit, legend = '', query: queryOf }): Promise<StoredChart> => {
      const params = { query: queryOf(Math.max(60, step)), start, end: times.at(-1), step };
      const { data } = (await getJson('/api/v1/query_range', params, signal, UNLIMITED)) as {
        data: { result: Measured[] };
      };
      const lines = data.result.map(({ metric, values }) => {
        const byTime = new Map(values.map(([time, value]) => [time, Number(value)]));
        const placed = times.map((time) => byTime.get(time) ?? NaN);
        return { key: metric[legend] ?? '', values: placed.map((value) => (Number.isFinite(value) ? value : null)) };
      });
      return {
        name,
        unit,
        query: queryOf(60),
        lines: lines.filter(({ values }) => values.some((value) => value !== null)),
      };
    },
  );
  return { times, charts: (await Promise.all(charts)).filter(({ lines }) => lines.length > 0) };
}

export interface MinuteRates {
  reads: number;
  writes: number;
  hits: number | null;
}

/** The rates of the minute before now; null if it had no requests, or has no metrics. */
export async function storedMinute(signal: AbortSignal): Promise<MinuteRates | null> {
  const load = async (query: string) => {
    const { data } = (await getJson('/api/v1/query', { query }, signal, UNLIMITED)) as {
      data: { result: { metric: Record<string, string>; value: [number, string] }[] };
    };
    return new Map(data.result.map(({ metric, value }) => [metric.outcome ?? '', Number(value[1])]));
  };
  const [byOutcome, shares] = await Promise.all([load(commands(60)), load(hitShare(60))]);
  const reads = byOutcome.get('read') ?? 0;
  const writes = (byOutcome.get('write') ?? 0) + (byOutcome.get('other') ?? 0);
  const hits = shares.get('') ?? NaN;
  return reads + writes > 0 ? { reads, writes, hits: Number.isFinite(hits) ? hits : null } : null;
}
