// What pages write and read in the text of a query about a histogram: its heatmap, its unit, and the search for its spans.
import { bytes, duration, short } from '../frame/figures';
import { distance } from '../frame/range';
import { condition, IS_REQUEST } from './query-syntax';
import type { Labels } from './lines';

const SPANS = 'traces_spanmetrics_latency';
/** Durations that the collector counts from spans, and the label that names the service of those spans. */
const SERVICE_LABELS = new Map([
  [SPANS, 'service'],
  ['traces_service_graph_request_server_seconds', 'server'],
  ['traces_service_graph_request_client_seconds', 'client'],
]);
const SELECTOR = String.raw`([a-zA-Z_:][\w:]*)(\{(?:"(?:[^"\\]|\\.)*"|[^"}])*\})?`;
const WHOLE = new RegExp(String.raw`^\s*${SELECTOR}\s*$`);
const RANGED = new RegExp(String.raw`${SELECTOR}\s*\[`, 'g');

/** The observations of each step, exactly: `anchored` does not extrapolate. */
export function heatQuery(name: string, matchers = ''): string {
  const family = name.replace(/_bucket$/, '');
  const by = family === SPANS ? 'service' : SERVICE_LABELS.has(family) ? 'client, server' : 'job';
  const chosen = matchers || (family === SPANS ? '{is_request!="false"}' : '');
  return `sum by (${by}${family === name ? '' : ', le'}) (increase(${name}${chosen}[step()] anchored))`;
}

/** Whether each value is what happened in its step, so that values add up. */
export const isPerStep = (query: string) => /increase\([^[]*\[\s*step\(\)\s*\]/.test(query);

/** The name and the matchers of the only selector. */
function selectorOf(query: string): { name: string; matchers: string } | null {
  const all = [...query.matchAll(RANGED)];
  const found = WHOLE.exec(query) ?? (all.length === 1 ? all[0] : null);
  return found ? { name: found[1] ?? '', matchers: found[2] ?? '' } : null;
}

/** The heatmap of the histogram that a query reads, unless the query is that already. */
export function heatQueryOf(query: string): string | null {
  const selector = selectorOf(query);
  return selector && !isPerStep(query) ? heatQuery(selector.name, selector.matchers) : null;
}

/** A value of a query's histogram in seconds, if that has durations. */
export const secondsOf = (query: string, value: number) =>
  (value * nanosecondsOf(selectorOf(query)?.name.replace(/_bucket$/, '') ?? '')) / 1e9;

/** The seconds before its time that a value is about. */
export function reachOf(query: string, step: number): number {
  const [, window = '', follows] = /\[\s*(\w+)\s*(\+\s*step\(\)\s*)?\]/.exec(query) ?? [];
  const seconds = (distance(window) ?? 0) / 1000;
  return follows ? seconds + step : Math.max(step, seconds);
}

/** Adds the step, in seconds, to each window that is shorter: `rate(a[5m])` becomes `rate(a[5m + step()])`. */
export function followingStep(query: string, step: number): string {
  return query.replace(/"(?:[^"\\]|\\.)*"?|'(?:[^'\\]|\\.)*'?|`[^`]*`?|\[\s*(\w+)\s*\]/g, (found, window?: string) =>
    window && (distance(window) ?? Infinity) < step * 1000 ? `[${window} + step()]` : found,
  );
}

/** The nanoseconds in the unit of a metric; 0 if it is not a duration. */
const nanosecondsOf = (name: string) =>
  name === SPANS || name.endsWith('_seconds') ? 1e9 : name.endsWith('_milliseconds') ? 1e6 : 0;

/** Writes a measured value in the unit that the name of the metric ends with. */
export function figureOf(query: string): (value: number) => string {
  const name = selectorOf(query)?.name.replace(/_bucket$/, '') ?? '';
  const nanoseconds = nanosecondsOf(name);
  return (value) => {
    const size = Math.abs(value);
    if (value === 0) return '0';
    if (nanoseconds && size * nanoseconds >= 1 && size < 1e9) return duration(value * nanoseconds);
    if (name.endsWith('_bytes') && value >= 1) return bytes(value);
    return short(value);
  };
}

