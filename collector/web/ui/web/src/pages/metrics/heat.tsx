// Histograms: their percentiles over time, a heatmap, and the traces behind a cell. The chosen series and cell are in the address.
import { useMemo, useRef } from 'preact/hooks';
import { count, short } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { toMoments } from '../../frame/range';
import { change, href, hrefWith, param } from '../../frame/router';
import { clock, dateTime } from '../../frame/time';
import { ErrorNotice } from '../../components/error-notice';
import type { Mark } from '../../lib/scale';
import { countIn, edgesOf, merged, PERCENTILES, quantile, together, total, type Distribution } from '../../lib/buckets';
import { distinct, type Example, type Labels } from '../../lib/lines';
import { DRAWN, nameOf, split, type Histograms } from '../../lib/metric-chart';
import { HistogramGrid, type Cell } from '../../components/histogram-grid';
import { examples } from './calls';
import { Chart, colourAt } from '../../components/chart';
import { figureOf, isPerStep, reachOf, secondsOf, spanSearch } from '../../lib/histogram-queries';
import { text } from './texts';

/** The most traces, and the most searches, that a cell offers. */
const OFFERED = 4;
/** A span is counted up to this many seconds after its end: senders batch, and a sample is stored every 15 seconds. */
const COUNTED_WITHIN = 30;
/** Those of the percentiles' lines, which colour alone must not tell apart. */
const DASHES = [[], [6, 3], [2, 3]];

const percentileName = (share: number) => `p${Math.round(share * 100)}`;

const isOf = (labels: Labels) => (example: Example) =>
  Object.entries(labels).every(([name, value]) => name === '__name__' || (example.labels[name] ?? value) === value);

export function Heat({
  histograms,
  query,
  traced,
  made,
}: {
  histograms: Histograms;
  query: string;
  traced: Example[];
  made: Mark[];
}) {
  const { times, step, all } = histograms;
  const figure = useMemo(() => figureOf(query), [query]);
  const { differing } = useMemo(() => split(all), [all]);
  const chosen = all.find((one) => all.length > 1 && nameOf(one, differing) === param('series'));
  const shown = useMemo(() => chosen ?? together(all), [all, chosen]);
  const edges = useMemo(() => edgesOf(shown), [shown]);
  const cells = useMemo(
    () =>
      shown.columns.map((buckets) => edges.slice(1).map((_, row) => countIn(buckets, edges, row, shown.isExponential))),
    [shown, edges],
  );
  // The curves begin at the left edge of the first column, so that both pictures have one time axis.
  const axis = useMemo(() => [(times[0] ?? 0) - step, ...times], [times, step]);
  const lines = useMemo(
    () =>
      PERCENTILES.map((share) => ({
        labels: {},
        values: [null, ...shown.columns.map((buckets) => quantile(share, buckets, shown.isExponential))],
      })),
    [shown],
  );
  const rings = useMemo(() => traced.filter(isOf(chosen?.labels ?? {})), [traced, chosen]);
  const [time = NaN, value = NaN] = param('cell').split('_').map(Number);
  const found = {
    column: times.findIndex((end) => end - step < time && time <= end),
    row: edges.slice(1).findIndex((upper) => value <= upper),
  };
  const cell = found.column >= 0 && found.row >= 0 ? found : null;
  const below = useRef<HTMLDivElement>(null);
  return (
    <>
      {edges.length === 0 && (
        <p class="remark">
          <b>{text().unobserved}</b> {text().unobservedThen}
        </p>
      )}
      {edges.length > 0 && (
        <>
          <h2 class="heat-head">
            {text().percentiles}
            {PERCENTILES.map((share, index) => (
              <span key={share}>
                <svg class={colourAt(index)} viewBox="0 0 20 10" aria-hidden="true">
                  <path d="M0 5h20" stroke-dasharray={DASHES[index]?.join(' ')} />
                </svg>
                {percentileName(share)}
              </span>
            ))}
            {chosen && (
              <span>
                <code>{param('series')}</code> <a href={hrefWith({ series: null })}>{text().allSeries}</a>
              </span>
            )}
            {!chosen && all.length > 1 && <span>{text().together(count(all.length))}</span>}
          </h2>
          <Chart
            times={axis}
            lines={lines}
            examples={rings}
            made={made}
            chosen={null}
            figure={figure}
            dashes={DASHES}
          />
          <h2 class="heat-head">
            {text().distribution}
            <span>{text().fuller}</span>
          </h2>
          <HistogramGrid
            axis={axis}
            edges={edges}
            cells={cells}
            cell={cell}
            figure={figure}
            label={text().heatmap}
            select={(chosenCell) =>
              change({ cell: chosenCell && `${axis[chosenCell.column + 1]}_${edges[chosenCell.row + 1]}` }, 'replace')
            }
            open={() => below.current?.querySelector('a')?.click()}
          />
          <div class={cell ? 'into chosen' : 'into'} role="status" ref={below}>
            {cell ? (
              <Behind
                key={`${cell.column} ${cell.row}`}
                query={query}
                histograms={histograms}
                chosen={chosen}
                edges={edges}
                cell={cell}
                observed={cells[cell.column]?.[cell.row] ?? 0}
              />
            ) : (
              text().chooseCell
            )}
          </div>
        </>
      )}
      <Table all={all} differing={differing} chosen={chosen} query={query} />
      {all.length > DRAWN && <p class="cut">{text().fullest(count(DRAWN))}</p>}
    </>
  );
}

