// What a team does about one incident: acknowledge, silence, close and reopen it, and keep notes in its timeline.
import { signal } from '@preact/signals';
import { useState } from 'preact/hooks';
import { post } from '../api/client';
import { present } from '../frame/file';
import { keep, kept } from '../frame/kept';
import { refresh } from '../frame/range';
import { href } from '../frame/router';
import { dateTime, written } from '../frame/time';
import { isOpen, type IncidentList, type Tracked } from '../lib/incidents';
import { alertChanges } from './alerts';
import { AuthorInput, useAuthor } from './author';
import { ChangeError, useChange } from './change';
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

/** Sends a change, and makes all views of incidents and alerts load again. A refusal may mean that they are outdated. */
async function send(path: string, body: object): Promise<void> {
  try {
    await post(`/api/v1/${path}`, body);
  } finally {
    alertChanges.value += 1;
  }
}

interface WorkProps {
  incident: Tracked;
  list: Pick<IncidentList, 'caller' | 'may_change'>;
}

export function Acknowledge({ id, list }: { id: string; list: WorkProps['list'] }) {
  const { sign, prompt } = useAuthor(list.caller);
  const { isBusy, run, error } = useChange();
  const acknowledge = () => sign(text().acknowledge, (by) => run(() => send('incidents/acknowledge', { id, by })));
  return (
    <span class="acknowledge">
      <ChangeError error={error} />
      {prompt ?? (
        <button type="button" class="act" disabled={isBusy} onClick={acknowledge}>
          {text().acknowledge}
        </button>
      )}
    </span>
  );
}

export function IncidentActions({ incident, list }: WorkProps) {
  const [isSilencing, setSilencing] = useState(false);
  const [confirming, setConfirming] = useState<{ action: 'close' | 'reopen'; by: string }>();
  const { sign, prompt } = useAuthor(list.caller);
  const { isBusy, run, error } = useChange();
  const { id, state, silence } = incident;
  if (state === 'resolved') return null;
  const button = (label: string, onClick: () => void, isExpanded?: boolean) => (
    <button type="button" class="act" disabled={isBusy} aria-expanded={isExpanded} onClick={onClick}>
      {label}
    </button>
  );
  const asking = (action: 'close' | 'reopen') =>
    button(
      text()[action],
      () => sign(text()[action], (by) => setConfirming({ action, by })),
      confirming?.action === action,
    );
  const unacknowledge = () =>
    sign(text().unacknowledge, (by) => run(() => send('incidents/unacknowledge', { id, by })));
  const choices = isOpen(incident) ? (
    <>
      {state === 'open' ? <Acknowledge id={id} list={list} /> : button(text().unacknowledge, unacknowledge)}
      {silence?.is_own && button(text().endSilence, () => run(() => send('silences/end', { id: silence.id })))}
      {!silence && button(text().silence, () => setSilencing(!isSilencing), isSilencing)}
      {asking('close')}
    </>
  ) : (
    asking('reopen')
  );
  return (
    <div class="incident-actions">
      {list.may_change ? (
        <div class="choices">
          {prompt ?? choices}
          <ChangeError error={error} />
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
      {isSilencing && (
        <SilenceForm
          labels={{ alertname: 'Incident', incident: id }}
          caller={list.caller}
          mayChange
          onCreated={() => setSilencing(false)}
        />
      )}
      {confirming && (
        <Confirm
          question={text().sure[confirming.action]}
          yes={text().yes[confirming.action]}
          run={() => send(`incidents/${confirming.action}`, { id, by: confirming.by }).then(refresh)}
          close={() => setConfirming(undefined)}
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
              {event.kind === 'reopened' && event.by ? text().reopenedByHand : text().events[event.kind]}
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
  const { isBusy, run, error } = useChange();
  const submit = (event: Event) => {
    event.preventDefault();
    run(() => send('incidents/note', { id: incident.id, text: note, by: author }).then(() => setNote('')));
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
      {!list.caller && <AuthorInput value={author} set={rename} />}
      <button type="submit" class="act" disabled={isBusy}>
        {text().addNote}
      </button>
      <ChangeError error={error} />
    </form>
  );
}
