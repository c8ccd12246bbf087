// The alerts that fire and are not silenced: as lines under a finding, and as a count for the rail.
import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import { get, type Schemas } from '../api/client';
import { useLoad } from '../frame/load';
import { now } from '../frame/range';
import { href } from '../frame/router';
import { texts } from '../frame/texts';
import { dateTime } from '../frame/time';
import { describeAlert } from '../lib/alerts';

const text = texts({
  en: {
    since: (time: string) => `firing since ${time}`,
    more: (count: number) => `${count} more ${count === 1 ? 'alert is' : 'alerts are'} firing`,
  },
  ko: { since: (time: string) => `${time}부터 발생 중`, more: (count: number) => `발생 중인 알림 ${count}건 더 보기` },
});

const SHOWN = 5;
const REFRESH_MS = 15_000;
const EVALUATION_MS = 1_500;

/** Counts the changes that this page made to silences and rules, so that all views of alerts load again. */
export const alertChanges = signal(0);

/** Makes all views of alerts load again, at once and when the server has evaluated the changed rule. */
export function noteRuleChange(): void {
  for (const delay of [0, EVALUATION_MS]) setTimeout(() => alertChanges.value++, delay);
}

/** A key that changes whenever alerts should be loaded again. A hidden tab does not poll. */
export function useAlertsKey(): string {
  const [round, setRound] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => document.hidden || setRound((before) => before + 1), REFRESH_MS);
    return () => clearInterval(timer);
  }, []);
  return `${round} ${alertChanges.value} ${now.value}`;
}

function useBrief(limit: number, service = ''): Schemas['Alerting'] | undefined {
  return useLoad(`${useAlertsKey()} ${service}`, (stop) =>
    get('/api/v1/alerting', { brief: true, limit, service }, stop),
  ).value;
}

/** How many alerts fire and are not silenced; undefined until that is known. */
export function useFiringCount(): number | undefined {
  return useBrief(0)?.counts.firing;
}

/** How many incidents the watcher has open; undefined until that is known. */
export function useOpenIncidentCount(): number | undefined {
  return useBrief(0)?.open_incidents;
}

/** The oldest come first, since the first to begin is mostly the cause. */
export function Alerts({ service }: { service?: string }) {
  const brief = useBrief(SHOWN, service);
  const more = (brief?.counts.firing ?? 0) - SHOWN;
  return (
    <>
      {brief?.alerts
        .filter(({ state }) => state === 'firing')
        .map(({ id, name, annotations, labels, since }) => (
          <div key={id} class="finding calmly">
            <p>
              <a href={href('/alerts', { open: id, rule: name })}>
                <b>{name}</b>
              </a>{' '}
              {describeAlert({ annotations, labels })} · {text().since(dateTime(Date.parse(since)))}
            </p>
          </div>
        ))}
      {more > 0 && (
        <p class="remark">
          <a href={href('/alerts', { service })}>{text().more(more)}</a>
        </p>
      )}
    </>
  );
}
