// Traces of which some span matches a question: how long each took, how many of its spans failed, and through which services it went.
import { useEffect, useState } from 'preact/hooks';
import { count, duration } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { asked, now, range, refresh } from '../../frame/range';
import { change, go, href, param, path } from '../../frame/router';
import { texts } from '../../frame/texts';
import { ofNanoseconds, precise, told, zone } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { Ask } from '../../parts/ask';
import { completion } from '../../parts/completion';
import { Nothing } from '../../parts/nothing';
import { Cut, Failed } from '../../parts/said';
import { colourOf } from '../../parts/services';
import { searchTraces, type TraceSummary } from '../../parts/spans';
import { traceIdIn } from '../../parts/trace-id';
import { Water } from '../../parts/water';
import { When } from '../../parts/when';
import { spansOverTime, whyNothing } from './calls';
import './traces.css';

const PAGE = 50;
/** The most that one answer holds. */
const MOST = 200;

const text = texts({
  en: {
    title: 'Traces', label: 'Search traces', hint: 'service:checkout status:error duration>250ms, or a trace id',
    above: (most: string) => `${most} spans`, below: (most: string) => `${most} failed`,
    traces: (count: string) => `${count} ${count === '1' ? 'trace' : 'traces'}`, newest: 'Newest', slowest: 'Slowest', errors: 'Only errors',
    spans: (count: string) => `${count} ${count === '1' ? 'span' : 'spans'}`, failed: (count: string) => `${count} failed`, rootless: 'its root span has not arrived',
    more: 'More', error: 'error',
  },
  ko: {
    title: '트레이스', label: '트레이스 검색', hint: 'service:checkout status:error duration>250ms 또는 트레이스 ID',
    above: (most: string) => `스팬 ${most}`, below: (most: string) => `실패 ${most}`,
    traces: (count: string) => `트레이스 ${count}개`, newest: '최신순', slowest: '느린 순', errors: '오류만',
    spans: (count: string) => `스팬 ${count}개`, failed: (count: string) => `실패 ${count}개`, rootless: '루트 스팬이 아직 도착하지 않음',
    more: '더 보기', error: '오류',
  },
});

const complete = completion('spans');

export default function TracesPage() {
  const q = param('q');
  const order = param('order') === 'slowest' ? 'slowest' : 'newest';
  const onlyErrors = param('errors') === '1';
  const wanted = onlyErrors ? `${q ? `(${q}) ` : ''}status:error` : q;
  const within = range();
  const of = JSON.stringify([wanted, within, now.value, zone()]);
  const [limit, setLimit] = useState(PAGE);
  const found = useLoad(`traces ${order} ${limit} ${of}`, (signal) => searchTraces({ q: wanted, order, ...asked(within), tz: zone(), limit }, signal));
  const traces = found.value?.traces ?? [];
  // The answer is as long as was asked: there may be more.
  const hasMore = traces.length >= limit && limit < MOST;
  const spans = useLoad(`spans ${of}`, (signal) => spansOverTime(wanted, within, signal));
  const isEmpty = found.value !== undefined && traces.length === 0 && !found.error && !found.value.cut_short;
  const why = useLoad(isEmpty ? `why ${of}` : null, (signal) => whyNothing(wanted, within, signal));
  useTitle(q || text().title);
  // `/ui/traces/ID` is what people guess, and a question in a link may be an id.
  const id = path.value.split('/')[2] || traceIdIn(q);
  useEffect(() => {
    if (id) go(href(`/trace/${id}`), 'replace');
  }, [id]);
  const run = (question: string) => {
    const id = traceIdIn(question);
    if (id) return go(href(`/trace/${id}`));
    refresh();
    return change({ q: question });
  };
  const most = Math.max(1, ...traces.map((trace) => trace.duration_nano));
  const isMistake = found.error?.mistake.parameter === 'q';
  return (
    <>
      <Ask question={q} label={text().label} hint={text().hint} run={run} complete={complete} error={found.error}><When /></Ask>
      <Water bars={spans.value?.bars ?? []} interval={spans.value?.interval ?? 1} range={within} scale={{ above: text().above, below: text().below }} isLate={spans.isLate} />
      <div class="bar">
        <span role="status">{found.value && <><b>{text().traces(count(traces.length) + (hasMore ? '+' : ''))}</b>, {duration(found.value.took_ms * 1e6)}</>}</span>
        <button type="button" aria-pressed={order === 'newest'} onClick={() => change({ order: null }, 'replace')}>{text().newest}</button>
        <button type="button" aria-pressed={order === 'slowest'} onClick={() => change({ order: 'slowest' }, 'replace')}>{text().slowest}</button>
        <button type="button" aria-pressed={onlyErrors} onClick={() => change({ errors: onlyErrors ? null : '1' }, 'replace')}>{text().errors}</button>
      </div>
      {found.error && !isMistake && <Failed error={found.error} again={found.again} />}
      <ol class={`found${found.isLate ? ' late' : ''}`}>{traces.map((trace) => <Row key={trace.trace_id} trace={trace} most={most} />)}</ol>
      {isEmpty && (why.value !== undefined || why.error) && (
        <Nothing why={why.value} q={wanted} of="spans" />
      )}
      {found.value?.cut_short && <Cut reason={found.value.cut_short} onward={found.again} />}
      {hasMore && <button type="button" class="act" onClick={() => setLimit(MOST)}>{text().more}</button>}
    </>
  );
}

function Row({ trace, most }: { trace: TraceSummary; most: number }) {
  const time = ofNanoseconds(trace.time_unix_nano);
  const named = trace.root ?? trace.first;
  return (
    <li class={trace.errors > 0 ? 'e' : undefined}>
      <time title={told(time)}>{precise(time)}</time>
      {trace.errors > 0 ? <abbr title={text().error}>E</abbr> : <i />}
      <a href={href(`/trace/${trace.trace_id}`)}>
        {named && <><b class={colourOf(named.service)}>{named.service}</b> {named.name}</>}
        {!trace.root && <em> ({text().rootless})</em>}
      </a>
      <span class="took">{duration(trace.duration_nano)}</span>
      <span class="long"><i style={{ width: `${Math.max(0.5, (trace.duration_nano / most) * 100)}%` }} /></span>
      <span class="size">{text().spans(count(trace.spans))}{trace.errors > 0 && <em>, {text().failed(count(trace.errors))}</em>}</span>
      <span class="through">{trace.services.map((one) => <span key={one.service} class={one.errors ? 'bad' : undefined}>{one.service}</span>)}</span>
    </li>
  );
}
