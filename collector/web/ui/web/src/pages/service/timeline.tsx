// A service's requests, their latency, and its versions over time. A deployment is a line through the charts.
import { useMemo } from 'preact/hooks';
import { duration, short } from '../../frame/figures';
import type { Range } from '../../frame/range';
import { dateTime } from '../../frame/time';
import { condition, IS_REQUEST } from '../../lib/query-syntax';
import type { Course, Series } from '../../lib/request-series';
import type { Findings } from '../../lib/findings';
import type { Runtime } from '../../lib/instances';
import { at } from '../../lib/scale';
import { ChartActions } from '../../components/chart-actions';
import { CreateChartAlert } from '../../components/create-alert';
import { Plot } from '../../components/plot';
import { VolumeChart } from '../../components/volume-chart';
import { text } from './texts';

const LATENCY_HIGH = 180;
const PERCENTILES = ['p50', 'p95', 'p99'] as const;
/** The distances that the labels of the latency scale may have, in nanoseconds. */
const LATENCY_STEPS = Array.from({ length: 12 }, (_, power) => [1, 2, 5].map((one) => one * 10 ** (power + 2))).flat();
/** More versions are the newest of them. */
const VERSIONS_MAX = 6;

interface Drawn {
  service: string;
  course: Course;
  series: Series;
  range: Range;
  releases: Findings['releases'];
  isLate: boolean;
}

export function Timeline({ service, course, series, range, releases, isLate }: Drawn) {
  const { start, interval } = course;
  const bars = series.all.map((all, index) => ({
    start: start + index * interval,
    all,
    errors: series.errors[index] ?? 0,
    warnings: series.slow[index] ?? 0,
  }));
  // The first and the last bucket with requests may have data for only a part of their time, which would understate a rate.
  const hasWholeBucket = series.all.findLastIndex(Boolean) - series.all.findIndex(Boolean) >= 2;
  const perSecond = (of: number[]) => (most: string) =>
    hasWholeBucket ? `${short(Math.max(...of) / (interval / 1000))} req/s` : most;
  const scale = {
    above: perSecond(series.all),
    below: perSecond(bars.map((bar) => bar.errors + bar.warnings)),
    bad: text().trouble,
  };
  const marks = releases.map(({ version, time }) => ({
    time: Date.parse(time),
    text: text().deployed(version, dateTime(Date.parse(time))),
  }));
  const times = useMemo(() => series.all.map((_, index) => (start + (index + 0.5) * interval) / 1000), [series]);
  const lines = useMemo(() => PERCENTILES.map((name) => ({ name, values: series[name] })), [series]);
  // A panel or an alert outlives the instance that the page may be narrowed to.
  const requests = `${condition('service', service)} ${IS_REQUEST}`;
  const percentiles = PERCENTILES.map((name) => `${name}(duration) as ${name}`).join(', ');
  return (
    <div class="timeline">
      <section class="plot">
        <header>
          <h2>
            {text().traffic} <small>{text().trafficHint}</small>
          </h2>
          <span class="chart-actions">
            <ChartActions
              language="spans"
              kind="volume"
              query={requests}
              title={`${service}: ${text().traffic}`}
              service={service}
            />
            <CreateChartAlert
              label={text().alertOnErrors}
              chart={{
                language: 'spans',
                kind: 'volume',
                query: `${requests} status:error`,
                title: text().failedRequests(service),
              }}
              service={service}
            />
          </span>
        </header>
        <VolumeChart bars={bars} interval={interval} range={range} marks={marks} scale={scale} isLate={isLate} />
      </section>
      <div class="latency">
        <Plot
          title={text().latency}
          level="h2"
          times={times}
          lines={lines}
          figure={duration}
          steps={LATENCY_STEPS}
          marks={marks.map(({ time }) => ({ time, text: '' }))}
          high={LATENCY_HIGH}
          actions={
            <ChartActions
              language="spans"
              kind="chart"
              query={`${requests} | stats ${percentiles} by 1m`}
              title={`${service}: ${text().latency}`}
              service={service}
            />
          }
        />
      </div>
    </div>
  );
}

/** A line for each version, as long as it ran. */
export function Versions({ versions, range }: { versions: Runtime['versions']; range: Range }) {
  return (
    <ol class="runs" aria-label={text().versions}>
      {versions.slice(-VERSIONS_MAX).map(({ version, first_time, last_time, instance_count }) => {
        const from = at(Date.parse(first_time), range) * 100;
        const to = at(Date.parse(last_time), range) * 100;
        return (
          <li key={version}>
            <i style={{ left: `${from}%`, right: `${100 - to}%` }} />
            <span style={from > 70 ? { right: `${100 - from}%` } : { left: `${from}%`, maxWidth: `${100 - from}%` }}>
              {version}, {text().instanceCount(instance_count)}
            </span>
          </li>
        );
      })}
    </ol>
  );
}
