// The form that silences an alert, and the details of a silence.
import { useState } from 'preact/hooks';
import type { ApiError } from '../../api/client';
import { count } from '../../frame/figures';
import { dateTime } from '../../frame/time';
import { SilenceForm } from '../../components/silence-form';
import { translated } from '../../lib/error-messages';
import { alter, type Alert, type Alerting, type Rule, type Silence } from './calls';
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

export function SilenceAlert({ alert, rule, all }: { alert: Alert | undefined; rule: Rule; all: Alerting }) {
  const [isWhole, setWhole] = useState(false);
  // The rules of all SLOs have the same names.
  const ofRule = rule.labels.slo ? { alertname: rule.name, slo: rule.labels.slo } : { alertname: rule.name };
  return (
    <SilenceForm labels={alert && !isWhole ? alert.labels : ofRule} caller={all.caller} mayChange={all.may_change}>
      {alert && rule.alerts > 1 && (
        <label>
          <input type="checkbox" checked={isWhole} onChange={() => setWhole(!isWhole)} />{' '}
          {text().wholeRule(count(rule.alerts))}
        </label>
      )}
    </SilenceForm>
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
