// Metrics: one or two queries in PromQL as curves and figures, or as a heatmap where it gives histograms; without one, all metrics to choose from.
import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { count, duration, spelled } from '../../frame/figures';
import { useKeys } from '../../frame/keys';
import { useLoad } from '../../frame/load';
import { now, range, refresh } from '../../frame/range';
import { change, href, hrefWith, param } from '../../frame/router';
import { useTitle } from '../../frame/title';
import { QueryBox } from '../../components/query-box';
import { ChartActions } from '../../components/chart-actions';
import { followingStep, heatQueryOf, isPerStep } from '../../lib/histogram-queries';
import type { Example } from '../../lib/lines';
import { DRAWN, split, withPast, type Shown } from '../../lib/metric-chart';
import { findings, marks } from '../../lib/findings';
import { marked } from '../../lib/marks';
import { ErrorNotice } from '../../components/error-notice';
import { widthMs, type Mark } from '../../lib/scale';
import { TimePicker } from '../../components/time-picker';
import '../../components/bridges.css';
import { Builder } from './builder';
import { examples, metrics } from './calls';
import { Curves } from './curves';
import { Heat } from './heat';
import { List } from './list';
import { text } from './texts';
import './metrics.css';

/** One list for nothing, so that nothing is drawn anew. */
const NONE: never[] = [];
/** What was chosen in one response does not apply to the next. */
const UNCHOSEN = { cell: null, series: null, view: null };

/** The earlier times that curves are compared with, in milliseconds. */
const PASTS = { '1d': 86_400_000, '7d': 604_800_000 };
const pastOf = () => (['1d', '7d'] as const).find((past) => past === param('past'));

const toQuery = (q: string | null) => hrefWith({ ...UNCHOSEN, q, ...(q ? {} : { q2: null }) });

