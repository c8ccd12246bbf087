// The runtime of a service by instance: heap, collections, threads and pools, and what to send for those that are missing.
import { useMemo } from 'preact/hooks';
import { bytes, count, share, short } from '../../frame/figures';
import { ChartActions } from '../../components/chart-actions';
import { Plot, WHOLE_STEPS, type PlotLine } from '../../components/plot';
import { lookUp } from '../../lib/infrastructure';
import type { Runtime } from '../../lib/instances';
import { text } from './texts';

type RuntimeChart = Runtime['charts'][number];
type Advice = Runtime['unmeasured'][number];

/** As many as the charts have. */
const COLOURS = 8;
const LANGUAGES: Record<string, string> = { java: 'Java', go: 'Go', nodejs: 'Node', python: 'Python', dotnet: '.NET' };

export const FIGURES: Record<RuntimeChart['unit'], (value: number) => string> = {
  bytes,
  ratio: (value) => (value > 0 && value < 0.01 ? `${short(value * 100)}%` : share(value)),
  per_second: (value) => `${short(value)}/s`,
  cores: short,
  count: short,
};

/** What the scale of a chart reaches at least, so that a calm runtime looks calm. */
const REACH: Partial<Record<RuntimeChart['name'], number>> = {
  heap_after_gc: 1,
  workers: 1,
  gc_time: 0.01,
  pool: 1,
  pool_waiting: 1,
  breakers: 1,
};

interface RuntimeProps {
  service: string;
  runtime: Runtime;
  /** A service that calls no database is not told to measure its pool. */
  hasDatabase: boolean;
}

export function RuntimeCharts({ service, runtime, hasDatabase }: RuntimeProps) {
  const missing = runtime.unmeasured.filter(({ chart }) => chart !== 'pool' || hasDatabase);
  if (runtime.charts.length + missing.length === 0) return null;
  return (
    <section class="runtime">
      <h2>
        {text().runtime} <small>{lookUp(LANGUAGES, runtime.language) ?? runtime.language}</small>
      </h2>
      <div class="plots">
        {runtime.charts.map((chart) => (
          <RuntimePlot key={chart.name} service={service} runtime={runtime} chart={chart} />
        ))}
        {missing.map((advice) => (
          <Missing key={advice.chart} advice={advice} language={runtime.language} />
        ))}
      </div>
    </section>
  );
}

function titleOf(chart: RuntimeChart['name'], language: string): string {
  return chart === 'threads' && language === 'go' ? text().goroutines : text().charts[chart];
}

/** An instance has the same colour in all charts, as long as there are enough colours. */
export function linesOf({ lines, limits }: RuntimeChart, instances: string[]): PlotLine[] {
  const names = instances.toSorted();
  const hasOwnColours = names.length <= COLOURS && new Set(lines.map(({ instance }) => instance)).size === lines.length;
  const hasPools = new Set(lines.map(({ pool }) => pool)).size > 1;
  const nameOf = (instance: string, pool: string) => [instance, hasPools && pool].filter(Boolean).join(' / ');
  return [
    ...lines.map(({ instance, pool, values }) => ({
      name: nameOf(instance || text().unnamed, pool),
      values,
      colour: hasOwnColours ? Math.max(0, names.indexOf(instance)) : undefined,
    })),
    ...limits.map(({ instance, pool, values }) => ({
      name: text().limit(limits.length > 1 || hasPools ? nameOf(instance, pool) : ''),
      values,
      isLimit: true,
    })),
  ];
}

function RuntimePlot({ service, runtime, chart }: { service: string; runtime: Runtime; chart: RuntimeChart }) {
  const title = titleOf(chart.name, runtime.language);
  const instances = runtime.instances.map(({ name }) => name);
  const lines = useMemo(() => linesOf(chart, instances), [chart, title]);
  return (
    <Plot
      title={title}
      times={runtime.times_s}
      lines={lines}
      figure={FIGURES[chart.unit]}
      reach={REACH[chart.name] ?? 0}
      steps={chart.unit === 'count' ? WHOLE_STEPS : undefined}
      note={chart.omitted > 0 && text().more(count(chart.omitted))}
      actions={
        chart.q && (
          <ChartActions
            language="promql"
            kind="chart"
            query={chart.q}
            title={`${service}: ${title}`}
            unit={chart.unit}
            overlays={chart.q_limit ? [{ query: chart.q_limit, legend: text().limit(''), dashed: true }] : undefined}
            service={service}
          />
        )
      }
    />
  );
}

/** Stands in for a chart: the metric that it needs, and what sends it. */
function Missing({ advice: { chart, options }, language }: { advice: Advice; language: string }) {
  return (
    <section class="plot unsent">
      <header>
        <h3>{titleOf(chart, language)}</h3>
      </header>
      <p>{options.length > 1 ? text().needsOne : text().needs}</p>
      <dl>
        {options.map(({ metric, sender, is_scraped, language: own }) => (
          <div key={`${metric} ${sender}`}>
            <dt>
              {!language && `${lookUp(LANGUAGES, own) ?? own}: `}
              <code>{metric}</code>
            </dt>
            <dd>
              {sender
                ? (is_scraped ? text().addScraped : text().addPushed)(sender)
                : is_scraped
                  ? text().anyScraped
                  : text().anyPushed}
            </dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