export interface SpanSearch {
  service: string;
  q: string;
  /** Whether the series counted these spans. Otherwise they are those of its job that took as long. */
  isExact: boolean;
}

/** The search for the spans of a series between two durations; null if it has no durations or no service. */
export function spanSearch(query: string, labels: Labels, lower: number, upper: number): SpanSearch | null {
  const { name = '', matchers = '' } = selectorOf(query) ?? {};
  const family = name.replace(/_bucket$/, '');
  const [serviceLabel, unit] = [SERVICE_LABELS.get(family), nanosecondsOf(family)];
  const requested = [...matchers.matchAll(/(\w+)\s*=\s*"([^"\\]*)"/g)].map(
    ([, label = '', value = '']) => [label, value] as const,
  );
  const all: Labels = { ...Object.fromEntries(requested), ...labels };
  // A job is `namespace/name`, or the name alone.
  const service = (serviceLabel ? all[serviceLabel] : all.job?.replace(/^[^/]*\//, '')) ?? '';
  if (!serviceLabel && !(service && unit && upper > 0)) return null;
  // Rounded outwards, to the microsecond.
  const [least, most] = [Math.floor(lower * (unit / 1e3)) / 1e3, Math.ceil(upper * (unit / 1e3)) / 1e3];
  const conditions = [
    service && condition('service', service),
    all.span_name && condition('name', all.span_name),
    all.span_kind && condition('kind', all.span_kind.replace('SPAN_KIND_', '').toLowerCase()),
    all.status_code && (all.status_code === 'STATUS_CODE_ERROR' ? 'status:error' : 'NOT status:error'),
    /is_request\s*!=\s*"false"/.test(matchers) && IS_REQUEST,
    least > 0 && `duration>${least}ms`,
    most < Infinity && `duration<=${most}ms`,
  ];
  return { service, q: conditions.filter(Boolean).join(' '), isExact: Boolean(serviceLabel) };
}

const GROUPING = String.raw`(?:\s*(?:by|without)\s*\([^()]*\))?`;
const AGGREGATED = new RegExp(String.raw`^\s*(?:sum|avg|min|max)${GROUPING}\s*\((\s*${SELECTOR}\s*)\)${GROUPING}\s*$`);
const QUANTILE = new RegExp(
  String.raw`^\s*histogram_quantile\([\d.\s]+,\s*(?:sum${GROUPING}\s*\(\s*)?(?:rate|increase)\((${SELECTOR})\s*\[[^\]]*\][\s)]*${GROUPING}[\s)]*$`,
);
const MEAN = /^sum[^{]*\(rate\(([\w:]+)_sum(\{.*\})?(\[[^\]]*\])\)\) \/ sum[^{]*\(rate\(\1_count\2\3\)\)$/;

/** Writes the values of curves: in the unit of their metric if the query certainly keeps it. */
export function curveFigureOf(query: string): (value: number) => string {
  const metric = measuredBy(query);
  return metric ? figureOf(metric) : short;
}

/** The unit of a query's values, as the end of a metric's name; empty where it is unknown. */
export const unitOf = (query: string) => measuredBy(query).split('_').at(-1) ?? '';

/** The metric whose unit a query's values have; empty where that is not certain. */
function measuredBy(query: string): string {
  // The expressions above take quadratic time, and a link may bring any query.
  if (query.length > 1000) return '';
  const selector = WHOLE.test(query)
    ? query
    : (AGGREGATED.exec(query)?.[1] ?? QUANTILE.exec(query)?.[1] ?? MEAN.exec(query)?.[1]);
  const name = selectorOf(selector ?? '')?.name ?? '';
  const meant = QUANTILE.test(query) ? name.replace(/_bucket$/, '') : name;
  // A timestamp is in seconds too, and no duration.
  const hasUnit = (meant.endsWith('_bytes') || nanosecondsOf(meant) > 0) && !/(?:timestamp|time)_seconds$/.test(meant);
  return hasUnit ? meant : '';
}
