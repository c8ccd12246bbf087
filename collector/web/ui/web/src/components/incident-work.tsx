// What a team does about one incident: acknowledge, silence and close it, and keep notes in its timeline.
import { signal } from '@preact/signals';
import { useState } from 'preact/hooks';
import { post, type ApiError } from '../api/client';
import { present } from '../frame/file';
import { keep, kept } from '../frame/kept';
import { refresh } from '../frame/range';
import { href } from '../frame/router';
import { dateTime, written } from '../frame/time';
import { translated } from '../lib/error-messages';
import { isOpen, type IncidentList, type Tracked } from '../lib/incidents';
import { alertChanges } from './alerts';
import { Confirm } from './confirm';
import { text } from './incident-texts';
import { SilenceForm } from './silence-form';
import './incident-table.css';

/** An older time is shown with its year. */
const YEARLESS_MS = 180 * 86_400_000;
const NOTE_CHARACTERS_MAX = 2000;

function toTheSecond(time: string): string {
  const moment = Date.parse(time);
  return present() - moment > YEARLESS_MS ? written(moment) : dateTime(moment);
}

export const toTheMinute = (time: string) => toTheSecond(time).slice(0, -3);

/** Sends a change in the name that this browser has kept, and makes all views of incidents and alerts load again. */
async function send(path: string, body: object): Promise<void> {
  const author = path.startsWith('incidents/') ? { by: kept('author') } : {};
  await post(`/api/v1/${path}`, { ...body, ...author });
  alertChanges.value += 1;
}

/** Runs one change at a time, and says why it failed. */
function useIncidentChange() {
  const [state, setState] = useState<'idle' | 'busy' | ApiError>('idle');
  const run = (path: string, body: object, onDone?: () => void) => {
    setState('busy');
    send(path, body).then(() => {
      setState('idle');
      onDone?.();
    }, setState);
  };
  const failure = typeof state === 'object' && (
    <span class="error-text" role="alert">
      <b>{translated(state.message) || text().silent}</b>{' '}
    </span>
  );
  return { isBusy: state === 'busy', run, failure };
}

interface WorkProps {
  incident: Tracked;
  list: Pick<IncidentList, 'caller' | 'may_change'>;
}

/** Where callers have no credentials, the first acknowledgement in a browser asks for a name. */
export function Acknowledge({ id, list }: { id: string; list: WorkProps['list'] }) {
  const [isAsking, setAsking] = useState(false);
  const { isBusy, run, failure } = useIncidentChange();
  const submit = (event: SubmitEvent & { currentTarget: HTMLFormElement }) => {
    event.preventDefault();
    if (isAsking) keep('author', String(new FormData(event.currentTarget).get('name')).trim());
    else if (!list.caller && !kept('author')) return setAsking(true);
    run('incidents/acknowledge', { id });
  };
  return (
    <form class="acknowledge" onSubmit={submit}>
      {failure}
      {isAsking && <input ref={focus} name="name" maxLength={100} aria-label={text().name} placeholder={text().name} />}
      <button type="submit" class="act" disabled={isBusy}>
        {text().acknowledge}
      </button>
    </form>
  );
}

const focus = (input: HTMLElement | null) => input?.focus();

export function IncidentActions({ incident, list }: WorkProps) {
  const [asking, setAsking] = useState<'silence' | 'close' | null>(null);
  const { isBusy, run, failure } = useIncidentChange();
  const { id, state, silence } = incident;
  if (!isOpen(incident)) return null;
  const toggle = (name: 'silence' | 'close') => (
    <button
      type="button"
      class="act"
      aria-expanded={asking === name}
      onClick={() => setAsking(asking === name ? null : name)}
    >
      {text()[name]}
    </button>
  );
  return (
    <div class="incident-actions">
      {list.may_change ? (
        <div class="choices">
          {state === 'open' ? (
            <Acknowledge id={id} list={list} />
          ) : (
            <button type="button" class="act" disabled={isBusy} onClick={() => run('incidents/unacknowledge', { id })}>
              {text().unacknowledge}
            </button>
          )}
          {silence?.is_own && (
            <button type="button" class="act" disabled={isBusy} onClick={() => run('silences/end', { id: silence.id })}>
              {text().endSilence}
            </button>
          )}
          {!silence && toggle('silence')}
          {toggle('close')}
          {failure}
        </div>
      ) : (
        <p class="remark">{text().mayNot}</p>
      )}
      {silence && (
        <p class="remark">
          <span>{text().silencedUntil(toTheMinute(silence.until), silence.by, silence.reason)}</span>{' '}
          {!silence.is_own && <a href={href('/alerts', { show: 'silences' })}>{text().silences}</a>}
        </p>
      )}
      {asking === 'silence' && (
        <SilenceForm
          labels={{ alertname: 'Incident', incident: id }}
          caller={list.caller}
          mayChange
          onCreated={() => setAsking(null)}
        />
      )}
      {asking === 'close' && (
        <Confirm
          question={text().sure}
          yes={text().yes}
          run={() => send('incidents/close', { id }).then(refresh)}
          close={() => setAsking(null)}
        />
      )}
    </div>
  );
}

export function IncidentTimeline({ incident, list }: WorkProps) {
  // An incident that has come back began earlier than its latest opening says.
  const isFirst = incident.recurrences === 0;
  return (
    <section class="incident-timeline" aria-label={text().timeline}>
      <h2>{text().timeline}</h2>
      <ol>
        {isFirst && (
          <li>
            <time dateTime={incident.since}>{toTheSecond(incident.since)}</time>
            <p>{text().began}</p>
          </li>
        )}
        {incident.events.map((event, index) => (
          <li key={index}>
            <time dateTime={event.time}>{toTheSecond(event.time)}</time>
            <p>
              {text().events[event.kind]}
              {event.kind !== 'note' && event.text && ` · ${severityName(event.text)}`}
              {event.by && ' · '}
              <b>{event.by}</b>
              {event.kind === 'note' && <span class="note">{event.text}</span>}
            </p>
          </li>
        ))}
      </ol>
      {list.may_change && <NoteForm incident={incident} list={list} />}
    </section>
  );
}

const severityName = (name: string) => (text().severities as Record<string, string>)[name] ?? name;

/** The notes that are being written, by incident. A row is drawn anew when its incident ends, which must not lose them. */
const drafts = signal<Record<string, string>>({});

function NoteForm({ incident, list }: WorkProps) {
  const note = drafts.value[incident.id] ?? '';
  const setNote = (draft: string) => {
    drafts.value = { ...drafts.value, [incident.id]: draft };
  };
  // The name may also have been given for an acknowledgement or a silence since.
  const [typedAuthor, setAuthor] = useState<string>();
  const author = typedAuthor ?? kept('author');
  const { isBusy, run, failure } = useIncidentChange();
  const submit = (event: Event) => {
    event.preventDefault();
    run('incidents/note', { id: incident.id, text: note }, () => setNote(''));
  };
  const rename = (name: string) => {
    setAuthor(name);
    keep('author', name);
  };
  return (
    <form onSubmit={submit}>
      <textarea
        required
        rows={2}
        maxLength={NOTE_CHARACTERS_MAX}
        aria-label={text().note}
        placeholder={text().noteHint}
        value={note}
        onInput={(event) => setNote(event.currentTarget.value)}
      />
      {!list.caller && (
        <input
          maxLength={100}
          aria-label={text().name}
          placeholder={text().name}
          value={author}
          onInput={(event) => rename(event.currentTarget.value)}
        />
      )}
      <button type="submit" class="act" disabled={isBusy}>
        {text().addNote}
      </button>
      {failure}
    </form>
  );
}
