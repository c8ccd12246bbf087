// The panels of searches: volume, records, patterns, traces, the heatmap of durations, and what pipes make.
import { get, type Record_ } from '../../api/client';
import { count, duration } from '../../frame/figures';
import { toMoments } from '../../frame/range';
import { change, href } from '../../frame/router';
import { dateTime, ofNanoseconds } from '../../frame/time';
import { durationsOverTime, Heatmap } from '../../components/heatmap';
import { bodyText, Message } from '../../components/message';
import { patternText } from '../../components/patterns';
import { valueOf } from '../../components/record-value';
import { Line } from '../../components/sparkline';
import { Table } from '../../components/table';
import { VolumeChart } from '../../components/volume-chart';
import { histogram, params, spansOverTime, type Counts } from '../../lib/counts';
import { sign } from '../../lib/levels';
import { and } from '../../lib/query-syntax';
import { width } from '../../lib/scale';
import { colourOf } from '../../lib/services';
import { searchTraces, type Span } from '../../lib/spans';
import { withBucketsFor } from '../../lib/statistics';
import { LoadedPanel, type PanelProps } from './panel-load';
import { text } from './texts';

/** The rows of a list. */
const ROWS = 50;
/** A panel is pinned for one range and opened with others, so its time buckets grow beyond this many. */
const BUCKETS_MAX = 360;
/** Pixels for the legend below a chart. */
const LEGEND_HIGH = 16;

export function SearchPanel(props: PanelProps) {
  switch (props.panel.kind) {
    case 'volume':
      return <Volume {...props} />;
    case 'heatmap':
      return <Durations {...props} />;
    case 'records':
      return <Records {...props} />;
    case 'patterns':
      return <Patterns {...props} />;
    case 'traces':
      return <Traces {...props} />;
    case 'chart':
    case 'table':
      return <Piped {...props} />;
  }
}

const queryOf = ({ panel, range }: PanelProps) => ({ q: panel.query, range });

function Volume(props: PanelProps) {
  const source = props.panel.language === 'logs' ? 'logs' : 'spans';
  return (
    <LoadedPanel<Omit<Counts, 'matched'>>
      props={props}
      load={(signal) =>
        source === 'logs' ? histogram(queryOf(props), signal) : spansOverTime(props.panel.query, props.range, signal)
      }
      outline={({ bars, cutShort }) => ({ isEmpty: bars.every(({ all }) => all === 0), cutShort })}
      draw={({ bars, interval }, range) => (
        <VolumeChart
          bars={bars}
          interval={interval}
          range={range}
          scale={{ above: text().perBucket, below: text().trouble[source] }}
        />
      )}
    />
  );
}

function Durations(props: PanelProps) {
  return (
    <LoadedPanel
      props={props}
      load={(signal) => durationsOverTime(queryOf(props), signal)}
      // The heatmap itself says when it is partial.
      outline={({ buckets, cut_short }) => ({
        isEmpty: !cut_short && buckets.every(({ counts }) => !counts.some(Boolean)),
      })}
      draw={(durations, range) => (
        <Heatmap
          durations={durations}
          range={range}
          picked={null}
          pick={({ start, end }) => change(toMoments(start, end))}
          isLate={false}
        />
      )}
    />
  );
}

function Records(props: PanelProps) {
  return (
    <LoadedPanel
      props={props}
      load={(signal) => get('/api/v1/logs/search', { ...params(queryOf(props)), limit: ROWS }, signal)}
      outline={({ records, cut_short, sampled }) => ({
        isEmpty: records.length === 0,
        cutShort: cut_short,
        isSampled: sampled,
      })}
      draw={({ records, next }) => (
        <>
          <RecordList {...props} records={records} />
          {next && <More {...props} />}
        </>
      )}
    />
  );
}

function More({ hrefWith }: PanelProps) {
  return (
    <a class="act more-rows" href={hrefWith({})}>
      {text().more}
    </a>
  );
}

function Time({ nanoseconds }: { nanoseconds: string | undefined }) {
  // A pipe may have removed the time.
  if (!nanoseconds) return <time />;
  return <time>{dateTime(ofNanoseconds(nanoseconds))}</time>;
}

const fieldsText = (fields: object | undefined) =>
  Object.entries(fields ?? {})
    .map(([key, value]) => `${key}=${bodyText(value)}`)
    .join(' ');

function RecordList({ panel, hrefWith, records }: PanelProps & { records: Record_[] }) {
  return (
    <ol class="entries">
      {records.map((record, index) => {
        const level = sign(record.level);
        const columns = panel.kind === 'records' ? (panel.columns ?? []) : [];
        return (
          <li key={index} class={level?.kind}>
            <a href={hrefWith({ open: record.id })}>
              <Time nanoseconds={record.time_unix_nano} />
              {level ? <abbr title={level.name}>{level.letter}</abbr> : <i />}
              <b class={colourOf(record.service)}>{record.service}</b>
              {columns.map((column) => (
                <small key={column} title={column}>
                  {bodyText(valueOf(record, column)).slice(0, 200)}
                </small>
              ))}
              <span>
                <Message body={valueOf(record, 'message') ?? record.body} /> {fieldsText(record.fields).slice(0, 1000)}
              </span>
            </a>
          </li>
        );
      })}
    </ol>
  );
}

