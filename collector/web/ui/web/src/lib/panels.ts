// A chart or a table as a description, from which a dashboard draws it again and an alerting rule is made.
import type { Schemas } from '../api/client';
import type { Changes } from '../frame/router';
import { pipes } from './query-syntax';

/** PromQL, or a search of log records or of spans. */
export type Language = 'promql' | 'logs' | 'spans';

/**
 * - `chart`: the curves of PromQL, or of a search with `stats … by` a time bucket
 * - `heatmap`: a PromQL histogram, or the durations of spans
 * - `volume`: matches over time
 * - `table`: the result of a search with pipes
 * - `records`, `patterns`: of log records
 * - `traces`: the traces that have a matching span
 */
export type Kind = 'chart' | 'heatmap' | 'volume' | 'table' | 'records' | 'patterns' | 'traces';

export type Unit =
  'bytes' | 'bytes_per_second' | 'seconds' | 'milliseconds' | 'ratio' | 'per_second' | 'cores' | 'count';

/** A further PromQL query on the same chart. */
export interface Overlay {
  query: string;
  /** Put before the name of each of its series. */
  legend?: string | undefined;
  /** For a limit that the other series may reach. */
  dashed?: boolean | undefined;
}

export interface ChartDescription {
  language: Language;
  /** Without the environment, which the dashboard or the rule adds. */
  query: string;
  kind: Kind;
  title: string;
  /** Of the values of a PromQL chart. Without it, the metric's name decides. */
  unit?: Unit | undefined;
  /** Put before the name of each series of `query`. */
  legend?: string | undefined;
  overlays?: Overlay[] | undefined;
  /** Of `traces`. */
  order?: 'newest' | 'slowest' | undefined;
  /** The fields that `records` shows beside the message, or the column that the `chart` of a search draws. */
  columns?: string[] | undefined;
}

export type Panel = Schemas['Panel'];

/** The longest name of a dashboard, title of a panel, or name of an alert. */
export const NAME_MAX = 100;
const OVERLAYS_MAX = 7;
const COLUMNS_MAX = 16;

/** A text as a name that the server accepts: one line, and not too long. */
export const asName = (text: string) =>
  [...text.replace(/[\s\p{Cc}]+/gu, ' ').trim()].slice(0, NAME_MAX).join('').trim();

/** The panel that shows a chart as this kind. It has only the keys that apply to the kind. */
export function panelOf(chart: ChartDescription, kind: Kind): Omit<Panel, 'width' | 'height'> {
  const { language, title, unit, legend, overlays = [], order, columns = [] } = chart;
  const isPromql = language === 'promql';
  const hasSeries = isPromql && kind !== 'heatmap';
  const keepsPipes = isPromql || kind === 'chart' || kind === 'table';
  const further = overlays.slice(0, OVERLAYS_MAX).map((overlay) => ({
    query: overlay.query,
    legend: asName(overlay.legend ?? ''),
    dashed: overlay.dashed ?? false,
  }));
  return {
    title: asName(title),
    language,
    kind,
    query: keepsPipes ? chart.query : pipes(chart.query).query,
    ...(isPromql && unit && { unit }),
    ...(hasSeries && { legend: asName(legend ?? ''), overlays: further }),
    ...(kind === 'traces' && order && { order }),
    ...(!isPromql && (kind === 'records' || kind === 'chart') && { columns: columns.slice(0, COLUMNS_MAX) }),
  };
}

/** The page that a panel comes from, and the parameters that show the same there. */
export function pageOf({ language, kind, query, overlays, order, columns }: Panel): { path: string; params: Changes } {
  if (language === 'promql') {
    return {
      path: '/metrics',
      params: {
        q: query,
        q2: overlays?.[0]?.query,
        view: kind !== 'heatmap' && query.includes('_bucket') && !query.includes('histogram_') ? 'curves' : null,
      },
    };
  }
  if (language === 'logs')
    return { path: '/logs', params: { q: query, columns: kind === 'records' ? columns?.join(' ') : null } };
  // The Traces page draws its heatmap above the slowest traces.
  return { path: '/traces', params: { q: query, order: kind === 'heatmap' || order === 'slowest' ? 'slowest' : null } };
}
