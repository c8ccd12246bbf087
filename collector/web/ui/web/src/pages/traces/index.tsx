// Traces of which some span matches a query: how long each took, how many of its spans failed, and through which services it went.
import { useEffect, useRef, useState } from 'preact/hooks';
import { count, duration } from '../../frame/figures';
import { listKeys, useKeys } from '../../frame/keys';
import { useLoad } from '../../frame/load';
import { rangeParams, now, range, refresh } from '../../frame/range';
import { change, go, href, param, path } from '../../frame/router';
import { plural, texts } from '../../frame/texts';
import { ofNanoseconds, precise, dateTime, zone } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { QueryBox } from '../../components/query-box';
import { Columns } from '../../components/columns';
import { completion } from '../../lib/completion';
import { spansOverTime, type Query } from '../../lib/counts';
import { ChartActions } from '../../components/chart-actions';
import { Facets } from '../../components/facets';
import { findings } from '../../lib/findings';
import { FindingBanner } from '../../components/finding-banner';
import { countPicked, durationsOverTime, Heatmap } from '../../components/heatmap';
import { bodyText } from '../../components/message';
import { NoResults } from '../../components/no-results';
import { and, named, pipes, servicesIn } from '../../lib/query-syntax';
import { PartialNotice, ErrorNotice, SampledNotice } from '../../components/error-notice';
import { Day, daysOf } from '../../components/row-day';
import { countIn } from '../../lib/scale';
import { CompareLink, Selection, usePicked } from '../../components/selection';
import { colourOf } from '../../lib/services';
import { searchTraces, type Span, type TraceSummary } from '../../lib/spans';
import { Table } from '../../components/table';
import { summariseFault } from '../../components/finding-text';
import { traceIdIn } from '../../lib/trace-id';
import { VolumeChart } from '../../components/volume-chart';
import { TimePicker } from '../../components/time-picker';
import { valuesOfTraces, whyNothing } from './calls';
import './traces.css';

const PAGE = 50;
/** The most that one response holds. */
const MOST = 200;
/** Each column takes one request. */
const COLUMNS_MAX = 8;

const text = texts({
  en: {
    title: 'Traces',
    label: 'Search traces',
    hint: 'service:checkout status:error duration>250ms, or a trace ID',
    above: (most: string) => plural(most, 'span'),
    below: (most: string) => `${most} failed`,
    traces: (count: string) => plural(count, 'trace'),
    newest: 'Newest',
    slowest: 'Slowest',
    errors: 'Errors only',
    spans: (count: string) => plural(count, 'span'),
    failed: (count: string) => `${count} failed`,
    rootless: 'root span not yet received',
    more: 'Load more',
    only: {
      newest: (count: string) => `Only the newest ${count} are shown. Narrow the query or the range to see others.`,
      slowest: (count: string) => `Only the slowest ${count} are shown. Narrow the query or the range to see others.`,
    },
    error: 'error',
    columns: 'Columns',
    matching: (count: string) => plural(count, 'matching span'),
    calm: 'No new errors or slowdowns in this range.',
  },
  ko: {
    title: '트레이스',
    label: '트레이스 검색',
    hint: 'service:checkout status:error duration>250ms 또는 트레이스 ID',
    above: (most: string) => `스팬 ${most}`,
    below: (most: string) => `실패 ${most}`,
    traces: (count: string) => `트레이스 ${count}개`,
    newest: '최신순',
    slowest: '느린 순',
    errors: '오류만',
    spans: (count: string) => `스팬 ${count}개`,
    failed: (count: string) => `실패 ${count}개`,
    rootless: '루트 스팬 미수신',
    more: '더 보기',
    only: {
      newest: (count: string) => `최신 ${count}개만 표시합니다. 나머지를 보려면 쿼리 조건이나 시간 범위를 좁히세요.`,
      slowest: (count: string) =>
        `가장 느린 ${count}개만 표시합니다. 나머지를 보려면 쿼리 조건이나 시간 범위를 좁히세요.`,
    },
    error: '오류',
    columns: '열',
    matching: (count: string) => `일치하는 스팬 ${count}개`,
    calm: '이 범위에 새로 발생한 실패나 지연이 없습니다.',
  },
});

