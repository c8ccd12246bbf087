// The form that silences an alert, and the details of a silence.
import { useState } from 'preact/hooks';
import type { ApiError } from '../../api/client';
import { count } from '../../frame/figures';
import { keep, kept } from '../../frame/kept';
import { dateTime, zone } from '../../frame/time';
import { translated } from '../../lib/error-messages';
import { alter, nextMorning, type Alert, type Alerting, type Rule, type Silence } from './calls';
import { text } from './texts';

/** A time to the minute, with its day unless that is today. */
export const when = (time: string) => dateTime(Date.parse(time)).slice(0, -3);

/** Runs one change at a time, and says why it failed. */
export function useChange() {
  const [state, setState] = useState<'idle' | 'busy' | ApiError>('idle');
  return {
    isBusy: state === 'busy',
    run: (...change: Parameters<typeof alter>) => {
      setState('busy');
      alter(...change).then(() => setState('idle'), setState);
    },
    failure: typeof state === 'object' && (
      <span class="error-text" role="alert">
        {' '}
        <b>{translated(state.message) || text().silent}</b>
      </span>
    ),
  };
}

export function SilenceForm({ alert, rule, all }: { alert: Alert | undefined; rule: Rule; all: Alerting }) {
  const [hours, setHours] = useState<number | null>(4);
  const [reason, setReason] = useState('');
  const [by, setBy] = useState(kept('author'));
  const [isWhole, setWhole] = useState(false);
  const { isBusy, run, failure } = useChange();
  if (!all.may_change) return <p class="hush">{text().mayNot}</p>;
  const submit = (event: Event) => {
    event.preventDefault();
    if (!all.caller) keep('author', by);
    const labels = alert && !isWhole ? alert.labels : { alertname: rule.name };
    const end = hours ? { for: `${hours}h` } : { until: new Date(nextMorning(Date.now(), zone())).toISOString() };
    run('silences/add', {
      matchers: Object.entries(labels).map(([name, value]) => ({ name, value })),
      ...end,
      reason,
      by,
    });
  };
  return (
    <form class="hush" onSubmit={submit}>
      <span>
        {text().silenceFor}{' '}
        {[1, 4, 24, null].map((one) => (
          <button key={one} type="button" aria-pressed={hours === one} onClick={() => setHours(one)}>
            {one ? text().hours(one) : text().until('09:00')}
          </button>
        ))}
      </span>
      <span>
        {text().because}{' '}
        <input
          required
          maxLength={500}
          aria-label={text().reason}
          placeholder={text().reasonHint}
          value={reason}
          onInput={(event) => setReason(event.currentTarget.value)}
        />
      </span>
      {!all.caller && (
        <input
          class="author"
          required
          maxLength={100}
          aria-label={text().name}
          placeholder={text().name}
          value={by}
          onInput={(event) => setBy(event.currentTarget.value)}
        />
      )}
      {alert && rule.alerts > 1 && (
        <label>
          <input type="checkbox" checked={isWhole} onChange={() => setWhole(!isWhole)} />{' '}
          {text().wholeRule(count(rule.alerts))}
        </label>
      )}
      <button type="submit" disabled={isBusy}>
        {text().createSilence}
      </button>
      {failure}
    </form>
  );
}

export function Why({ silence, all }: { silence: Silence; all: Alerting }) {
  const { isBusy, run, failure } = useChange();
  return (
    <p class="remark why">
      {text().why(silence.by, when(silence.since), silence.reason)}{' '}
      {silence.made_in
        ? text().madeIn(silence.made_in)
        : all.may_change && (
            <button type="button" class="act" disabled={isBusy} onClick={() => run('silences/end', { id: silence.id })}>
              {text().end}
            </button>
          )}
      {silence.missing_in.length > 0 && ` ${text().missingIn(silence.missing_in.join(', '))}`}
      {failure}
    </p>
  );
}