interface Chosen {
  query: string;
  histograms: Histograms;
  chosen: Distribution | undefined;
  edges: number[];
  cell: Cell;
  observed: number;
}

/** A cell in words, and the ways to its traces. */
function Behind({ query, histograms: { times, step, all }, chosen, edges, cell: { column, row }, observed }: Chosen) {
  const figure = figureOf(query);
  const [lower = 0, upper = 0, end = 0] = [edges[row], edges[row + 1], times[column]];
  const start = end - reachOf(query, step);
  // A value is measured before the sample that counts it, so its exemplar may belong to the time of the previous column.
  const traced = useLoad(observed === 0 ? null : `${query} ${start} ${end}`, (signal) =>
    examples(query, { start: (start - step) * 1000, end: end * 1000 }, signal),
  );
  const near = (traced.value ?? [])
    .filter(isOf(chosen?.labels ?? {}))
    .filter(({ value }) => value <= upper && (value > lower || (row === 0 && value === lower)));
  const inside = near.filter(({ time }) => time > start);
  const traces = distinct(
    (inside.length > 0 ? inside : near).sort((a, b) => b.value - a.value),
    ({ trace }) => trace,
  );
  const filling = (chosen ? [chosen] : all)
    .map((one) => ({
      search: spanSearch(query, one.labels, lower, upper),
      share: countIn(one.columns[column] ?? [], edges, row, one.isExponential),
    }))
    .sort((a, b) => b.share - a.share)
    .flatMap(({ search, share }) => (search && share > 0 ? [search] : []));
  const searches = distinct(filling, ({ q }) => q);
  // The search goes by the time at which a span began.
  const moments = toMoments(
    (start - COUNTED_WITHIN - secondsOf(query, upper < Infinity ? upper : lower)) * 1000,
    end * 1000,
  );
  const values =
    lower === upper
      ? figure(upper)
      : lower === -Infinity
        ? text().upTo(figure(upper))
        : upper === Infinity
          ? text().above(figure(lower))
          : text().between(figure(lower), figure(upper));
  return (
    <>
      <span>
        <b>
          {text().between(dateTime(start * 1000), step < 3600 ? clock(end * 1000) : dateTime(end * 1000))}, {values}:
        </b>{' '}
        {isPerStep(query) ? text().observations(short(observed)) : text().counted(short(observed))}
      </span>
      {traces.slice(0, OFFERED).map(({ trace, value, time }, index) => (
        <a key={trace} href={href(`/trace/${trace}`)}>
          {text().trace(figure(value), clock(time * 1000))}
          {index === 0 && (
            <>
              {' '}
              <kbd>Enter</kbd>
            </>
          )}
        </a>
      ))}
      {traces.length > OFFERED && <span>{text().moreTraces(count(traces.length - OFFERED))}</span>}
      {searches.slice(0, OFFERED).map(({ service, q, isExact }) => (
        <a key={q} href={href('/traces', { ...moments, q })}>
          {!isExact ? text().searchAlike(service) : service ? text().searchOf(service) : text().search}
        </a>
      ))}
      {traced.value && traces.length + searches.length === 0 && <span>{text().noTrace}</span>}
      {traced.error && <ErrorNotice error={traced.error} again={traced.again} />}
    </>
  );
}

/** Each series, the fullest first: over the whole range where values add up, and else at its last time. */
function Table({
  all,
  differing,
  chosen,
  query,
}: {
  all: Distribution[];
  differing: string[];
  chosen: Distribution | undefined;
  query: string;
}) {
  const figure = figureOf(query);
  const rows = useMemo(() => {
    const summed = all.map((one) => ({
      one,
      buckets: isPerStep(query) ? merged(one.columns) : (one.columns.findLast((buckets) => buckets.length > 0) ?? []),
    }));
    const fullest = summed
      .map((row) => ({ ...row, observed: total(row.buckets) }))
      .sort((a, b) => b.observed - a.observed)
      .slice(0, DRAWN);
    return fullest.map(({ one, buckets, observed }) => ({
      one,
      observed,
      values: PERCENTILES.map((share) => quantile(share, buckets, one.isExponential)),
    }));
  }, [all, query]);
  return (
    <table class="rows series distributions">
      <thead>
        <tr>
          {[isPerStep(query) ? text().overRange : text().atLast, text().count, ...PERCENTILES.map(percentileName)].map(
            (name) => (
              <th key={name} scope="col">
                {name}
              </th>
            ),
          )}
        </tr>
      </thead>
      <tbody>
        {rows.map(({ one, observed, values }) => {
          const name = nameOf(one, differing);
          return (
            <tr key={name} aria-current={one === chosen ? 'true' : undefined}>
              <th scope="row" title={nameOf(one, Object.keys(one.labels))}>
                {name ? <a href={hrefWith({ series: one === chosen ? null : name })}>{name}</a> : text().histogram}
              </th>
              <td>{short(observed)}</td>
              {values.map((value, index) => (
                <td key={index}>{value === null ? '–' : figure(value)}</td>
              ))}
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}