const complete = completion('spans');

export default function TracesPage() {
  const q = param('q');
  const order = param('order') === 'slowest' ? 'slowest' : 'newest';
  const onlyErrors = param('errors') === '1';
  const wanted = onlyErrors ? and(q, 'status:error') : q;
  const within = range();
  const hasPipes = pipes(q).pipes !== '';
  const counted: Query = { q: pipes(wanted).query, range: within };
  const of = JSON.stringify([wanted, within, now.value, zone()]);
  const [limit, setLimit] = useState(PAGE);
  const found = useLoad(hasPipes ? null : `traces ${order} ${limit} ${of}`, async (signal) => ({
    ...(await searchTraces({ q: wanted, order, ...rangeParams(within), tz: zone(), limit }, signal)),
    limit,
  }));
  const traces = found.value?.traces ?? [];
  // The response reached the limit, so there may be more.
  const hasMore = traces.length >= (found.value?.limit ?? PAGE);
  // Durations are the chart of the slowest traces; counts and failures that of the newest.
  const spans = useLoad(order === 'newest' ? `spans ${of}` : null, (signal) =>
    spansOverTime(counted.q, within, signal),
  );
  const heat = useLoad(order === 'slowest' ? `heat ${of}` : null, (signal) => durationsOverTime(counted, signal));
  const looked = useLoad(`findings ${JSON.stringify(within)}`, (signal) => findings(within, signal));
  // Facets load last, and never for an invalid query, because the server limits concurrent queries.
  const loaded = useRef<string | undefined>(undefined);
  if (!found.error) loaded.current = found.isLoading || spans.isLoading || heat.isLoading ? undefined : of;
  const isEmpty = found.value !== undefined && traces.length === 0 && !found.error && !found.value.cut_short;
  const why = useLoad(isEmpty ? `why ${of}` : null, (signal) => whyNothing(wanted, within, signal));
  const [picked, pick] = usePicked();
  const [choosesColumns, setChoosesColumns] = useState(false);
  const columns = named(param('columns')).slice(0, COLUMNS_MAX);
  useTitle(q || text().title);
  useKeys(listKeys('.found li > a'));
  // `/ui/traces/ID` is what people guess, and a query in a link may be an id.
  const id = path.value.split('/')[2] || traceIdIn(q);
  useEffect(() => {
    if (id) go(href(`/trace/${id}`), 'replace');
  }, [id]);
  const run = (query: string) => {
    const id = traceIdIn(query);
    if (id) return go(href(`/trace/${id}`));
    refresh();
    return change({ q: query });
  };
  const isInvalid = found.error?.details.parameter === 'q';
  const services = servicesIn(q);
  const faults = looked.value?.faults.filter(
    (fault) => services.length === 0 || [fault.service, ...fault.passed_on_by].some((name) => services.includes(name)),
  );
  const size =
    picked &&
    (heat.value
      ? countPicked(heat.value, picked)
      : countIn(spans.value?.bars ?? [], picked, spans.value?.interval ?? 1));
  // A finding counts spans, and its link must show the same number.
  const matching = wanted && spans.of === `spans ${of}` ? spans.value?.total : null;
  const compared = onlyErrors
    ? ({ of: 'failed', selected: 'status:error', among: q } as const)
    : order === 'slowest' || /^\*?$/.test(q)
      ? ({ of: 'slowest', selected: '', slowest: true, among: q } as const)
      : ({ of: 'matches', selected: q, among: '' } as const);
  return (
    <>
      <QueryBox query={q} label={text().label} hint={text().hint} run={run} complete={complete} error={found.error}>
        <TimePicker />
      </QueryBox>
      <Selection signal="spans" query={counted} picked={picked} pick={pick} size={size}>
        <FindingBanner
          all={faults ? faults.map((fault) => summariseFault(fault, within)) : looked.error ? null : undefined}
          none={services.length === 0 ? text().calm : '\u00a0'}
        />
      </Selection>
      {order === 'slowest' ? (
        <Heatmap durations={heat.value} range={within} picked={picked} pick={pick} isLate={heat.isLate} />
      ) : (
        <VolumeChart
          bars={spans.value?.bars ?? []}
          interval={spans.value?.interval ?? 1}
          range={within}
          scale={{ above: text().above, below: text().below }}
          isLate={spans.isLate}
          picked={picked}
          pick={pick}
        />
      )}
      <div class="book">
        {hasPipes ? (
          <Table
            source="spans"
            query={{ q: wanted, range: within }}
            of={of}
            list={(piped) => <Spans spans={piped as PipedSpan[]} />}
          />
        ) : (
          <section>
            <div class="bar">
              <span role="status" class={found.isLate ? 'late' : undefined}>
                {found.value && (
                  <>
                    <b>{text().traces(count(traces.length) + (hasMore ? '+' : ''))}</b>,{' '}
                    {matching ? `${text().matching(count(matching))}, ` : ''}
                    {duration(found.value.took_ms * 1e6)}
                  </>
                )}
              </span>
              {!picked && traces.length > 0 && <CompareLink signal="spans" range={within} {...compared} />}
              <button
                type="button"
                aria-pressed={order === 'newest'}
                onClick={() => change({ order: null }, 'replace')}
              >
                {text().newest}
              </button>
              <button
                type="button"
                aria-pressed={order === 'slowest'}
                onClick={() => change({ order: 'slowest' }, 'replace')}
              >
                {text().slowest}
              </button>
              <button
                type="button"
                aria-pressed={onlyErrors}
                onClick={() => change({ errors: onlyErrors ? null : '1' }, 'replace')}
              >
                {text().errors}
              </button>
              <button
                type="button"
                class="wide"
                aria-expanded={choosesColumns}
                onClick={() => setChoosesColumns(!choosesColumns)}
              >
                {text().columns}
              </button>
              <ChartActions
                language="spans"
                query={wanted}
                kind={order === 'slowest' ? 'heatmap' : 'volume'}
                otherKinds={['volume', 'heatmap', 'traces']}
                order={order}
                title={wanted || text().title}
              />
            </div>
            {choosesColumns && <Columns source="spans" chosen={columns} query={counted} />}
            {found.error && !isInvalid && <ErrorNotice error={found.error} again={found.again} />}
            {found.value?.sampled && <SampledNotice />}
            <List traces={traces} columns={columns} isLate={found.isLate} />
            {isEmpty && (why.value !== undefined || why.error) && <NoResults why={why.value} q={wanted} of="spans" />}
            {found.value?.cut_short && <PartialNotice reason={found.value.cut_short} onward={found.again} />}
            {hasMore && traces.length >= MOST && <p class="cut">{text().only[order](count(MOST))}</p>}
            {hasMore && traces.length < MOST && (
              <button type="button" class="act" onClick={() => setLimit(MOST)}>
                {text().more}
              </button>
            )}
          </section>
        )}
        <aside class={found.isLate ? 'notes late' : 'notes'}>
          <Facets source="spans" query={counted} of={loaded.current} always={['status', 'service', 'name']} />
        </aside>
      </div>
    </>
  );
}