/** The first metric of a query, or else the query. */
const titleOf = (query: string) => /([a-z_:][\w:]*)\s*[{[]/i.exec(query.slice(0, 1000))?.[1] ?? query;

export default function Metrics() {
  const query = param('q');
  const within = range();
  const of = JSON.stringify([within, now.value]);
  useTitle(text().title);
  const asCurves = param('view') === 'curves';
  const past = pastOf();
  const load = (requested: string, asLines: boolean) => (signal: AbortSignal) =>
    withPast(requested, within, asLines, past ? PASTS[past] : 0, signal);
  const shown = useLoad(query ? `${query} ${of} ${asCurves} ${past}` : null, load(query, asCurves));
  const other = query && param('q2');
  const second = useLoad(other ? `${other} ${of} ${past}` : null, load(other, true));
  const [isAdding, setAdding] = useState(false);
  const switchSecond = () => {
    setAdding(!other && !isAdding);
    if (other) change({ q2: null });
  };
  useKeys(query ? { '+': () => setAdding(true) } : {});
  const traced = useLoad(query ? `${query} ${of}` : null, (signal) => examples(query, within, signal));
  const loaded = shown.value && !shown.isLoading ? of : undefined;
  const made = useLoad(query ? loaded && `marks ${loaded}` : null, async (signal) => {
    const [found, own] = await Promise.all([findings(within, signal), marked(within, signal)]);
    return [...marks(found, (what) => what), ...own];
  });
  const all = useLoad(query ? null : `${of} ${param('of')}`, (signal) => metrics(within, param('of'), signal));
  const run = (requested: string) => {
    refresh();
    change({ ...(requested === query ? {} : UNCHOSEN), q: requested });
  };
  const isInvalid = shown.error?.details.parameter === 'q';
  return (
    <>
      <QueryBox query={query} label={text().label} hint={text().hint} run={run} language="promql" error={shown.error}>
        <TimePicker />
      </QueryBox>
      {query && (other || isAdding) && (
        <QueryBox
          query={other}
          label={text().secondLabel}
          hint={text().secondLabel}
          language="promql"
          error={second.error}
          isSecond
          takesFocus={isAdding}
          run={(requested) => {
            refresh();
            setAdding(false);
            change({ q2: requested });
          }}
        />
      )}
      {query && <Builder query={query} run={(built) => change({ ...UNCHOSEN, q: built })} />}
      {other && second.error && second.error.details.parameter !== 'q' && (
        <ErrorNotice error={second.error} again={second.again} />
      )}
      {query && shown.error && !isInvalid && <ErrorNotice error={shown.error} again={shown.again} />}
      {query && shown.value && (
        <Result
          shown={shown.value}
          second={second.value}
          traced={traced.value ?? NONE}
          made={made.value ?? NONE}
          isLate={shown.isLate || second.isLate}
        >
          {shown.value.lines.length > 0 &&
            (['1d', '7d'] as const).map((one) => (
              <button
                key={one}
                type="button"
                aria-pressed={one === past}
                onClick={() => change({ past: one === past ? null : one })}
              >
                {text().pasts[one]}
              </button>
            ))}
          <button type="button" onClick={switchSecond}>
            {other || isAdding ? (
              text().removeSecond
            ) : (
              <>
                {text().addSecond} <kbd>+</kbd>
              </>
            )}
          </button>
        </Result>
      )}
      {!query && param('of') && (
        <p class="remark">
          {text().only} <code>{param('of')}</code> <a href={hrefWith({ of: null })}>{text().choose}</a>
        </p>
      )}
      {!query && all.error && <ErrorNotice error={all.error} again={all.again} />}
      {!query && all.value?.length === 0 && !param('of') && (
        <p class="remark">
          <b>{text().none}</b> <a href={href('/welcome')}>{text().send}</a>
        </p>
      )}
      {!query && all.value && (all.value.length > 0 || param('of')) && <List all={all.value} selector={param('of')} />}
    </>
  );
}

interface ResultProps {
  shown: Shown;
  second: Shown | undefined;
  traced: Example[];
  made: Mark[];
  isLate: boolean;
  /** What can be done with the response. */
  children: ComponentChildren;
}

function Result({ shown, second, traced, made, isLate, children }: ResultProps) {
  const { query, lines, histograms } = shown;
  const all = useMemo(() => [...lines, ...histograms.all], [shown]);
  const { same } = useMemo(() => split(all), [all]);
  const notes = [...new Set([...shown.notes, ...(second?.notes ?? [])])].map((note) => (
    <p key={note} class="cut">
      {note}
    </p>
  ));
  if (all.length === 0 && !second?.lines.length) {
    return (
      <>
        <p class="remark">
          <b>{text().empty}</b> {notes.length === 0 && text().emptyThen} <a href={toQuery(null)}>{text().choose}</a>
        </p>
        {notes}
      </>
    );
  }
  const following = followingStep(query, widthMs(shown.step) / 1000);
  const hasHistograms = histograms.all.length > 0;
  const heat = hasHistograms || query.includes('histogram_') ? heatQueryOf(query) : null;
  return (
    <div class={isLate ? 'late' : undefined}>
      <div class="bar figures-of">
        <span>
          {text().series(count(all.length))}
          {lines.length > DRAWN && text().drawn(count(DRAWN))}
          {' · '}
          {text().every(lines.length > 0 || isPerStep(query) ? spelled(shown.step) : duration(histograms.step * 1e9))}
          {same.length > 0 && (
            <>
              {' '}
              · {text().same} <code>{same.map(([name, value]) => `${name}="${value}"`).join(', ')}</code>
            </>
          )}
          {lines.length > 10 && (
            <>
              {' '}
              · <a href={hrefWith({ q: `topk(10, ${query})` })}>{text().top}</a>
            </>
          )}
          {heat && (
            <>
              {' '}
              · <a href={toQuery(heat)}>{hasHistograms ? text().perStep : text().asHeatmap}</a>
            </>
          )}
          {histograms.all.some(({ isClassic }) => isClassic) && (
            <>
              {' '}
              · <a href={hrefWith({ view: 'curves' })}>{text().asCurves}</a>
            </>
          )}
          {param('view') && (
            <>
              {' '}
              · <a href={hrefWith({ view: null })}>{text().asHeatmap}</a>
            </>
          )}
          {' · '}
          <a href={toQuery(null)}>{text().choose}</a>
        </span>
        {children}
        <ChartActions
          language="promql"
          query={query}
          title={titleOf(query)}
          {...(hasHistograms
            ? { kind: 'heatmap' }
            : { kind: 'chart', otherKinds: ['table'], overlays: second && [{ query: second.query }] })}
        />
      </div>
      {notes}
      {following !== query && (
        <p class="cut">
          {text().skips}{' '}
          <a class="act" href={hrefWith({ q: following })}>
            {text().followStep}
          </a>
        </p>
      )}
      {second?.lines.length === 0 && (
        <p class="remark">{second.histograms.all.length > 0 ? text().secondIsHistogram : text().secondEmpty}</p>
      )}
      {hasHistograms && <Heat histograms={histograms} query={query} traced={traced} made={made} />}
      {lines.length + (second?.lines.length ?? 0) > 0 && (
        <Curves shown={shown} second={second} traced={traced} made={made} pastName={text().pasts[pastOf() ?? '1d']} />
      )}
    </div>
  );
}
