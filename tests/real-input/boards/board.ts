// What a board of dashboards/ may say: Grafana's own types, for the panels that our boards use.
//
// Grafana takes any JSON and ignores what it does not know, so a misspelt option is lost without a word. Here it is a mistake.
import type { AnnotationQuery, Dashboard, DataQuery, DataSourceRef, FieldConfig, GridPos, Panel, RowPanel, VariableModel } from '@grafana/schema';
import type { Options as BarGaugeOptions } from '@grafana/schema/dist/esm/raw/composable/bargauge/panelcfg/x/BarGaugePanelCfg_types.gen';
import type { Options as HeatmapOptions, FieldConfig as HeatmapField } from '@grafana/schema/dist/esm/raw/composable/heatmap/panelcfg/x/HeatmapPanelCfg_types.gen';
import type { Options as LogsOptions } from '@grafana/schema/dist/esm/raw/composable/logs/panelcfg/x/LogsPanelCfg_types.gen';
import type { Options as NodeGraphOptions } from '@grafana/schema/dist/esm/raw/composable/nodegraph/panelcfg/x/NodeGraphPanelCfg_types.gen';
import type { Options as StatOptions } from '@grafana/schema/dist/esm/raw/composable/stat/panelcfg/x/StatPanelCfg_types.gen';
import type { Options as TableOptions, FieldConfig as TableField } from '@grafana/schema/dist/esm/raw/composable/table/panelcfg/x/TablePanelCfg_types.gen';
import type { Options as TextOptions } from '@grafana/schema/dist/esm/raw/composable/text/panelcfg/x/TextPanelCfg_types.gen';
import type { Options as TimeSeriesOptions, FieldConfig as TimeSeriesField } from '@grafana/schema/dist/esm/raw/composable/timeseries/panelcfg/x/TimeSeriesPanelCfg_types.gen';

/** A type as JSON writes it: the members of an enum are their values. */
type Json<T> = unknown extends T ? T : T extends string ? `${T}` : T extends object ? { [Key in keyof T]: Json<T[Key]> } : T;

/** A question to Prometheus or Loki. Its types are no part of the schema package. */
interface Query extends Omit<DataQuery, 'datasource' | 'queryType' | 'key'> {
  /** In a panel whose data source is `-- Mixed --`. */
  datasource?: DataSourceRef;
  expr: string;
  legendFormat?: string;
  format?: 'time_series' | 'table' | 'heatmap';
  instant?: boolean;
  range?: boolean;
  exemplar?: boolean;
}

interface Link {
  title: string;
  url: string;
  targetBlank?: boolean;
}

interface Field<Custom> extends Omit<FieldConfig, 'custom' | 'links'> {
  custom?: Partial<Custom>;
  links?: Link[];
}

interface PanelOf<Type extends string, Options, Custom = Record<string, never>>
  extends Omit<Panel, 'type' | 'options' | 'fieldConfig' | 'targets' | 'title' | 'description' | 'gridPos' | 'id'> {
  id: number;
  type: Type;
  title: string;
  description: string;
  gridPos: GridPos;
  datasource: DataSourceRef;
  options?: Options;
  fieldConfig: { defaults: Field<Custom>; overrides: Override[] };
  targets: Query[];
}

interface Override {
  matcher: { id: 'byName' | 'byRegexp' | 'byFrameRefID'; options: string };
  properties: Array<{ id: string; value?: unknown }>;
}

/** Marks on all panels of a board, where a question to Prometheus has an answer. */
interface Annotation extends Omit<AnnotationQuery, 'target'> {
  titleFormat: string;
  textFormat: string;
  tagKeys: string;
  target: Query & { interval: string };
}

interface TextPanel extends Omit<Panel, 'options'> {
  type: 'text';
  options: TextOptions;
}

type AnyPanel =
  | PanelOf<'timeseries', TimeSeriesOptions, TimeSeriesField>
  | PanelOf<'stat', StatOptions>
  | PanelOf<'table', TableOptions, TableField>
  | PanelOf<'heatmap', HeatmapOptions, HeatmapField>
  | PanelOf<'bargauge', BarGaugeOptions>
  | PanelOf<'nodeGraph', NodeGraphOptions>
  | PanelOf<'logs', LogsOptions>
  | TextPanel
  | (Omit<RowPanel, 'panels'> & { panels: never[] });

export type Board = Json<
  Omit<Dashboard, 'annotations' | 'panels' | 'templating'> & {
    title: string;
    uid: string;
    annotations?: { list: Annotation[] };
    panels: AnyPanel[];
    templating: { list: VariableModel[] };
  }
>;
