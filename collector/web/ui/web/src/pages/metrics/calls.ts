// Lists metrics, labels and exemplars through the collector's Prometheus API.
import { getJson } from '../../api/client';
import type { Range } from '../../frame/range';
import { heatQuery } from '../../lib/histogram-queries';
import type { Example, Labels } from '../../lib/lines';
import type { Frame } from '../../lib/metric-chart';
import { defaultFunction, written, type Metric } from './built';

export type { Metric };

/** All metrics of the range, or those with a series that `selector` matches, with their descriptions. */
export async function metrics({ start, end }: Range, selector: string, signal: AbortSignal): Promise<Metric[]> {
  const [names, metadata] = (await Promise.all([
    getJson('/api/v1/label/__name__/values', { start: start / 1000, end: end / 1000, 'match[]': selector }, signal),
    getJson('/api/v1/metadata', {}, signal),
  ])) as [Frame<string[]>, Frame<Record<string, { type: string; help: string }[]>>];
  return group(names.data, metadata.data);
}

/** The series of a histogram or a summary are one metric. */
export function group(names: string[], metadata: Record<string, { type: string; help: string }[]>): Metric[] {
  const found = new Map<string, Metric>();
  const all = new Set(names);
  for (const name of names) {
    // A native histogram is listed under its own name, and with the classic series that are computed from it.
    const whole = all.has(`${name}_bucket`) ? name : name.replace(/_(bucket|sum|count)$/, '');
    const [known, metric] = metadata[whole] ? [metadata[whole][0], whole] : [metadata[name]?.[0], name];
    // What came by remote write says nothing of itself, but its buckets are there.
    const stated = known?.type === 'unknown' ? undefined : known?.type;
    const type = stated ?? (all.has(`${whole}_bucket`) ? 'histogram' : name.endsWith('_total') ? 'counter' : '');
    const called = type.endsWith('histogram') || type === 'summary' ? whole : metric;
    found.set(called, {
      name: called,
      type,
      help: known?.help ?? '',
      isNative: type.endsWith('histogram') && all.has(called),
    });
  }
  return [...found.values()];
}

/** Counters that are not split by `job`: the collector's own have none, and the modes of a CPU add up to the number of cores. */
const COUNTED_BY: [name: RegExp, labels: string[]][] = [
  [/^traces_spanmetrics_/, ['service']],
  [/^traces_service_graph_/, ['client', 'server']],
  [/^log_records_total/, ['service', 'level']],
  [/^(node_cpu_(guest_)?seconds|windows_cpu_time)_total$/, ['mode']],
  // OpenTelemetry has renamed the label.
  [/^system_cpu_time_/, ['state', 'cpu_mode']],
];

/** The default query for a metric of this type. */
export function usualQuery(metric: Metric): string {
  const { name, type, isNative } = metric;
  if (type === 'histogram') return heatQuery(isNative ? name : `${name}_bucket`);
  if (type === 'gaugehistogram' && !isNative) return `${name}_bucket`;
  const by = COUNTED_BY.find(([pattern]) => pattern.test(name))?.[1] ?? ['job'];
  return written({ metric, filters: [], by, fn: defaultFunction(metric, []) });
}

/** The most values that are offered for a label. */
export const VALUES_MAX = 1000;

async function listOf(route: string, selector: string, { start, end }: Range, signal: AbortSignal): Promise<string[]> {
  const params = { 'match[]': selector, start: start / 1000, end: end / 1000, limit: VALUES_MAX };
  return ((await getJson(`/api/v1/${route}`, params, signal)) as Frame<string[]>).data;
}

export const labelNames = (selector: string, range: Range, signal: AbortSignal) =>
  listOf('labels', selector, range, signal);
export const labelValues = (selector: string, label: string, range: Range, signal: AbortSignal) =>
  listOf(`label/${label}/values`, selector, range, signal);

/** Measured values that a trace belongs to. */
export async function examples(query: string, { start, end }: Range, signal: AbortSignal): Promise<Example[]> {
  const response = (await getJson(
    '/api/v1/query_exemplars',
    { query, start: start / 1000, end: end / 1000 },
    signal,
  )) as Frame<{ seriesLabels: Labels; exemplars: { labels: Labels; value: string; timestamp: number }[] }[]>;
  return response.data.flatMap(({ seriesLabels, exemplars }) =>
    exemplars.flatMap(({ labels, value, timestamp }) => {
      const trace = labels.trace_id ?? labels.traceID ?? labels.traceId;
      return trace ? [{ time: timestamp, value: Number(value), trace, labels: seriesLabels }] : [];
    }),
  );
}
