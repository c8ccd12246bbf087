// The latest Kubernetes events, log records or traces of a search, as a few lines with a link to the whole search.
import type { ComponentChildren } from 'preact';
import { get, type Record_ } from '../api/client';
import { duration } from '../frame/figures';
import { useLoad, type Loaded } from '../frame/load';
import { rangeParams, type Range } from '../frame/range';
import { href } from '../frame/router';
import { plural, texts } from '../frame/texts';
import { dateTime } from '../frame/time';
import { sign } from '../lib/levels';
import { searchTraces } from '../lib/spans';
import { ErrorNotice, PartialNotice } from './error-notice';
import { bodyText, legible, Message } from './message';
import './recent.css';

const text = texts({
  en: {
    events: { title: 'Kubernetes events', all: 'All events', none: 'No events in this range.' },
    logs: { title: 'Recent logs', all: 'All logs', none: 'No log records in this range.' },
    traces: { title: 'Recent traces', all: 'All traces', none: 'No spans in this range.' },
    errors: (count: number) => plural(count, 'error'),
  },
  ko: {
    events: { title: '쿠버네티스 이벤트', all: '모든 이벤트', none: '이 범위에 이벤트가 없습니다.' },
    logs: { title: '최근 로그', all: '모든 로그', none: '이 범위에 로그가 없습니다.' },
    traces: { title: '최근 트레이스', all: '모든 트레이스', none: '이 범위에 스팬이 없습니다.' },
    errors: (count: number) => `오류 ${count}개`,
  },
});

const SHOWN = 8;

interface Search {
  q: string;
  range: Range;
}

export function RecentRecords({ kind, q, range }: Search & { kind: 'events' | 'logs' }) {
  const params = { q, ...rangeParams(range), limit: SHOWN };
  const loaded = useLoad(JSON.stringify(params), (signal) => get('/api/v1/logs/search', params, signal));
  return (
    <Recent kind={kind} all={href('/logs', { q })} loaded={loaded}>
      {loaded.value?.records.map((record) => {
        const level = sign(record.level);
        return (
          <li key={record.id} class={level?.kind}>
            <a href={href('/logs', { q, open: record.id })} title={bodyText(record.body).slice(0, 1000)}>
              <time>{dateTime(Date.parse(record.time))}</time>
              <abbr title={level?.name}>{level?.letter}</abbr>
              <b>{legible(kind === 'events' ? eventReason(record) : (record.service ?? ''))}</b>
              <span>
                <Message body={record.message ?? record.body} />
              </span>
            </a>
          </li>
        );
      })}
    </Recent>
  );
}

/** `BackOff ×7` */
function eventReason({ attributes }: Record_): string {
  const times = Number(attributes?.['k8s.event.count']);
  return bodyText(attributes?.['k8s.event.reason']) + (times > 1 ? ` ×${times}` : '');
}

export function RecentTraces({ q, range }: Search) {
  const params = { q, ...rangeParams(range), limit: SHOWN };
  const loaded = useLoad(JSON.stringify(params), (signal) => searchTraces(params, signal));
  return (
    <Recent kind="traces" all={href('/traces', { q })} loaded={loaded}>
      {loaded.value?.traces.map(({ trace_id, time, root, first, duration_nano, errors }) => {
        const level = sign(errors > 0 ? 'error' : undefined);
        return (
          <li key={trace_id} class={level?.kind}>
            <a href={href(`/trace/${trace_id}`)}>
              <time>{dateTime(Date.parse(time))}</time>
              <abbr title={level?.name}>{level?.letter}</abbr>
              <b>{legible((root ?? first)?.service ?? '')}</b>
              <span>
                {(root ?? first)?.name} <var>{duration(duration_nano)}</var>
                {errors > 0 && `, ${text().errors(errors)}`}
              </span>
            </a>
          </li>
        );
      })}
    </Recent>
  );
}

interface RecentProps {
  kind: 'events' | 'logs' | 'traces';
  /** The address of the whole search. */
  all: string;
  loaded: Loaded<{ cut_short?: string | null }>;
  children: ComponentChildren[] | undefined;
}

function Recent({ kind, all, loaded: { value, error, again, isLate }, children }: RecentProps) {
  const words = text()[kind];
  return (
    <section class={`recent recent-${kind}${isLate ? ' late' : ''}`}>
      <header>
        <h2>{words.title}</h2>
        {children?.length !== 0 && (
          <a class="act" href={all}>
            {words.all}
          </a>
        )}
      </header>
      {error && <ErrorNotice error={error} again={again} />}
      {children?.length ? <ol>{children}</ol> : value && !value.cut_short && <p>{words.none}</p>}
      {value?.cut_short && <PartialNotice reason={value.cut_short} onward={again} />}
    </section>
  );
}
