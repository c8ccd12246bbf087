// A chart or a table as a description, from which a dashboard draws it again and an alerting rule is made.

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
  /** Of `records`: the fields that are shown beside the message. */
  columns?: string[] | undefined;
}
