// What an open record holds: its own fields, each with what can be done with it, long texts below them, its folded resource, and the ways on.
import { getJson, type Record_ } from '../../api/client';
import { duration } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { refresh } from '../../frame/range';
import { change, href } from '../../frame/router';
import { CopyText } from '../../components/copy-text';
import { JsonTree, structureOf } from '../../components/json-tree';
import { plain } from '../../components/message';
import { originLinks } from '../../lib/infrastructure';
import { and, bodyField, condition, fieldName } from '../../lib/query-syntax';
import { StackTrace } from '../../components/stack-trace';
import { text } from './texts';

/** What stands in a line of its own; longer texts get the whole width. */
const SHORT = 72;
/** Longer names of attributes are wrapped. */
const NAME_MOST = 28;

interface Entry {
  field: string;
  value: unknown;
}

/** Attributes that say which code wrote a record, and those that say what it threw. */
const ORIGIN = /^(?:logger|log\.logger|logger[._]name|thread\.name|code\..*)$/;
const EXCEPTION = ['exception.type', 'exception.message', 'exception.stacktrace'];

/**
 * All that was sent with a record, in the order in which people look for it. `own` has its logger, trace, exception and other attributes.
 * `resource` is the same for all records of a process.
 */
export function entriesOf(record: Record_): { own: Entry[]; resource: Entry[] } {
  const seen = new Set<string>();
  const unseen = (all: Entry[]) =>
    all.filter(({ field, value }) => value !== undefined && value !== '' && !seen.has(field) && seen.add(field));
  const named = (pairs: [string, unknown][]) => pairs.map(([key, value]) => ({ field: fieldName(key), value }));
  const attributes = Object.entries(record.attributes ?? {});
  const own = unseen([
    { field: 'scope_name', value: record.scope?.name },
    ...named(attributes.filter(([key]) => ORIGIN.test(key))),
    { field: 'trace_id', value: record.trace_id },
    { field: 'span_id', value: record.span_id },
    { field: 'event_name', value: record.event_name },
    ...named(EXCEPTION.flatMap((wanted) => attributes.filter(([key]) => key === wanted))),
    ...named(attributes),
    ...named(Object.entries(record.scope?.attributes ?? {})),
  ]);
  const resource = Object.entries(record.resource ?? {}).filter(([key]) => key !== 'service.name');
  return { own, resource: unseen(named(resource)) };
}

function shown(value: unknown): string {
  return typeof value === 'string' ? plain(value) : JSON.stringify(value);
}

export function Detail({
  record,
  columns,
  q,
  around,
}: {
  record: Record_;
  columns: string[];
  q: string;
  around: string;
}) {
  const { own, resource } = entriesOf(record);
  const body = typeof record.body === 'string' ? plain(record.body) : JSON.stringify(record.body, null, 2);
  const structure = structureOf(record.body);
  // A list as the whole body has no fields that a query could name.
  const actions = Array.isArray(structure)
    ? undefined
    : (path: string[], value: unknown) => <Do entry={{ field: bodyField(path), value }} columns={columns} q={q} />;
  return (
    <div class="record">
      {structure ? (
        <JsonTree value={structure} actions={actions} />
      ) : (
        (body.length > 160 || body.includes('\n') || (record.message !== undefined && Boolean(record.body))) && (
          <StackTrace value={body} />
        )
      )}
      <Fields all={own} columns={columns} q={q} />
      {resource.length > 0 && (
        <details class="resource">
          <summary>{text().resource(resource.length)}</summary>
          <Fields all={resource} columns={columns} q={q} />
        </details>
      )}
      <p class="go">
        {record.trace_id && <TraceLink id={record.trace_id} span={record.span_id} />}
        <a href={around}>
          {text().around} <kbd>Shift C</kbd>
        </a>
        {originLinks(record, {}).map((link) => (
          <a key={link.href} href={link.href}>
            {link.text}
          </a>
        ))}
        <CopyText value={typeof record.body === 'string' ? record.body : body} hint="y" />
        <CopyText value={JSON.stringify(record, null, 2)} label={text().asJson} />
      </p>
    </div>
  );
}

/** Short values in a list, and long ones below it. */
function Fields({ all, columns, q }: { all: Entry[]; columns: string[]; q: string }) {
  const entries = all.map((entry) => ({ ...entry, text: shown(entry.value) }));
  // The logger stays first, although its name in Java is often long.
  const isLong = ({ field, text: value }: Entry & { text: string }) =>
    value.length > (field === 'scope_name' ? 2 * SHORT : SHORT) || value.includes('\n');
  const brief = entries.filter((entry) => !isLong(entry));
  const long = entries.filter(isLong);
  return (
    <>
      <dl style={{ '--names': `${Math.min(NAME_MOST, Math.max(0, ...brief.map(({ field }) => field.length)))}ch` }}>
        {brief.map((entry) => (
          <div key={entry.field}>
            <dt title={entry.field}>{entry.field}</dt>
            <dd tabIndex={0}>
              <span>{entry.text}</span>
              <Do entry={entry} columns={columns} q={q} />
            </dd>
          </div>
        ))}
      </dl>
      {long.map((entry) => (
        <section key={entry.field} class="long">
          <h2>
            {entry.field}
            <Do entry={entry} columns={columns} q={q} />
          </h2>
          <Whole value={entry.value} written={entry.text} />
        </section>
      ))}
    </>
  );
}

/** Takes an attribute into the query, or out of it, or into the list. */
function Do({ entry, columns, q }: { entry: Entry; columns: string[]; q: string }) {
  const narrow = (isWanted: boolean) => () => {
    refresh();
    change({ q: and(q, condition(entry.field, entry.value, isWanted)), open: null, around: null });
  };
  const isColumn = columns.includes(entry.field);
  const next = isColumn ? columns.filter((column) => column !== entry.field) : [...columns, entry.field];
  return (
    <span class="do">
      <button type="button" onClick={narrow(true)}>
        {text().only}
      </button>
      <button type="button" onClick={narrow(false)}>
        {text().not}
      </button>
      <button type="button" onClick={() => change({ columns: next.join(' ') }, 'replace')}>
        {isColumn ? text().noColumn : text().column}
      </button>
    </span>
  );
}

function Whole({ value, written }: { value: unknown; written: string }) {
  const structure = structureOf(value);
  return structure ? <JsonTree value={structure} /> : <StackTrace value={written} />;
}

/** The trace of a record, with its figures as soon as they are there. */
function TraceLink({ id, span }: { id: string; span: string | undefined }) {
  const { value } = useLoad(
    id,
    (signal) =>
      getJson(`/api/v1/traces/${id}`, {}, signal) as Promise<{
        trace: { duration_nano: number; spans: number; errors: number };
      }>,
  );
  const trace = value?.trace;
  return (
    <a href={href(`/trace/${id}`, { span: span ?? null })}>
      {trace && trace.spans > 0
        ? text().traceOf(duration(trace.duration_nano), trace.spans, trace.errors)
        : `${text().trace} ${id.slice(0, 8)}…`}
    </a>
  );
}