function List({ traces, columns, isLate }: { traces: TraceSummary[]; columns: string[]; isLate: boolean }) {
  const key =
    columns.length > 0 && traces.length > 0
      ? JSON.stringify([columns, traces.map((trace) => [trace.trace_id, trace.spans])])
      : null;
  const values = useLoad(key, (signal) => valuesOfTraces(traces, columns, signal));
  const most = Math.max(1, ...traces.map((trace) => trace.duration_nano));
  const days = daysOf(traces.map((trace) => ofNanoseconds(trace.time_unix_nano)));
  return (
    <div class={columns.length > 0 ? 'with-columns' : undefined} style={{ ...days, '--count': columns.length }}>
      {values.error && <ErrorNotice error={values.error} again={values.again} />}
      {columns.length > 0 && traces.length > 0 && (
        <div class="found-heads">
          {columns.map((column) => (
            <small key={column} title={column}>
              {column}
            </small>
          ))}
        </div>
      )}
      <ol class={`found${isLate ? ' late' : ''}`}>
        {traces.map((trace) => (
          <Row
            key={trace.trace_id}
            trace={trace}
            most={most}
            hasDay={days !== undefined}
            cells={columns.map((column) => values.value?.get(column)?.get(trace.trace_id)?.join(', ') ?? '')}
          />
        ))}
      </ol>
    </div>
  );
}

