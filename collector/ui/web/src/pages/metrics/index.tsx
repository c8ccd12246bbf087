// Metrics: a query in PromQL as curves and figures, or as a heatmap where it gives histograms; without one, all metrics to choose from.
import { useMemo, useState } from 'preact/hooks';
import { count, duration } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { now, range, refresh } from '../../frame/range';
import { change, href, hrefWith, param } from '../../frame/router';
import { useTitle } from '../../frame/title';
import { Ask } from '../../parts/ask';
import { findings, marks } from '../../parts/findings';
import { marked } from '../../parts/marks';
import { Failed } from '../../parts/said';
import type { Mark } from '../../parts/scale';
import { When } from '../../parts/when';
import '../../parts/bridges.css';
import { chart, DRAWN, examples, figuresOf, metrics, nameOf, split, type Example, type Shown } from './calls';
import { Chart, colourAt, dashAt } from './chart';
import { Heat } from './heat';
import { curveFigureOf, heatQueryOf, isPerStep } from './histogram-queries';
import { List } from './list';
import { text } from './texts';
import './metrics.css';

/** One list for nothing, so that nothing is drawn anew. */
const NONE: never[] = [];
/** What was chosen in one answer does not apply to the next. */
const UNCHOSEN = { cell: null, series: null, view: null };

const asking = (q: string | null) => hrefWith({ ...UNCHOSEN, q });

export default function Metrics() {
  const query = param('q');
  const within = range();
  const of = JSON.stringify([within, now.value]);
  useTitle(text().title);
  const asCurves = param('view') === 'curves';
  const shown = useLoad(query ? `${query} ${of} ${asCurves}` : null, (signal) => chart(query, within, asCurves, signal));
  const traced = useLoad(query ? `${query} ${of}` : null, (signal) => examples(query, within, signal));
  const loaded = shown.value && !shown.isLoading ? of : undefined;
  const made = useLoad(query ? loaded && `marks ${loaded}` : null, async (signal) => {
    const [found, own] = await Promise.all([findings(within, signal), marked(within, signal)]);
    return [...marks(found, (what) => what), ...own];
  });
  const all = useLoad(query ? null : of, (signal) => metrics(within, signal));
  const run = (asked: string) => {
    refresh();
    change({ ...(asked === query ? {} : UNCHOSEN), q: asked });
  };
  const isMistake = shown.error?.mistake.parameter === 'q';
  return (
    <>
      <Ask question={query} label={text().label} hint={text().hint} run={run} language="promql" error={shown.error}><When /></Ask>
      {query && shown.error && !isMistake && <Failed error={shown.error} again={shown.again} />}
      {query && shown.value && <Answer shown={shown.value} traced={traced.value ?? NONE} made={made.value ?? NONE} isLate={shown.isLate} />}
      {!query && all.error && <Failed error={all.error} again={all.again} />}
      {!query && all.value?.length === 0 && <p class="said"><b>{text().none}</b> <a href={href('/welcome')}>{text().send}</a></p>}
      {!query && all.value && all.value.length > 0 && <List all={all.value} />}
    </>
  );
}

function Answer({ shown, traced, made, isLate }: { shown: Shown; traced: Example[]; made: Mark[]; isLate: boolean }) {
  const { query, lines, histograms } = shown;
  const all = useMemo(() => [...lines, ...histograms.all], [shown]);
  const { same } = useMemo(() => split(all), [all]);
  const notes = shown.notes.map((note) => <p key={note} class="cut">{note}</p>);
  if (all.length === 0) {
    return <><p class="said"><b>{text().empty}</b> {notes.length === 0 && text().emptyThen} <a href={asking(null)}>{text().choose}</a></p>{notes}</>;
  }
  const hasHistograms = histograms.all.length > 0;
  const heat = hasHistograms || query.includes('histogram_') ? heatQueryOf(query) : null;
  return (
    <div class={isLate ? 'late' : undefined}>
      <p class="figures-of">
        {text().series(count(all.length))}{lines.length > DRAWN && text().drawn(count(DRAWN))}
        {' · '}{text().every(lines.length > 0 || isPerStep(query) ? shown.step : duration(histograms.step * 1e9))}
        {same.length > 0 && <> · {text().same} <code>{same.map(([name, value]) => `${name}="${value}"`).join(', ')}</code></>}
        {lines.length > 10 && <> · <a href={hrefWith({ q: `topk(10, ${query})` })}>{text().top}</a></>}
        {heat && <> · <a href={asking(heat)}>{hasHistograms ? text().perStep : text().asHeatmap}</a></>}
        {histograms.all.some(({ isClassic }) => isClassic) && <> · <a href={hrefWith({ view: 'curves' })}>{text().asCurves}</a></>}
        {param('view') && <> · <a href={hrefWith({ view: null })}>{text().asHeatmap}</a></>}
        {' · '}<a href={asking(null)}>{text().choose}</a>
      </p>
      {notes}
      {hasHistograms && <Heat histograms={histograms} query={query} traced={traced} made={made} />}
      {lines.length > 0 && <Curves shown={shown} traced={traced} made={made} />}
    </div>
  );
}

function Curves({ shown, traced, made }: { shown: Shown; traced: Example[]; made: Mark[] }) {
  const [chosen, choose] = useState<number | null>(null);
  const lines = useMemo(() => shown.lines.slice(0, DRAWN), [shown]);
  const { differing } = useMemo(() => split(shown.lines), [shown]);
  const written = useMemo(() => curveFigureOf(shown.query), [shown.query]);
  return (
    <>
      <Chart times={shown.times} lines={lines} examples={traced} made={made} chosen={chosen} figure={written} />
      <table class="rows series">
        <thead><tr>{[text().name, text().last, text().least, text().most, text().mean].map((name) => <th key={name} scope="col">{name}</th>)}</tr></thead>
        <tbody>
          {lines.map((line, index) => {
            const { last, least, most, mean } = figuresOf(line.values);
            return (
              <tr key={index} onPointerEnter={() => choose(index)} onPointerLeave={() => choose(null)}>
                <th scope="row" title={nameOf(line, Object.keys(line.labels))}><i class={`${colourAt(index)} dash-${dashAt(index)}`} aria-hidden="true" />{nameOf(line, differing) || text().scalar}</th>
                {[last, least, most, mean].map((figure, column) => <td key={column}>{figure === null ? '–' : written(figure)}</td>)}
              </tr>
            );
          })}
        </tbody>
      </table>
    </>
  );
}
