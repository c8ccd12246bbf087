// Sends a change to the server once, however often its button is clicked, and says why it failed.
import { useRef, useState } from 'preact/hooks';
import { ApiError } from '../api/client';
import { texts } from '../frame/texts';

const text = texts({
  en: { silent: 'The server did not respond, so the change may or may not have been made.' },
  ko: { silent: '서버가 응답하지 않아 변경이 적용되었는지 알 수 없습니다.' },
});

function dropRepeatedClick(event: MouseEvent): void {
  if (event.detail > 1) {
    event.preventDefault();
    event.stopPropagation();
  } else {
    removeEventListener('click', dropRepeatedClick, { capture: true });
  }
}

/** Drops the further clicks of a double click. After the first one, another button or row may lie under the pointer. */
export function dropRestOfDoubleClick(): void {
  addEventListener('click', dropRepeatedClick, { capture: true });
}

export interface Change {
  isBusy: boolean;
  /** Why the last change failed. */
  error: ApiError | undefined;
  /** Calls `make`, unless a change is still under way. */
  run: (make: () => Promise<unknown>) => void;
}

export function useChange(): Change {
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<ApiError>();
  // The state is that of the last render, which a second event may precede.
  const isRunning = useRef(false);
  const run = async (make: () => Promise<unknown>): Promise<void> => {
    if (isRunning.current) return;
    isRunning.current = true;
    dropRestOfDoubleClick();
    setBusy(true);
    setError(undefined);
    try {
      await make();
    } catch (thrown) {
      setError(asApiError(thrown));
    }
    isRunning.current = false;
    setBusy(false);
  };
  return { isBusy, error, run };
}

export function asApiError(thrown: unknown): ApiError {
  if (thrown instanceof ApiError) return thrown;
  return new ApiError(0, thrown instanceof Error ? thrown.message : String(thrown));
}

/** The reason why a change failed, within a line of text. Unlike a load, a change is not retried. */
export function ChangeError({ error }: { error: ApiError | undefined }) {
  if (!error) return null;
  return (
    <span class="error-text" role="alert">
      {' '}
      <b>{error.isSilence ? text().silent : error.text}</b>{' '}
    </span>
  );
}
