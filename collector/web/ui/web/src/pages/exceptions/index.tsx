// Exceptions, grouped by their type and by the innermost frame of the application. A group opens with an example, and can be resolved or ignored.
import { useState } from 'preact/hooks';
import { get, type Schemas } from '../../api/client';
import { worded } from '../../api/wording';
import { count } from '../../frame/figures';
import { isFile } from '../../frame/file';
import { change, href, hrefWith, param } from '../../frame/router';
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
import { Decided, decisionText, Triage, type Notice, type Subject } from './triage';
import './exceptions.css';

type Group = Schemas['Exceptions']['groups'][number];

const at = (time: string) => dateTime(Date.parse(time));

/** Only a new group is known to have no earlier occurrence. */
const firstSeen = ({ first_seen, is_new }: Group) => (is_new ? at(first_seen) : text().orEarlier(at(first_seen)));

function placeOf({ function: name, file, line }: NonNullable<Group['frame']>): string {
  const place = line === null ? file : `${file}:${line}`;
  return name ? `${name} (${place})` : place;
}

/** The lists to choose from. The address leaves out the first. */
const STATES = ['unresolved', 'resolved', 'ignored'] as const;
type State = (typeof STATES)[number];

export default function Exceptions() {
  const service = param('service');
  const find = param('find');
  const state = STATES.find((name) => name === param('state')) ?? 'unresolved';
  const [notice, setNotice] = useState<Notice>();
  const { value, error, again, isLate, more } = useGroups({ service, find, state }, (params, signal) =>
    get('/api/v1/exceptions', params, signal),
  );
  useTitle(text().title);
  const groups = value?.groups ?? [];
  const triage = (subject: Subject) =>
    value?.may_change && !isFile && <Triage subject={subject} caller={value.caller} onDone={setNotice} />;
  return (
    <>
      <Filters>
        <Search find={find} />
        <Filter name="service" label={text().service} values={groups.map((group) => group.service)} />
      </Filters>
      {error && <ErrorNotice error={error} again={again} />}
      {value && (
        <div class={isLate ? 'late' : undefined}>
          <Summary found={value} state={state} />
          <Decided notice={notice} onUndone={() => setNotice(undefined)} />
          {value.problem_wording && (
            <p class="error-text" role="alert">
              <b>{worded(value.problem_wording)}</b>
            </p>
          )}
          {groups.length > 0 && (
            <GroupTable
              groups={groups}
              total={value.total}
              more={more}
              title={{ name: text().exception, cell: (group) => <Title group={group} /> }}
              columns={columns()}
              detail={(group) => (
                <>
                  {triage(group)}
                  <Detail group={group} knownFrom={value.known_from} />
                </>
              )}
            />
          )}
          {value.cut_short ? (
            <PartialNotice reason={value.cut_short} onward={again} />
          ) : (
            groups.length + value.absent.length === 0 && <Nothing state={state} isFiltered={Boolean(service || find)} />
          )}
          {value.absent.length > 0 && (
            <section class="absent-exceptions">
              <h2>{text().absent}</h2>
              <ul>
                {value.absent.map((decision) => (
                  <li key={decision.id}>
                    <b>{legible(decision.title)}</b>
                    <ServiceLink service={decision.service} />
                    <span>{decisionText(decision)}</span>
                    {triage({ ...decision, decision })}
                  </li>
                ))}
              </ul>
            </section>
          )}
        </div>
      )}
    </>
  );
}

function Search({ find }: { find: string }) {
  const submit = (event: SubmitEvent & { currentTarget: HTMLFormElement }) => {
    event.preventDefault();
    change({ find: String(new FormData(event.currentTarget).get('find')).trim(), id: null });
  };
  return (
    <form class="exception-search" onSubmit={submit}>
      <input
        key={find}
        type="search"
        name="find"
        aria-label={text().search}
        placeholder={text().hint}
        defaultValue={find}
      />
    </form>
  );
}

function Summary({ found: { groups, total, counts }, state }: { found: Schemas['Exceptions']; state: State }) {
  const fresh = groups.filter(({ is_new }) => is_new).length;
  const returned = state === 'unresolved' ? counts.returned : 0;
  const counted = { ...counts, unresolved: counts.open + counts.returned };
  return (
    <div class="bar group-count exception-count">
      <span role="status">
        {total > 0 && (
          <>
            <b>{text().exceptions(count(total))}</b>
            {returned > 0 && `, ${text().returnedCount(count(returned))}`}
            {fresh > 0 && `, ${text().fresh(count(fresh))}`}, {text().order}
          </>
        )}
      </span>
      {!isFile && (
        <nav aria-label={text().state}>
          {STATES.map((name) => (
            <a
              key={name}
              href={hrefWith({ state: name === 'unresolved' ? null : name, id: null })}
              aria-current={name === state ? 'true' : undefined}
            >
              {text().states[name]} {counted[name] > 0 && count(counted[name])}
            </a>
          ))}
        </nav>
      )}
    </div>
  );
}

function Nothing({ state, isFiltered }: { state: State; isFiltered: boolean }) {
  return (
    <p class="remark">
      <b>{text().none[state]}</b>{' '}
      {isFiltered ? (
        <a href={hrefWith({ service: null, find: null })}>{text().unfiltered}</a>
      ) : (
        state === 'unresolved' && text().source
      )}
    </p>
  );
}

function Title({ group: { type, frame, example, is_new, decision } }: { group: Group }) {
  return (
    <>
      {decision?.state === 'returned' && <b class="bad">{text().returned} </b>}
      {is_new && !decision && <b class="bad">{text().isNew} </b>}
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
    [text().state, group.decision && decisionText(group.decision)],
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
        {q_logs && <a href={href('/logs', { q: q_logs })}>{text().logs}</a>}
        {q_spans && <a href={href('/traces', { q: q_spans })}>{text().traces}</a>}
        {example.stack_trace && <CopyText value={example.stack_trace} label={text().copy} hint="y" hasKey />}
      </p>
    </>
  );
}
