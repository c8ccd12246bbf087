// The receivers of alerts, and the test notification.
import { useState } from 'preact/hooks';
import { post, type ApiError, type Schemas } from '../../api/client';
import { readJson } from '../../api/json';
import type { Alerting } from './calls';
import { text } from './texts';

type TestResult = Schemas['TestResult'];

const EXAMPLE = 'collector:\n  rules:\n    chats:\n      - { format: slack, url_file: /run/secrets/slack-url }';

/** Failing receivers are shown even if the list was not requested. */
export function Receivers({ all, isRequested }: { all: Alerting; isRequested: boolean }) {
  const [results, setResults] = useState<TestResult[]>([]);
  const [state, setState] = useState<'idle' | 'busy' | ApiError>('idle');
  const receivers = all.receivers.filter(({ failing }) => isRequested || failing);
  if (receivers.length === 0) return isRequested ? <NoReceivers /> : null;
  const hasFailedTest = (name: string) =>
    results.some(({ receiver, is_accepted }) => receiver === name && !is_accepted);
  const test = (receiver?: string) => {
    setState('busy');
    setResults(results.filter((result) => receiver && result.receiver !== receiver));
    sendTest(receiver).then((latest) => {
      setResults((earlier) => [...earlier, ...latest]);
      setState('idle');
    }, setState);
  };
  return (
    <div class="aside">
      <ul aria-live="polite">
        {receivers.map(({ name, failing, reason }) => (
          <li key={name}>
            <code>{name}</code>{' '}
            {failing || hasFailedTest(name) ? <span class="wrong">{text().receiverFails}</span> : text().receiverWorks}{' '}
            {reason && `(${reason}) `}
            {all.may_change && all.receivers.length > 1 && (
              <button
                type="button"
                class="act"
                aria-label={text().testOf(name)}
                disabled={state === 'busy'}
                onClick={() => test(name)}
              >
                {text().test}
              </button>
            )}
            <Result result={results.find(({ receiver }) => receiver === name)} />
          </li>
        ))}
      </ul>
      {all.may_change && isRequested && (
        <button type="button" class="act" disabled={state === 'busy'} onClick={() => test()}>
          {state === 'busy' ? text().testing : text().testAll}
        </button>
      )}
      {typeof state === 'object' && (
        <p class="error-text" role="alert">
          <b>{state.text || text().silent}</b>
        </p>
      )}
    </div>
  );
}

async function sendTest(receiver: string | undefined): Promise<TestResult[]> {
  const response = await post('/api/v1/alerts/test', { receiver });
  return ((await readJson(response)) as { results: TestResult[] }).results;
}

function Result({ result }: { result: TestResult | undefined }) {
  if (!result) return null;
  const { is_accepted, status, reason, body } = result;
  return (
    <p class="test-result">
      <b class={is_accepted ? undefined : 'wrong'}>{is_accepted ? text().testAccepted : text().testFailed}</b> {status}{' '}
      {reason} {body && <code>{body}</code>}
    </p>
  );
}

function NoReceivers() {
  return (
    <>
      <p class="remark">{text().noReceivers}</p>
      <pre>{EXAMPLE}</pre>
    </>
  );
}
