// Asks before a change that cannot be undone, makes it, and shows a refusal in the same place.
import { useState } from 'preact/hooks';
import { ApiError } from '../api/client';
import { texts } from '../frame/texts';
import { translated } from '../lib/error-messages';
import './bridges.css';

const text = texts({
  en: { cancel: 'Cancel', silent: 'The server did not respond, so the change may or may not have been made.' },
  ko: { cancel: '취소', silent: '서버가 응답하지 않아 변경이 적용되었는지 알 수 없습니다.' },
});

/** Cancel has the focus, so a second Enter changes nothing. */
const focus = (button: HTMLElement | null) => button?.focus();

interface ConfirmProps {
  question: string;
  /** The label of the button that makes the change. */
  yes: string;
  run: () => Promise<void>;
  /** Called after the change, and on Cancel. */
  close: () => void;
}

export function Confirm({ question, yes, run, close }: ConfirmProps) {
  const [isRunning, setRunning] = useState(false);
  const [error, setError] = useState<Error>();
  const confirm = () => {
    setRunning(true);
    run().then(close, (thrown: Error) => {
      setError(thrown);
      setRunning(false);
    });
  };
  return (
    <div class="error-text sure" role="alertdialog" aria-label={question}>
      <b>{question}</b>
      <button type="button" class="act" disabled={isRunning} onClick={confirm}>
        {yes}
      </button>
      <button type="button" class="act" ref={focus} onClick={close}>
        {text().cancel}
      </button>
      {error && (
        <p role="alert">{error instanceof ApiError && error.isSilence ? text().silent : translated(error.message)}</p>
      )}
    </div>
  );
}
