// The panels of PromQL: curves, the figures of series, and the heatmap of a histogram.
import { useMemo, useState } from 'preact/hooks';
import { bytes, count, duration, share, short } from '../../frame/figures';
import { settled, type Range } from '../../frame/range';
import { go } from '../../frame/router';
import { Chart, colourAt, dashAt, DASHES } from '../../components/chart';
import { HistogramGrid, type Cell } from '../../components/histogram-grid';
import { countIn, edgesOf, together } from '../../lib/buckets';
import { curveFigureOf, figureOf, isPerStep } from '../../lib/histogram-queries';
import type { Line } from '../../lib/lines';
import { chart, farthest, figuresOf, isApart, split, type Shown } from '../../lib/metric-chart';
import type { Overlay, Panel, Unit } from '../../lib/panels';
import { LoadedPanel, type PanelProps } from './panel-load';
import { text } from './texts';
import '../../components/bridges.css';
import '../../components/table.css';

/** The series of one query that a chart draws, and that a table lists: the highest. */
const CURVES_MAX = 24;
const ROWS_MAX = 200;
/** Pixels for the legend below a chart, and for the time axis below a heatmap. */
const LEGEND_HIGH = 16;
const AXIS_HIGH = 40;
const NONE: never[] = [];

const signed = (figure: (value: number) => string) => (value: number) =>
  value < 0 ? `-${figure(-value)}` : figure(value);
const FIGURES: Record<Unit, (value: number) => string> = {
  bytes: signed(bytes),
  bytes_per_second: signed((value) => `${bytes(value)}/s`),
  seconds: (value) => duration(value * 1e9),
  milliseconds: (value) => duration(value * 1e6),
  ratio: share,
  per_second: (value) => `${short(value)}/s`,
  cores: short,
  count: short,
};

interface Series extends Line {
  name: string;
  /** The position of its query in the panel. */
  query: number;
  isDashed: boolean;
}

const queriesOf = ({ query, legend, overlays = [] }: Panel): Overlay[] => [{ query, legend }, ...overlays];

function load(panel: Panel, range: Range, signal: AbortSignal): Promise<Shown[]> {
  // A count for each step includes the step that has begun. Any other value would be wrong at a time in the future.
  const within = isPerStep(panel.query) ? range : settled(range);
  return Promise.all(queriesOf(panel).map(({ query }) => chart(query, within, panel.kind !== 'heatmap', signal)));
}

export function MetricPanel(props: PanelProps) {
  const { panel } = props;
  const draw = (results: Shown[]) => {
    const [first] = results as [Shown];
    const hasLines = results.some(({ lines }) => lines.length > 0);
    if (panel.kind === 'heatmap') {
      return first.histograms.all.length > 0 ? (
        <Heatmap {...props} shown={first} />
      ) : (
        <p class="remark">{text().notHistogram}</p>
      );
    }
    if (!hasLines) return <p class="remark">{text().isHistogram}</p>;
    return panel.kind === 'table' ? <Figures {...props} results={results} /> : <Curves {...props} results={results} />;
  };
  return (
    <LoadedPanel
      props={props}
      load={(signal) => load(panel, props.range, signal)}
      outline={(results) => ({
        isEmpty: results.every(({ lines, histograms }) => lines.length + histograms.all.length === 0),
      })}
      draw={(results) => (
        <>
          {draw(results)}
          {[...new Set(results.flatMap(({ notes }) => notes))].map((note) => (
            <p key={note} class="cut">
              {note}
            </p>
          ))}
        </>
      )}
    />
  );
}

/** The highest series of each query, on the times of the first, and the number of those that are left out. */
function seriesOf(panel: Panel, results: Shown[], most: number): { series: Series[]; left: number } {
  const times = results[0]?.times ?? [];
  const queries = queriesOf(panel);
  const series = results.flatMap(({ lines, times: own }, index) => {
    const { query = '', legend, dashed } = queries[index] ?? {};
    const { differing } = split(lines);
    const positions = new Map(own.map((time, position) => [time, position]));
    // The order of the response is kept, so that a series keeps its colour.
    return farthest(lines, most).map(({ labels, values }): Series => {
      const named =
        differing.length > 0 || legend
          ? differing
          : Object.keys(labels)
              .filter((name) => name !== '__name__')
              .slice(0, 2);
      const own = named
        .map((name) => labels[name])
        .filter(Boolean)
        .join(', ');
      return {
        labels,
        values: times.map((time) => values[positions.get(time) ?? -1] ?? null),
        name: [legend, own].filter(Boolean).join(' ') || (queries.length > 1 ? query : text().value),
        query: index,
        isDashed: Boolean(dashed),
      };
    });
  });
  return { series, left: results.reduce((sum, { lines }) => sum + lines.length, 0) - series.length };
}

