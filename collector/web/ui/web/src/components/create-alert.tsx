// Turns a search into an alerting rule, which the collector saves and evaluates.
import { useEffect, useRef, useState } from 'preact/hooks';
import { ApiError, environment, get, open } from '../api/client';
import { inEnvironment } from '../frame/environment';
import { isFile } from '../frame/file';
import { useLoad } from '../frame/load';
import { href } from '../frame/router';
import { texts } from '../frame/texts';
import { translated } from '../lib/error-messages';
import { pipes } from '../lib/query-syntax';
import './create-alert.css';

const text = texts({
  en: {
    open: 'Create alert',
    name: 'Alert name',
    above: 'Threshold (fires above)',
    within: 'Window',
    minutes: (count: number) => `${count} min`,
    all: { logs: 'all log records', spans: 'all spans' },
    of: { logs: 'Log records matching', spans: 'Spans matching' },
    rates: (during: string, before: string) =>
      `Matches per window: about ${during} during the incident, ${before} before.`,
    sentTo: 'Notifications go to',
    nowhere:
      'No receiver (chat, webhook or Alertmanager) is configured, so this alert will appear only on the Alerts page.',
    save: 'Save alert',
    close: 'Close',
    saved: 'Alert saved.',
    show: 'View alert',
    silent: 'The server is not responding. Try again.',
  },
  ko: {
    open: '알림 만들기',
    name: '알림 이름',
    above: '임계값(초과 시 발생)',
    within: '집계 구간',
    minutes: (count: number) => `${count}분`,
    all: { logs: '모든 로그 레코드', spans: '모든 스팬' },
    of: { logs: '대상 로그 레코드:', spans: '대상 스팬:' },
    rates: (during: string, before: string) => `구간당 건수: 인시던트 중 약 ${during}건, 이전 약 ${before}건.`,
    sentTo: '알림 수신처:',
    nowhere: '알림을 보낼 채팅, 웹훅, Alertmanager가 설정되어 있지 않아 알림 페이지에만 표시됩니다.',
    save: '알림 저장',
    close: '닫기',
    saved: '알림을 저장했습니다.',
    show: '알림 보기',
    silent: '서버가 응답하지 않습니다. 다시 시도하세요.',
  },
});

const WINDOWS = [1, 5, 15, 60];

export interface CreateAlertProps {
  signal: 'spans' | 'logs';
  /** A search. Its pipes are left out. */
  q: string;
  /** Suggested as the name of the alert. */
  name: string;
  /** Becomes the alert's label `service`, unless it is empty. */
  service: string;
  /** Matches a minute during the incident. */
  perMinute?: number | undefined;
  beforePerMinute?: number | undefined;
}

/** A count for a window that lies between the usual rate and that of the incident: their geometric mean. */
export function suggested(minutes: number, perMinute = 0, beforePerMinute = 0): number {
  const [during, before] = [perMinute * minutes, beforePerMinute * minutes];
  if (during <= before) return Math.ceil(before * 2);
  const between = Number(Math.sqrt(during * Math.max(before, 1)).toPrecision(2));
  return Math.max(0, Math.min(Math.max(Math.floor(between), Math.ceil(before)), Math.ceil(during) - 1));
}

export function CreateAlert(props: CreateAlertProps) {
  const [isOpen, setOpen] = useState(false);
  if (isFile) return null;
  return (
    <>
      <button type="button" class="act tell-me" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {text().open}
      </button>
      {isOpen && <Form {...props} close={() => setOpen(false)} />}
    </>
  );
}

function Form({
  signal,
  q,
  name: given,
  service,
  perMinute,
  beforePerMinute,
  close,
}: CreateAlertProps & { close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const search = inEnvironment(pipes(q).query.trim());
  // The same search may get an alert in each environment, and names are unique.
  const named = environment.value ? `[${environment.value}] ${given}` : given;
  const [name, setName] = useState([...named.replace(/\s+/g, ' ').trim()].slice(0, 100).join(''));
  const [minutes, setMinutes] = useState(5);
  const [typed, setTyped] = useState<string | null>(null);
  const [state, setState] = useState<'new' | 'saving' | 'saved' | ApiError>('new');
  const above = typed ?? String(suggested(minutes, perMinute, beforePerMinute));
  const receivers = useLoad(
    `receivers ${name}`,
    async (stop) => (await get('/api/v1/rules/saved', { name, service }, stop)).receivers,
  ).value;
  const save = (event: Event) => {
    event.preventDefault();
    setState('saving');
    const body = JSON.stringify({ name, signal, q: search, above: Number(above), window_minutes: minutes, service });
    open('/api/v1/rules/saved/add', { method: 'POST', headers: { 'content-type': 'application/json' }, body }).then(
      () => setState('saved'),
      setState,
    );
  };
  const about = (rate = 0) => String(Math.round(rate * minutes));
  return (
    <dialog
      ref={dialog}
      class="keys telling"
      aria-label={text().open}
      onClose={close}
      onKeyDown={(event) => event.stopPropagation()}
    >
      <h2>{text().open}</h2>
      <p>
        {text().of[signal]} {search ? <code>{search}</code> : text().all[signal]}
      </p>
      {state === 'saved' ? (
        <p role="status">
          <b>{text().saved}</b> <a href={href('/alerts', { rule: name.trim() })}>{text().show}</a>
        </p>
      ) : (
        <form onSubmit={save}>
          <label class="whole">
            {text().name}
            <input required maxLength={100} value={name} onInput={(event) => setName(event.currentTarget.value)} />
          </label>
          <label>
            {text().above}
            <input
              required
              type="number"
              min={0}
              step={1}
              value={above}
              onInput={(event) => setTyped(event.currentTarget.value)}
            />
          </label>
          <label>
            {text().within}
            <select value={minutes} onChange={(event) => setMinutes(Number(event.currentTarget.value))}>
              {WINDOWS.map((one) => (
                <option key={one} value={one}>
                  {text().minutes(one)}
                </option>
              ))}
            </select>
          </label>
          {perMinute !== undefined && beforePerMinute !== undefined && (
            <p class="whole">{text().rates(about(perMinute), about(beforePerMinute))}</p>
          )}
          <p class="whole">
            {receivers && (receivers.length > 0 ? `${text().sentTo} ${receivers.join(', ')}` : text().nowhere)}
          </p>
          {state instanceof ApiError && (
            <p class="whole error-text" role="alert">
              <b>{state.isSilence ? text().silent : translated(state.message)}</b>
            </p>
          )}
          <button type="submit" class="act" disabled={state === 'saving'}>
            {text().save}
          </button>
        </form>
      )}
      <button type="button" onClick={() => dialog.current?.close()}>
        {text().close}
      </button>
    </dialog>
  );
}
