// The charts of a host, a workload or a pod. Each loads by itself, and links to its query on the Metrics page.
import { useState } from 'preact/hooks';
import { bytes, count, share, short } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { type Range } from '../../frame/range';
import { href, named } from '../../frame/router';
import { Chart, colourAt, DASHES } from '../../components/chart';
import { ChartActions } from '../../components/chart-actions';
import { ErrorNotice } from '../../components/error-notice';
import { lookUp } from '../../lib/infrastructure';
import { curvesOf, isBound, shortNames, type ChartQueries, type Curve } from './curves';
import { cores } from './figures';
import { text } from './texts';
import '../../components/table.css';
import '../../components/plot.css';

const HIGH = 160;
const NONE: never[] = [];
const WHOLE_STEPS = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 100_000];
const FIGURES: Record<ChartQueries['unit'], (value: number) => string> = {
  ratio: share,
  cores,
  bytes,
  bytes_per_second: (value) => `${bytes(value)}/s`,
  count: short,
};

export function Charts({ charts, range }: { charts: ChartQueries[]; range: Range }) {
  if (charts.length === 0) return null;
  return (
    <div class="plots">
      {charts.map((chart) => (
        <Plot key={chart.name} chart={chart} range={range} />
      ))}
    </div>
  );
}

function Plot({ chart, range }: { chart: ChartQueries; range: Range }) {
  const { value, error, again, isLate } = useLoad(JSON.stringify([chart, range]), (signal) =>
    curvesOf(chart, range, signal),
  );
  const [chosen, choose] = useState<number | null>(null);
  const title = text().charts[chart.name];
  const lines = value?.lines ?? NONE;
  const names = shortNames(lines);
  const nameOf = ({ measurement }: Curve, index: number) =>
    [names[index], lookUp(text().lines, measurement)].filter(Boolean).join(' ');
  const [first, ...overlays] = chart.queries.map(({ q_lasting, measurement }) => ({
    query: q_lasting,
    legend: lookUp(text().lines, measurement),
    dashed: isBound(measurement),
  }));
  const subject = named(2);
  return (
    <section class={isLate ? 'late' : undefined}>
      <header>
        <h2>{title}</h2>
        <a class="act" href={href('/metrics', { q: chart.queries[0]?.q })} aria-label={text().queryOf(title)}>
          {text().query}
        </a>
        {first && (
          <ChartActions
            language="promql"
            kind="chart"
            title={subject ? `${subject}: ${title}` : title}
            unit={chart.unit}
            query={first.query}
            legend={first.legend}
            overlays={overlays}
          />
        )}
      </header>
      {error && <ErrorNotice error={error} again={again} />}
      {value && lines.length === 0 && <p class="remark">{text().noSamples}</p>}
      {value && lines.length > 0 && (
        <>
          <Chart
            times={value.times}
            lines={lines}
            examples={NONE}
            made={NONE}
            chosen={chosen}
            figure={FIGURES[chart.unit]}
            steps={chart.name === 'replicas' || chart.name === 'restarts' ? WHOLE_STEPS : undefined}
            dashes={lines.map(({ isBound }) => DASHES[isBound ? 1 : 0] ?? [])}
            colours={lines.map(({ isBound }, index) => (isBound ? 'ink-3' : colourAt(index)))}
            reach={chart.unit === 'ratio' ? 1 : 0}
            high={HIGH}
            label={title}
          />
          <ul class="legend">
            {lines.map((line, index) => {
              const name = nameOf(line, index);
              const isRepeated = line.isBound && lines[index - 1]?.measurement === line.measurement;
              if (!name || isRepeated) return null;
              return (
                <li key={index} onPointerEnter={() => choose(index)} onPointerLeave={() => choose(null)}>
                  <i class={line.isBound ? 'bound' : colourAt(index)} />
                  {name}
                </li>
              );
            })}
            {value.left > 0 && <li>{text().andMore(count(value.left))}</li>}
          </ul>
        </>
      )}
    </section>
  );
}