function Row({ trace, most, hasDay, cells }: { trace: TraceSummary; most: number; hasDay: boolean; cells: string[] }) {
  const time = ofNanoseconds(trace.time_unix_nano);
  const named = trace.root ?? trace.first;
  return (
    <li class={trace.errors > 0 ? 'e' : undefined}>
      <Time time={time} hasDay={hasDay} />
      {trace.errors > 0 ? <abbr title={text().error}>E</abbr> : <i />}
      <a href={href(`/trace/${trace.trace_id}`)} title={named && `${named.service} ${named.name}`}>
        {named && (
          <>
            <b class={colourOf(named.service)}>{named.service}</b> {named.name}
          </>
        )}
        {!trace.root && <em> ({text().rootless})</em>}
      </a>
      <span class="took">{duration(trace.duration_nano)}</span>
      <span class="long">
        <i style={{ width: `${Math.max(0.5, (trace.duration_nano / most) * 100)}%` }} />
      </span>
      <span class="size">
        {text().spans(count(trace.spans))}
        {trace.errors > 0 && <em>, {text().failed(count(trace.errors))}</em>}
      </span>
      {cells.map((cell, index) => (
        <span key={index} class="cell" title={cell}>
          {cell}
        </span>
      ))}
      {cells.length === 0 && (
        <span class="through" title={trace.services.map((one) => one.service).join(', ')}>
          {trace.services.map((one) => (
            <span key={one.service} class={one.errors ? 'bad' : undefined}>
              {one.service}
            </span>
          ))}
        </span>
      )}
    </li>
  );
}

function Time({ time, hasDay }: { time: number; hasDay: boolean }) {
  return (
    <time title={dateTime(time)}>
      {hasDay && <Day time={time} />}
      {precise(time)}
    </time>
  );
}

/** A span that came through pipes, which may have removed fields or made new ones. */
type PipedSpan = Partial<Span> & { time_unix_nano: string; fields?: Record<string, unknown> };

function Spans({ spans }: { spans: PipedSpan[] }) {
  const days = daysOf(spans.map((span) => ofNanoseconds(span.time_unix_nano)));
  return (
    <ol class="found piped" style={days}>
      {spans.map((span, index) => {
        const name = (
          <>
            <b class={colourOf(span.service)}>{span.service}</b> {span.name ?? span.trace_id}
          </>
        );
        const fields = Object.entries({ ...span.fields, ...span.attributes })
          .map(([key, value]) => `${key}=${bodyText(value)}`)
          .join(' ');
        return (
          <li key={index} class={span.status === 'error' ? 'e' : undefined}>
            <Time time={ofNanoseconds(span.time_unix_nano)} hasDay={days !== undefined} />
            {span.status === 'error' ? <abbr title={text().error}>E</abbr> : <i />}
            {span.trace_id ? (
              <a href={href(`/trace/${span.trace_id}`, { span: span.span_id })}>{name}</a>
            ) : (
              <span>{name}</span>
            )}
            <span class="took">{span.duration_nano !== undefined && duration(span.duration_nano)}</span>
            <span class="through" title={fields}>
              {fields}
            </span>
          </li>
        );
      })}
    </ol>
  );
}
