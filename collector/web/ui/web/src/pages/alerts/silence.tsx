// The list of silences, the details of one, and the form that silences an alert.
import { useState } from 'preact/hooks';
import { count } from '../../frame/figures';
import { change, param } from '../../frame/router';
import { dateTime, written } from '../../frame/time';
import { ChangeError, useChange } from '../../components/change';
import { SilenceForm, silenceText } from '../../components/silence-form';
import { DAYS, matchersText } from '../../lib/silences';
import { alter, type Alert, type Alerting, type Rule, type Silence } from './calls';
import { text } from './texts';

/** A time to the minute, with its day unless that is today. */
export const when = (time: string) => dateTime(Date.parse(time)).slice(0, -3);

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

export function Silences({ all }: { all: Alerting }) {
  const isAdding = param('new') !== '';
  const setAdding = (isOpen: boolean) => change({ new: isOpen ? '1' : null }, 'replace');
  return (
    <div class="aside">
      <p>
        {all.silences.length === 0 && `${text().noSilences} `}
        <button type="button" class="act" aria-expanded={isAdding} onClick={() => setAdding(!isAdding)}>
          {text().newSilence}
        </button>
      </p>
      {isAdding && <SilenceForm caller={all.caller} mayChange={all.may_change} onCreated={() => setAdding(false)} />}
      <ul>
        {all.silences.map((silence) => (
          <li key={silence.id}>
            <code>{matchersText(silence.matchers)}</code> {timesText(silence)} · {text().matched(count(silence.alerts))}
            <Why silence={silence} all={all} />
          </li>
        ))}
      </ul>
    </div>
  );
}

/** The current or next period of a silence, and its schedule. */
function timesText({ period, repeat, until }: Silence): string {
  const times = period.is_active
    ? text().until(when(period.end))
    : text().scheduled(when(period.start), when(period.end));
  if (!repeat) return times;
  const days = DAYS.filter((day) => repeat.days.includes(day)).map((day) => silenceText().days[day]);
  const hours = `${repeat.from}–${repeat.to} ${repeat.time_zone}`;
  const lastDay = written(Date.parse(until)).slice(0, 10);
  return `${times} · ${text().repeats(days.length === DAYS.length ? '' : days.join(', '), hours, lastDay)}`;
}

/** With `hasTimes`, it also says when the silence applies. */
export function Why({ silence, all, hasTimes }: { silence: Silence; all: Alerting; hasTimes?: boolean }) {
  const { isBusy, run, error } = useChange();
  const { by, since, reason, repeat, period } = silence;
  return (
    <p class="remark why">
      {hasTimes && <b>{(period.is_active ? text().silencedMark : text().scheduledMark)(timesText(silence))} </b>}
      {period.is_active && !repeat ? text().why(by, when(since), reason) : text().whyScheduled(by, reason)}{' '}
      {silence.made_in
        ? text().madeIn(silence.made_in)
        : all.may_change && (
            <button
              type="button"
              class="act"
              disabled={isBusy}
              onClick={() => run(() => alter('silences/end', { id: silence.id }))}
            >
              {repeat ? text().endAll : period.is_active ? text().end : text().cancel}
            </button>
          )}
      {silence.missing_in.length > 0 && ` ${text().missingIn(silence.missing_in.join(', '))}`}
      <ChangeError error={error} />
    </p>
  );
}
