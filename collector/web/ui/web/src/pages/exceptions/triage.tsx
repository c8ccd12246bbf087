// Resolves, ignores and reopens a group of exceptions, and says what was decided.
import { post, type Schemas } from '../../api/client';
import { refresh } from '../../frame/range';
import { change } from '../../frame/router';
import { dateTime } from '../../frame/time';
import { useAuthor } from '../../components/author';
import { ChangeError, useChange } from '../../components/change';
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

interface TriageProps {
  subject: Subject;
  /** The name of the caller's credential. Without one, a decision asks for a name. */
  caller: string | null | undefined;
  /** Gets a sentence about the change, and a way to undo it. */
  onDone: (notice: Notice) => void;
}

export function Triage({ subject, caller, onDone }: TriageProps) {
  const { isBusy, run, error } = useChange();
  const { sign, prompt } = useAuthor(caller);
  const { id, service, title, versions = [], decision } = subject;
  const send = (action: 'resolve' | 'ignore' | 'reopen', body: object) =>
    run(async () => {
      await post(`/api/v1/exceptions/${action}`, body);
      onDone({ id, sentence: text().done[action](title), canUndo: action !== 'reopen' && !decision });
      // The group leaves the list that is shown.
      change({ id: null }, 'replace');
      refresh();
    });
  const button = (label: string, onClick: () => void, hint?: string) => (
    <button type="button" class="act" title={hint} disabled={isBusy} onClick={onClick}>
      {label}
    </button>
  );
  const deciding = (label: string, action: 'resolve' | 'ignore', more = {}, hint?: string) =>
    button(label, () => sign(label, (by) => send(action, { id, service, title, by, ...more })), hint);
  const isSettled = decision !== null && decision.state !== 'returned';
  const choices = isSettled ? (
    button(text().reopen, () => send('reopen', { id }))
  ) : (
    <>
      {deciding(text().resolve, 'resolve', {}, text().resolveHint)}
      {versions.length > 0 &&
        deciding(
          text().resolveLater,
          'resolve',
          { old_versions: versions.slice(-VERSIONS_MAX) },
          text().exceptIn(versions.join(', ')),
        )}
      {deciding(text().ignoreWeek, 'ignore', { for: '7d' })}
      {deciding(text().ignore, 'ignore')}
    </>
  );
  return (
    <span class="triage">
      {prompt ?? choices}
      <ChangeError error={error} />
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
  const { run, error } = useChange();
  const undo = () =>
    run(async () => {
      await post('/api/v1/exceptions/reopen', { id: notice?.id });
      onUndone();
      refresh();
    });
  return (
    <div role="status">
      {notice && (
        <p class="remark">
          {notice.sentence}{' '}
          {notice.canUndo && (
            <button type="button" class="act" onClick={undo}>
              {text().undo}
            </button>
          )}
          <ChangeError error={error} />
        </p>
      )}
    </div>
  );
}
