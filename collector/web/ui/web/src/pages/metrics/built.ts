// Writes the PromQL for a metric that is filtered and split by labels, and recognises such a query. The query is the builder's only state.
// The defaults are those of `outrigger metrics --where --by`, except that a histogram opens as a heatmap.
import { followingStep } from '../../lib/histogram-queries';

export interface Metric {
  name: string;
  type: string;
  help: string;
  /** A histogram that is one series under this name. */
  isNative: boolean;
}

export interface Filter {
  label: string;
  operator: string;
  value: string;
}

/** It covers the step and the interval before it, so that no increase falls between two points of a long range. */
const WINDOW = '5m + step()';
const PERCENTILES = { p50: 0.5, p90: 0.9, p95: 0.95, p99: 0.99 };
const FUNCTIONS = {
  counter: ['rate', 'increase'],
  gauge: ['each', 'sum', 'avg', 'min', 'max'],
  histogram: ['heatmap', 'p50', 'p90', 'p95', 'p99', 'mean', 'count'],
  summary: ['mean', 'count', 'each'],
} as const;

type Kind = keyof typeof FUNCTIONS;
export type FunctionName = (typeof FUNCTIONS)[Kind][number];

export interface Built {
  metric: Metric;
  filters: Filter[];
  by: string[];
  fn: FunctionName;
}

/** Gauges with these words in their names are averaged, since their sum means nothing. */
const AVERAGED = ['_ratio', '_percent', 'utilization', '_celsius', '_age_', '_timestamp_', '_time_seconds'];

function kindOf({ name, type }: Metric): Kind {
  if (type === 'histogram' || type === 'summary' || type === 'counter') return type;
  return type !== 'gauge' && /_(total|count|sum)$/.test(name) ? 'counter' : 'gauge';
}

export const functionsOf = (metric: Metric): readonly FunctionName[] => FUNCTIONS[kindOf(metric)];

export function defaultFunction(metric: Metric, by: string[]): FunctionName {
  const kind = kindOf(metric);
  if (kind !== 'gauge' || by.length === 0) return FUNCTIONS[kind][0];
  return AVERAGED.some((word) => metric.name.includes(word)) ? 'avg' : 'sum';
}

/** Splits by other labels. The function follows its default, unless the user has chosen another one. */
export function splitBy(built: Built, by: string[]): Built {
  const isChosen = built.fn !== 'each' && built.fn !== defaultFunction(built.metric, built.by);
  return { ...built, by, fn: isChosen ? built.fn : defaultFunction(built.metric, by) };
}

export function written({ metric: { name, isNative }, filters, by, fn }: Built): string {
  const matchers = filters.map(({ label, operator, value }) => label + operator + JSON.stringify(value));
  const series = (suffix = '') => name + suffix + (matchers.length > 0 ? `{${matchers.join(', ')}}` : '');
  const grouped = (operator: string, inner: string, labels = by) =>
    `${operator}${labels.length > 0 ? ` by (${labels.join(', ')}) ` : ''}(${inner})`;
  const rate = (suffix = '', labels = by) => grouped('sum', `rate(${series(suffix)}[${WINDOW}])`, labels);
  const [buckets, byBucket] = isNative ? ['', by] : ['_bucket', [...by, 'le']];
  switch (fn) {
    case 'each':
      return series();
    case 'rate':
      return rate();
    case 'increase':
      return grouped('sum', `increase(${series()}[step()] anchored)`);
    case 'count':
      return rate('_count');
    case 'mean':
      return `${rate('_sum')} / ${rate('_count')}`;
    case 'heatmap':
      return grouped('sum', `increase(${series(buckets)}[step()] anchored)`, byBucket);
    case 'sum':
    case 'avg':
    case 'min':
    case 'max':
      return grouped(fn, series());
    default:
      return `histogram_quantile(${PERCENTILES[fn]}, ${rate(buckets, byBucket)})`;
  }
}

const STRING = String.raw`"(?:[^"\\]|\\.)*"`;
const MATCHER = new RegExp(String.raw`(\w+)(=~|!~|!=|=)(${STRING})`, 'g');
/** In a query without spaces: the functions and groupings before the first series, its name and its matchers. */
const FIRST_SERIES = new RegExp(
  String.raw`^(?:\w+\((?:[\w,]*\)\(|[\d.]+,)?)*([a-zA-Z_:][\w:]*)(\{(?:${STRING}|[^"}])*\})?`,
);

const withoutSpaces = (query: string) => query.replace(new RegExp(`(${STRING})|\\s+`, 'g'), '$1');

/** The name of the first series in a query, which tells what metric to look up. */
export const seriesIn = (query: string) => FIRST_SERIES.exec(withoutSpaces(query))?.[1];

/** Null unless the builder would write the same query, apart from spaces and a window of 5 minutes that ignores the step. */
export function recognised(query: string, metrics: Metric[]): Built | null {
  const bare = withoutSpaces(followingStep(query, Infinity));
  const [, , matchers = ''] = FIRST_SERIES.exec(bare) ?? [];
  let filters: Filter[];
  try {
    filters = [...matchers.matchAll(MATCHER)].map(([, label = '', operator = '', value = '']) => ({
      label,
      operator,
      value: JSON.parse(value) as string,
    }));
  } catch {
    // PromQL has escapes that JSON lacks.
    return null;
  }
  const labels = /^[^{]*?by\(([\w,]+)\)/.exec(bare)?.[1]?.split(',') ?? [];
  const candidates = metrics.flatMap((metric) => {
    const by = kindOf(metric) === 'histogram' ? labels.filter((label) => label !== 'le') : labels;
    return functionsOf(metric).map((fn) => ({ metric, filters, by, fn }));
  });
  return candidates.find((built) => withoutSpaces(written(built)) === bare) ?? null;
}
