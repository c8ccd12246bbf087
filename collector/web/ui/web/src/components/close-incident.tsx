// The button that closes an open incident, for a change that was intended. It asks first, because closing cannot be undone.
import { useRef, useState } from 'preact/hooks';
import { get, post, type ApiError } from '../api/client';
import { useLoad } from '../frame/load';
import { refresh } from '../frame/range';
import { texts } from '../frame/texts';
import { translated } from '../lib/error-messages';

const text = texts({
  en: {
    close: 'Close incident',
    sure: 'Close this incident? Receivers will be told that it is resolved.',
    yes: 'Close',
    cancel: 'Cancel',
    silent: 'The server is not responding.',
  },
  ko: {
    close: '인시던트 종료',
    sure: '이 인시던트를 종료할까요? 수신자에게 해결 알림이 전송됩니다.',
    yes: '종료',
    cancel: '취소',
    silent: '서버가 응답하지 않습니다.',
  },
});

export function CloseIncident({ id }: { id: string }) {
  const [state, setState] = useState<'idle' | 'asking' | 'busy' | ApiError>('idle');
  const toggle = useRef<HTMLButtonElement>(null);
  const alerting = useLoad('may close', (signal) => get('/api/v1/alerting', { brief: true, limit: 0 }, signal));
  if (!alerting.value?.may_change) return null;
  const close = () => {
    toggle.current?.focus();
    setState('busy');
    post('/api/v1/findings/close', { id }).then(refresh, setState);
  };
  return (
    <span class="closing">
      <span role="alert">
        {state === 'asking' && <b> {text().sure}</b>}
        {typeof state === 'object' && <b> {translated(state.message) || text().silent}</b>}
      </span>
      {state === 'asking' && (
        <button type="button" class="act" onClick={close}>
          {text().yes}
        </button>
      )}
      {/* The button that was clicked keeps its place and the focus, so a double click closes nothing. */}
      <button ref={toggle} type="button" class="act" onClick={() => setState(state === 'asking' ? 'idle' : 'asking')}>
        {state === 'asking' ? text().cancel : text().close}
      </button>
    </span>
  );
}
