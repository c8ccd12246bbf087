// Asks before a change that cannot be undone, makes it, and shows a refusal in the same place.
import { useLayoutEffect } from 'preact/hooks';
import { texts } from '../frame/texts';
import { ChangeError, dropRestOfDoubleClick, useChange } from './change';
import './bridges.css';

const text = texts({ en: { cancel: 'Cancel' }, ko: { cancel: '취소' } });

/** Cancel has the focus, so a second Enter changes nothing. */
const focus = (button: HTMLElement | null) => button?.focus();

/** What a change returns if it was not made, because its question has changed. */
export const ASK_AGAIN = Symbol();

interface ConfirmProps {
  question: string;
  /** The label of the button that makes the change. */
  yes: string;
  run: () => Promise<typeof ASK_AGAIN | void>;
  /** Called after the change, and on Cancel. */
  close: () => void;
}

export function Confirm({ question, yes, run, close }: ConfirmProps) {
  const change = useChange();
  // The double click that opens a question must neither answer it nor close it.
  useLayoutEffect(dropRestOfDoubleClick, [question]);
  const cancel = () => {
    dropRestOfDoubleClick();
    close();
  };
  const confirm = async () => {
    if ((await run()) !== ASK_AGAIN) close();
  };
  return (
    <div class="error-text sure" role="alertdialog" aria-label={question}>
      <b>{question}</b>
      <button type="button" class="act" disabled={change.isBusy} onClick={() => change.run(confirm)}>
        {yes}
      </button>
      <button type="button" class="act" ref={focus} disabled={change.isBusy} onClick={cancel}>
        {text().cancel}
      </button>
      <ChangeError error={change.error} />
    </div>
  );
}