const figureFor = (panel: Panel, query: number) =>
  panel.unit ? FIGURES[panel.unit] : curveFigureOf(queriesOf(panel)[query]?.query ?? '');

function Curves({ panel, high, results }: PanelProps & { results: Shown[] }) {
  const [chosen, choose] = useState<number | null>(null);
  const { series, left, figure, right } = useMemo(() => {
    const found = seriesOf(panel, results, CURVES_MAX);
    const ofQuery = (query: number) => found.series.filter((one) => one.query === query);
    const [overlay] = panel.overlays ?? [];
    // As on the Metrics page, a second query in another unit has its own scale.
    const hasRight =
      !panel.unit && overlay && !overlay.dashed && isApart([panel.query, overlay.query], ofQuery(0), ofQuery(1));
    const lines = found.series.map(({ query }) => query === 1);
    return {
      ...found,
      figure: figureFor(panel, 0),
      right: hasRight ? { lines, figure: figureFor(panel, 1) } : undefined,
    };
  }, [results]);
  const colour = ({ isDashed }: Series, index: number) => (isDashed ? 'ink-3' : colourAt(index));
  return (
    <>
      <Chart
        times={results[0]?.times ?? NONE}
        lines={series}
        examples={NONE}
        made={NONE}
        chosen={chosen}
        figure={figure}
        right={right}
        colours={series.map(colour)}
        dashes={series.map(({ isDashed }, index) => DASHES[isDashed ? 1 : dashAt(index)] ?? [])}
        high={high - LEGEND_HIGH}
        label={panel.title}
      />
      <ul class="legend">
        {series.map((one, index) => {
          const { last } = figuresOf(one.values);
          return (
            <li key={index} onPointerEnter={() => choose(index)} onPointerLeave={() => choose(null)}>
              <i class={one.isDashed ? 'dashed' : colourAt(index)} />
              {one.name} <b>{last === null ? '–' : figureFor(panel, one.query)(last)}</b>
            </li>
          );
        })}
        {left > 0 && <li>{text().andMore(count(left))}</li>}
      </ul>
    </>
  );
}

function Figures({ panel, results }: PanelProps & { results: Shown[] }) {
  const { rows, left } = useMemo(() => {
    const { series, left } = seriesOf(panel, results, ROWS_MAX);
    const all = series.map((one) => ({ ...one, figures: figuresOf(one.values) }));
    return { left, rows: all.sort((a, b) => (b.figures.last ?? -Infinity) - (a.figures.last ?? -Infinity)) };
  }, [results]);
  const columns = ['last', 'least', 'most', 'mean'] as const;
  return (
    <>
      <table class="rows">
        <thead>
          <tr>
            {[text().series, ...columns.map((column) => text().figures[column])].map((name) => (
              <th key={name} scope="col">
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ name, query, figures }, index) => (
            <tr key={index}>
              <th scope="row" title={name}>
                {name}
              </th>
              {columns.map((column) => {
                const value = figures[column];
                return <td key={column}>{value === null ? '–' : figureFor(panel, query)(value)}</td>;
              })}
            </tr>
          ))}
        </tbody>
      </table>
      {left > 0 && <p class="cut">{text().andMore(count(left))}</p>}
    </>
  );
}

function Heatmap({ panel, high, hrefWith, shown }: PanelProps & { shown: Shown }) {
  const [cell, select] = useState<Cell | null>(null);
  const { axis, edges, cells } = useMemo(() => {
    const { times, step, all } = shown.histograms;
    const merged = together(all);
    const edges = edgesOf(merged);
    const cells = merged.columns.map((buckets) =>
      edges.slice(1).map((_, row) => countIn(buckets, edges, row, merged.isExponential)),
    );
    return { axis: [(times[0] ?? 0) - step, ...times], edges, cells };
  }, [shown]);
  if (edges.length === 0) return <p class="remark">{text().noData}</p>;
  const open = () => cell && go(hrefWith({ cell: `${axis[cell.column + 1]}_${edges[cell.row + 1]}` }));
  return (
    <div onDblClick={open}>
      <HistogramGrid
        axis={axis}
        edges={edges}
        cells={cells}
        cell={cell}
        figure={panel.unit ? FIGURES[panel.unit] : figureOf(panel.query)}
        label={text().heatmap}
        high={high - AXIS_HIGH}
        select={select}
        open={open}
      />
    </div>
  );
}