function Patterns(props: PanelProps) {
  const { panel, range, hrefWith } = props;
  return (
    <LoadedPanel
      props={props}
      load={(signal) =>
        get('/api/v1/logs/patterns', { ...params(queryOf(props)), limit: ROWS, interval: width(range, 60) }, signal)
      }
      outline={({ patterns, cut_short, sampled }) => ({
        isEmpty: patterns.length === 0,
        cutShort: cut_short,
        isSampled: sampled,
      })}
      draw={({ patterns, has_more }) => (
        <>
          <ol class="entries">
            {patterns.map(({ pattern, q, trend, count: records, record }) => (
              <li key={pattern} class={sign(record?.level)?.kind}>
                <a href={hrefWith({ q: and(panel.query, q) })}>
                  <span>{patternText(pattern).slice(0, 1000)}</span>
                  <Line values={trend} />
                  <em>{count(records)}</em>
                </a>
              </li>
            ))}
          </ol>
          {has_more && <More {...props} />}
        </>
      )}
    />
  );
}

interface SpanRowProps {
  time: string | undefined;
  hasFailed: boolean;
  service: string | undefined;
  name: string | undefined;
  detail: string;
  nanoseconds: number | undefined;
  to: string;
}

function SpanRow({ time, hasFailed, service, name, detail, nanoseconds, to }: SpanRowProps) {
  return (
    <li class={hasFailed ? 'e' : undefined}>
      <a href={to}>
        <Time nanoseconds={time} />
        {hasFailed ? <abbr title={text().error}>E</abbr> : <i />}
        <b class={colourOf(service)}>{service}</b>
        <span>
          {name} <small>{detail}</small>
        </span>
        <em>{nanoseconds !== undefined && duration(nanoseconds)}</em>
      </a>
    </li>
  );
}

function Traces(props: PanelProps) {
  return (
    <LoadedPanel
      props={props}
      load={(signal) =>
        searchTraces({ ...params(queryOf(props)), order: props.panel.order ?? 'newest', limit: ROWS }, signal)
      }
      outline={({ traces, cut_short, sampled }) => ({
        isEmpty: traces.length === 0,
        cutShort: cut_short,
        isSampled: sampled,
      })}
      draw={({ traces }) => (
        <>
          <ol class="entries">
            {traces.map((trace) => (
              <SpanRow
                key={trace.trace_id}
                time={trace.time_unix_nano}
                hasFailed={trace.errors > 0}
                service={(trace.root ?? trace.first)?.service}
                name={(trace.root ?? trace.first)?.name}
                detail={text().spans(count(trace.spans))}
                nanoseconds={trace.duration_nano}
                to={href(`/trace/${trace.trace_id}`)}
              />
            ))}
          </ol>
          {traces.length >= ROWS && <More {...props} />}
        </>
      )}
    />
  );
}

/** A span that came through pipes, which may have removed fields or made new ones. */
type PipedSpan = Partial<Span> & { fields?: Record<string, unknown> };

function Piped(props: PanelProps) {
  const { panel, of, high, hrefWith } = props;
  const source = panel.language === 'logs' ? 'logs' : 'spans';
  const spanRow = (span: PipedSpan, index: number) => (
    <SpanRow
      key={index}
      time={span.time_unix_nano}
      hasFailed={span.status === 'error'}
      service={span.service}
      name={span.name}
      detail={fieldsText({ ...span.fields, ...span.attributes }).slice(0, 1000)}
      nanoseconds={span.duration_nano}
      to={span.trace_id ? href(`/trace/${span.trace_id}`, { span: span.span_id }) : hrefWith({})}
    />
  );
  const list = (piped: unknown[]) => {
    if (piped.length === 0) return <p class="remark">{text().noData}</p>;
    const first = piped.slice(0, ROWS);
    return (
      <>
        {source === 'logs' ? (
          <RecordList {...props} records={first as Record_[]} />
        ) : (
          <ol class="entries">{(first as PipedSpan[]).map(spanRow)}</ol>
        )}
        {piped.length > ROWS && <More {...props} />}
      </>
    );
  };
  const chartHigh = panel.kind === 'chart' ? high - LEGEND_HIGH : undefined;
  const q = withBucketsFor(panel.query, props.range, BUCKETS_MAX);
  return (
    <Table
      source={source}
      query={{ q, range: props.range }}
      of={of}
      list={list}
      panel={{ chartHigh, column: panel.columns?.[0], hrefWith }}
    />
  );
}
