// The logs of a trace, of all its services, in order of time. Those of the chosen span are marked.
import { useContext } from 'preact/hooks';
import { count } from '../../frame/figures';
import { toAround } from '../../frame/range';
import { change, href, type Changes } from '../../frame/router';
import { sign } from '../../lib/levels';
import { Message } from '../../components/message';
import { roleOf } from '../../lib/proxies';
import { condition } from '../../lib/query-syntax';
import { Colours } from '../../lib/services';
import type { Span, Trace } from '../../lib/spans';
import { text } from './texts';

/** What is drawn here; more are read on the logs page. */
const SHOWN = 500;

/** The id that a span was sent with, and that searches find. In a trace, spans with equal ids get new ones. */
export const sentIdOf = (span: Span): string => String(span.attributes?.['outrigger.sent_span_id'] ?? span.span_id);

/** The search for the log records of a span. Many records have no span id: then those of its service in the trace, else of the trace. */
export function recordsOf(
  span: Span,
  { logs, has_more_logs }: Pick<Trace, 'logs' | 'has_more_logs'>,
): { q: string; label: string } {
  const ofTrace = `trace_id:${span.trace_id}`;
  // The service of a span may be shown with its namespace.
  const ofService = logs.filter(({ service }) => service && `${span.service}.`.startsWith(`${service}.`));
  const mayBeLeftOut = has_more_logs && ofService.some((record) => record.span_id);
  if (mayBeLeftOut || logs.some((record) => record.span_id === span.span_id))
    return { q: `${ofTrace} span_id:${sentIdOf(span)}`, label: text().records };
  const record = ofService.find(({ service }) => service === span.service) ?? ofService[0];
  return record
    ? { q: `${ofTrace} ${condition('service', record.service)}`, label: text().serviceRecords }
    : { q: ofTrace, label: text().traceRecords };
}

/** A range that has all spans and log records of a trace, however long ago it was. */
export function rangeOf({ spans, logs }: Pick<Trace, 'spans' | 'logs'>): Changes {
  const times = [
    ...spans.flatMap(({ time, duration_nano }) => [Date.parse(time), Date.parse(time) + duration_nano / 1e6]),
    ...logs.map(({ time }) => Date.parse(time)),
  ];
  return toAround(
    times.reduce((first, time) => Math.min(first, time)),
    times.reduce((last, time) => Math.max(last, time)),
  );
}

export function Logs({ trace, begun, chosen, id }: { trace: Trace; begun: bigint | null; chosen: string; id: string }) {
  const records = trace.logs;
  const colourOf = useContext(Colours);
  const first = begun ?? BigInt(records[0]?.time_unix_nano ?? 0);
  return (
    <section>
      <h2>
        {text().logs}{' '}
        {records.length > 0 && <span>{text().logsOf(count(records.length) + (trace.has_more_logs ? '+' : ''))}</span>}
      </h2>
      {records.length === 0 && <p class="remark">{text().noLogs}</p>}
      <ol class="of-trace">
        {records.slice(0, SHOWN).map((record) => {
          const mark = sign(record.level);
          return (
            <li
              key={record.id}
              class={`${colourOf(record.service)} ${mark?.kind ?? ''}${record.span_id && record.span_id === chosen ? ' sel' : ''}`}
            >
              <time>{count(Number((BigInt(record.time_unix_nano) - first) / 1_000_000n))}</time>
              {mark ? <abbr title={mark.name}>{mark.letter}</abbr> : <i />}
              <button
                type="button"
                title={record.service}
                onClick={() => record.span_id && change({ span: record.span_id }, 'replace')}
              >
                {record.service}
              </button>
              <p>
                {roleOf(record) && <small>{roleOf(record)} </small>}
                <Message body={record.message ?? record.body} isWhole />
              </p>
            </li>
          );
        })}
      </ol>
      {(records.length > SHOWN || trace.has_more_logs) && (
        <p class="cut">
          <a href={href('/logs', { q: `trace_id:${id}`, ...rangeOf(trace) })}>{text().moreLogs}</a>
        </p>
      )}
    </section>
  );
}
