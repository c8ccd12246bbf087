// Resolves, ignores and reopens a group of exceptions, and says what was decided.
import { useState } from 'preact/hooks';
import { post, type ApiError, type Schemas } from '../../api/client';
import { kept } from '../../frame/kept';
import { refresh } from '../../frame/range';
import { change } from '../../frame/router';
import { dateTime } from '../../frame/time';
import { translated } from '../../lib/error-messages';
import { text } from './texts';

export type Decision = Schemas['ExceptionDecision'];

/** What is known of a group, whether it occurred in the range or not. */
export interface Subject {
  id: string;
  service: string;
  title: string;
  versions?: string[];
  decision: Decision | null;
}

const at = (time: string) => dateTime(Date.parse(time));

export function decisionText({ state, time, by, old_versions, until }: Decision): string {
  const decided = state === 'ignored' ? text().ignoredAt(at(time), by) : text().resolvedAt(at(time), by);
  const facts = [
    decided,
    old_versions.length > 0 && text().exceptIn(old_versions.join(', ')),
    until && text().ignoredUntil(at(until)),
    state === 'returned' && text().cameBack,
  ];
  return facts.filter(Boolean).join(' · ');
}

/** `onDone` gets a sentence about the change, and a way to undo it. */
export function Triage({ subject, onDone }: { subject: Subject; onDone: (notice: Notice) => void }) {
  const [state, setState] = useState<'idle' | 'busy' | ApiError>('idle');
  const { id, service, title, versions = [], decision } = subject;
  const send = (action: 'resolve' | 'ignore' | 'reopen', more = {}) => {
    const body = action === 'reopen' ? { id } : { id, service, title, by: kept('author'), ...more };
    setState('busy');
    post(`/api/v1/exceptions/${action}`, body).then(() => {
      setState('idle');
      onDone({ id, sentence: text().done[action](title), canUndo: action !== 'reopen' && !decision });
      // The group leaves the list that is shown.
      change({ id: null }, 'replace');
      refresh();
    }, setState);
  };
  const button = (label: string, onClick: () => void, hint?: string) => (
    <button type="button" class="act" title={hint} disabled={state === 'busy'} onClick={onClick}>
      {label}
    </button>
  );
  const isSettled = decision !== null && decision.state !== 'returned';
  return (
    <span class="triage">
      {isSettled ? (
        button(text().reopen, () => send('reopen'))
      ) : (
        <>
          {button(text().resolve, () => send('resolve'), text().resolveHint)}
          {versions.length > 0 &&
            button(
              text().resolveLater,
              () => send('resolve', { old_versions: versions.slice(-VERSIONS_MAX) }),
              text().exceptIn(versions.join(', ')),
            )}
          {button(text().ignoreWeek, () => send('ignore', { for: '7d' }))}
          {button(text().ignore, () => send('ignore'))}
        </>
      )}
      {typeof state === 'object' && (
        <span class="error-text" role="alert">
          <b>{translated(state.message) || text().silent}</b>
        </span>
      )}
    </span>
  );
}

/** The most versions that the server takes. */
const VERSIONS_MAX = 50;

export interface Notice {
  id: string;
  sentence: string;
  canUndo: boolean;
}

/** Says what has just been decided, since the group has left the list. */
export function Decided({ notice, onUndone }: { notice: Notice | undefined; onUndone: () => void }) {
  const [error, setError] = useState<ApiError>();
  const undo = () =>
    post('/api/v1/exceptions/reopen', { id: notice?.id }).then(() => {
      setError(undefined);
      onUndone();
      refresh();
    }, setError);
  return (
    <div role="status">
      {notice && (
        <p class="remark">
          {notice.sentence}{' '}
          {notice.canUndo && (
            <button type="button" class="act" onClick={undo}>
              {text().undo}
            </button>
          )}{' '}
          {error && <b>{translated(error.message) || text().silent}</b>}
        </p>
      )}
    </div>
  );
}
