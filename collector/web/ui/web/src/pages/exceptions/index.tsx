// Exceptions, grouped by their type and by the innermost frame of the application. A group opens with an example.
import { get, type Schemas } from '../../api/client';
import { count } from '../../frame/figures';
import { carried } from '../../frame/range';
import { href, hrefWith, param } from '../../frame/router';
import { dateTime } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { CopyText } from '../../components/copy-text';
import { ErrorNotice, PartialNotice } from '../../components/error-notice';
import { firstLine } from '../../components/finding-text';
import { Filter, Filters, GroupTable, useGroups, type Column } from '../../components/groups';
import { legible, plain } from '../../components/message';
import { ServiceLink } from '../../components/service-link';
import { Line } from '../../components/sparkline';
import { StackTrace } from '../../components/stack-trace';
import { text } from './texts';
import './exceptions.css';

type Group = Schemas['Exceptions']['groups'][number];

const at = (time: string) => dateTime(Date.parse(time));

/** Only a new group is known to have no earlier occurrence. */
const firstSeen = ({ first_seen, is_new }: Group) => (is_new ? at(first_seen) : text().orEarlier(at(first_seen)));

function placeOf({ function: name, file, line }: NonNullable<Group['frame']>): string {
  const place = line === null ? file : `${file}:${line}`;
  return name ? `${name} (${place})` : place;
}

export default function Exceptions() {
  const service = param('service');
  const { value, error, again, isLate, more } = useGroups({ service }, (params, signal) =>
    get('/api/v1/exceptions', params, signal),
  );
  useTitle(text().title);
  const groups = value?.groups ?? [];
  const fresh = groups.filter(({ is_new }) => is_new).length;
  return (
    <>
      <Filters>
        <Filter name="service" label={text().service} values={groups.map((group) => group.service)} />
      </Filters>
      {error && <ErrorNotice error={error} again={again} />}
      {value && (
        <div class={isLate ? 'late' : undefined}>
          {groups.length > 0 && (
            <>
              <p class="bar group-count" role="status">
                <span>
                  <b>{text().exceptions(count(value.total))}</b>
                  {fresh > 0 && `, ${text().fresh(count(fresh))}`}, {text().order}
                </span>
              </p>
              <GroupTable
                groups={groups}
                total={value.total}
                more={more}
                title={{ name: text().exception, cell: (group) => <Title group={group} /> }}
                columns={columns()}
                detail={(group) => <Detail group={group} knownFrom={value.known_from} />}
              />
            </>
          )}
          {value.cut_short ? (
            <PartialNotice reason={value.cut_short} onward={again} />
          ) : (
            groups.length === 0 && (
              <p class="remark">
                <b>{text().none}</b>{' '}
                {service ? <a href={hrefWith({ service: null })}>{text().unfiltered}</a> : text().source}
              </p>
            )
          )}
        </div>
      )}
    </>
  );
}

function Title({ group: { type, frame, example, is_new } }: { group: Group }) {
  return (
    <>
      {is_new && <b class="bad">{text().isNew} </b>}
      <b>{legible(type) || text().untyped}</b>{' '}
      {frame && `${placeOf({ ...frame, file: frame.file.split(/[/\\]/).at(-1) ?? '' })} `}
      {example.message && <span class="wide">· {firstLine(example.message)}</span>}
    </>
  );
}

const columns = (): Column<Group>[] => [
  { name: text().service, look: 'wide', cell: ({ service }) => <ServiceLink service={service} /> },
  { name: text().count, look: 'number', cell: (group) => <b>{count(group.count)}</b> },
  { name: text().trend, look: 'wide', cell: ({ trend, is_new }) => <Line values={trend} tone={is_new ? 'bad' : ''} /> },
  { name: text().first, look: 'widest', cell: firstSeen },
  { name: text().last, look: '', cell: ({ last_seen }) => at(last_seen) },
  { name: text().versions, look: 'widest', cell: ({ versions }) => versions.join(', ') },
];

function Detail({ group, knownFrom }: { group: Group; knownFrom: string }) {
  const { example, frame, q_logs, q_spans } = group;
  const facts = [
    [text().thrown, frame && placeOf(frame) + (frame.is_application ? '' : ` · ${text().library}`)],
    [text().service, group.service],
    [text().versions, group.versions.join(', ')],
    [text().first, firstSeen(group) + (group.is_new ? '' : ` (${text().searched(at(knownFrom))})`)],
    [text().example, at(example.time)],
  ];
  return (
    <>
      <p class="exception-message">{plain([group.type, example.message].filter(Boolean).join(': '))}</p>
      {example.stack_trace ? (
        <StackTrace value={example.stack_trace} marked={frame?.stack_line} />
      ) : (
        <p class="remark">{text().noStack}</p>
      )}
      <dl>{facts.flatMap(([name, value]) => (value ? [<dt>{name}</dt>, <dd>{value}</dd>] : []))}</dl>
      <p class="onward">
        {example.trace_id && <a href={href(`/trace/${example.trace_id}`, { span: example.span_id })}>{text().trace}</a>}
        {q_logs && <a href={href('/logs', { ...carried(), q: q_logs })}>{text().logs}</a>}
        {q_spans && <a href={href('/traces', { ...carried(), q: q_spans })}>{text().traces}</a>}
        {example.stack_trace && <CopyText value={example.stack_trace} label={text().copy} hint="y" hasKey />}
      </p>
    </>
  );
}
