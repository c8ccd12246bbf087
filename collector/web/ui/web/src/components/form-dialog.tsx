// A modal dialog with a heading and a Close button, and the error of the change that its form makes.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { ApiError } from '../api/client';
import { texts } from '../frame/texts';
import './create-alert.css';

const text = texts({
  en: { close: 'Close', silent: 'The server is not responding. Try again.' },
  ko: { close: '닫기', silent: '서버가 응답하지 않습니다. 다시 시도하세요.' },
});

interface FormDialogProps {
  title: string;
  close: () => void;
  children: ComponentChildren;
}

export function FormDialog({ title, close, children }: FormDialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog
      ref={dialog}
      class="keys telling"
      aria-label={title}
      onClose={close}
      onKeyDown={(event) => event.stopPropagation()}
    >
      <h2>{title}</h2>
      {children}
      <button type="button" onClick={() => dialog.current?.close()}>
        {text().close}
      </button>
    </dialog>
  );
}

/** The error of a form's change, or of what the form has to load. */
export function FormError({ error }: { error: ApiError | undefined }) {
  if (!error) return null;
  const lines = error.isSilence ? [text().silent] : error.text.split('\n');
  return (
    <div class="whole" role="alert">
      {lines.map((line, index) => (
        <p key={index} class="error-text">
          <b>{line}</b>
        </p>
      ))}
    </div>
  );
}
