// A cache over time: its requests, hit rate, memory and keys.
import { useMemo } from 'preact/hooks';
import { bytes, share, short } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { range, useAutoRefresh } from '../../frame/range';
import { ChartActions } from '../../components/chart-actions';
import { ErrorNotice } from '../../components/error-notice';
import { Plot, WHOLE_STEPS } from '../../components/plot';
import { TimePicker } from '../../components/time-picker';
import { lookUp } from '../../lib/infrastructure';
import { history, type ChartName, type StoredChart } from './stored';
import { text } from './texts';

const perSecond = (rate: number) => text().aSecond(short(rate));
const FIGURES: Record<ChartName, (value: number) => string> = {
  requests: perSecond,
  reads: perSecond,
  hits: share,
  memory: bytes,
  keys: short,
  removed: perSecond,
};
/** The order of the lines, which fixes their colours. */
const KEYS = ['read', 'write', 'other', 'refused', 'expired', 'evicted'];

interface HistoryProps {
  hasBackend: boolean;
  isRemote: boolean;
  /** The metrics of several caches cannot be told apart by the names that the collector has for them. */
  isShared: boolean;
}

export function History({ hasBackend, isRemote, isShared }: HistoryProps) {
  const within = range();
  const loaded = useLoad(JSON.stringify(within), (signal) => history({ hasBackend }, within, signal));
  const { value, error, again } = loaded;
  useAutoRefresh(loaded);
  return (
    <section class="listed history">
      <div class="bar">
        <h2>{isShared ? text().sharedHistory : text().history}</h2>
        <div class="query-bar">
          <TimePicker />
        </div>
      </div>
      {error && <ErrorNotice error={error} again={again} />}
      {value?.charts.length === 0 ? (
        <p class="remark">{isRemote ? text().noRemoteHistory : text().noHistory}</p>
      ) : (
        (value || !error) && (
          <div class={loaded.isLate ? 'plots late' : 'plots'}>
            {value?.charts.map((chart) => (
              <CachePlot key={chart.name} times={value.times} chart={chart} />
            ))}
          </div>
        )
      )}
    </section>
  );
}

function CachePlot({ times, chart }: { times: number[]; chart: StoredChart }) {
  const title = text().charts[chart.name];
  const lines = useMemo(
    () =>
      chart.lines
        .toSorted((a, b) => KEYS.indexOf(a.key) - KEYS.indexOf(b.key))
        .map(({ key, values }) => ({ name: lookUp(text().lines, key) ?? key, values })),
    [chart, title],
  );
  return (
    <Plot
      title={title}
      times={times}
      lines={lines}
      figure={FIGURES[chart.name]}
      reach={1}
      steps={chart.name === 'keys' ? WHOLE_STEPS : undefined}
      actions={
        <ChartActions
          language="promql"
          kind="chart"
          query={chart.query}
          title={`${text().title}: ${title}`}
          unit={chart.unit}
        />
      }
    />
  );
}
