// A subscription over time: its depth, the age of its oldest message, and its rates in and out.
import { useMemo } from 'preact/hooks';
import { duration, short } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { range, useAutoRefresh } from '../../frame/range';
import { Chart, DASHES } from '../../components/chart';
import { ChartActions } from '../../components/chart-actions';
import { ErrorNotice } from '../../components/error-notice';
import { TimePicker } from '../../components/time-picker';
import type { ChartDescription } from '../../lib/panels';
import type { Place } from './calls';
import { history } from './flow';
import { text } from './texts';

/** One list for nothing, so that nothing is drawn anew. */
const NONE: never[] = [];
const seconds = (value: number) => duration(value * 1e9);
const AGE_STEPS = [0.001, 0.01, 0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600, 21_600, 86_400, 864_000, 8_640_000];

export function History({ place }: { place: Place }) {
  const within = range();
  const loaded = useLoad(JSON.stringify(within), (signal) => history(place, within, signal));
  const { value, error, again } = loaded;
  useAutoRefresh(loaded);
  const titled = (name: string) => `${place.topic} / ${place.subscription}: ${name}`;
  const isEmpty = value?.depth.every((one) => one === null);
  return (
    <section class="listed history">
      <div class="bar">
        <h2>{text().history}</h2>
        <div class="query-bar">
          <TimePicker />
        </div>
      </div>
      {error && <ErrorNotice error={error} again={again} />}
      {isEmpty && <p class="remark">{place.queue === 'local' ? text().noHistory : text().noRemoteHistory}</p>}
      {!isEmpty && (value || !error) && (
        <div class={loaded.isLate ? 'charts late' : 'charts'}>
          {value && (
            <>
              <Curves
                times={value.times}
                names={[text().depth]}
                first={value.depth}
                figure={short}
                chart={{ query: value.queries.depth, title: titled(text().depth), unit: 'count' }}
              />
              <Curves
                times={value.times}
                names={[text().oldest]}
                first={value.age}
                figure={seconds}
                steps={AGE_STEPS}
                chart={{ query: value.queries.age, title: titled(text().oldest), unit: 'seconds' }}
              />
              <Curves
                times={value.times}
                names={[text().published, text().acknowledged]}
                first={value.published}
                second={value.acknowledged}
                figure={text().perSecond}
                chart={{
                  query: value.queries.published,
                  title: titled(`${text().published}, ${text().acknowledged}`),
                  unit: 'per_second',
                  legend: text().published,
                  overlays: [{ query: value.queries.acknowledged, legend: text().acknowledged, dashed: true }],
                }}
              />
            </>
          )}
        </div>
      )}
    </section>
  );
}

interface CurvesProps {
  times: number[];
  names: string[];
  first: (number | null)[];
  second?: (number | null)[];
  figure: (value: number) => string;
  steps?: number[];
  /** What is pinned, or alerted on. */
  chart: Omit<ChartDescription, 'language' | 'kind'>;
}

function Curves({ times, names, first, second, figure, steps, chart }: CurvesProps) {
  const lines = useMemo(
    () => (second ? [first, second] : [first]).map((values) => ({ labels: {}, values })),
    [first, second],
  );
  return (
    <div>
      <header>
        <h3>
          {names.map((name, index) => (
            <span key={name}>
              <i class={`curve-${index + 1}`} aria-hidden="true" />
              {name}
            </span>
          ))}
        </h3>
        <ChartActions language="promql" kind="chart" {...chart} />
      </header>
      {lines.some(({ values }) => values.some((one) => one !== null)) ? (
        <Chart
          times={times}
          lines={lines}
          dashes={DASHES}
          figure={figure}
          steps={steps}
          examples={NONE}
          made={NONE}
          chosen={null}
          high={160}
          label={names.join(', ')}
        />
      ) : (
        <p class="remark">{text().noRates}</p>
      )}
    </div>
  );
}
