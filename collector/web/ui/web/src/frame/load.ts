// Loads a view's data. The old response stays until the new one arrives, also after an error. A request whose response is no longer needed is
// aborted, which ends the search on the server too. A request that gets no response is retried.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from '../api/client';
import { isAutoRefresh } from './range';

/** How long the old response looks like a good one: quicker changes need no sign. */
const CALM_MS = 300;
export const RETRY_MS = 2000;

export interface Loaded<T> {
  value: T | undefined;
  /** The key that `value` was loaded for. */
  of: string | undefined;
  error: ApiError | undefined;
  /** True once a response is late, has failed or was given up: show the old one pale. */
  isLate: boolean;
  isLoading: boolean;
  again: () => void;
  /** Gives up what is being loaded; the old response stays. */
  stop: () => void;
}

interface State<T> {
  value?: T;
  error?: ApiError;
  isLate: boolean;
  isLoading: boolean;
  /** The key of the latest request. */
  requested?: string;
  /** The key of `value`. */
  of?: string;
}

/**
 * Loads anew whenever `key` changes. With `undefined` what is being loaded is given up for now, and what there is stays: something
 * else comes first. With null nothing is loaded, and what there was is forgotten.
 */
export function useLoad<T>(key: string | null | undefined, load: (signal: AbortSignal) => Promise<T>): Loaded<T> {
  const [state, setState] = useState<State<T>>({ isLate: false, isLoading: Boolean(key) });
  const [round, setRound] = useState(0);
  const running = useRef<AbortController | null>(null);
  const latest = useRef(load);
  latest.current = load;
  const done = useRef('');
  // An ordinary effect would wait for the next frame to be painted before it sends the request.
  useLayoutEffect(() => {
    if (key === undefined) {
      setState((old) => ({ ...old, isLate: false, isLoading: false }));
      return undefined;
    }
    if (!key) {
      done.current = '';
      setState({ isLate: false, isLoading: false });
      return undefined;
    }
    const requested = JSON.stringify([key, round]);
    if (done.current === requested) {
      setState(({ value }) => ({
        ...(value === undefined ? {} : { value }),
        isLate: false,
        isLoading: false,
        requested: key,
        of: key,
      }));
      return undefined;
    }
    const stop = new AbortController();
    running.current = stop;
    // The old response is still right during an automatic refresh, so it is not dimmed.
    const late = isAutoRefresh() ? undefined : setTimeout(() => setState((old) => ({ ...old, isLate: true })), CALM_MS);
    setState((old) => ({ ...old, isLoading: true, requested: key }));
    let retry: ReturnType<typeof setTimeout> | undefined;
    latest
      .current(stop.signal)
      .then(
        (value) => {
          if (stop.signal.aborted) return;
          done.current = requested;
          setState({ value, isLate: false, isLoading: false, requested: key, of: key });
        },
        (thrown: unknown) => {
          if (stop.signal.aborted) return;
          const error = thrown instanceof ApiError ? thrown : new ApiError(0, String(thrown));
          setState((old) => ({ ...old, error, isLate: false, isLoading: false }));
          if (error.isSilence) retry = setTimeout(() => setRound((before) => before + 1), RETRY_MS);
        },
      )
      .finally(() => clearTimeout(late));
    return () => {
      clearTimeout(late);
      clearTimeout(retry);
      stop.abort();
    };
  }, [key, round]);
  // On the first render with a new key, no request has been sent yet, and the response is still the old one.
  const isLoading = state.isLoading || Boolean(key && state.requested !== key);
  const isOld =
    state.value !== undefined && (state.error !== undefined || (!isLoading && Boolean(key) && state.of !== key));
  return {
    value: state.value,
    of: state.of,
    error: state.error,
    isLate: state.isLate || isOld,
    isLoading,
    again: () => setRound((before) => before + 1),
    stop: () => {
      running.current?.abort();
      setState((old) => ({ ...old, isLate: false, isLoading: false }));
    },
  };
}

/** Like {@link useLoad}, but an automatic refresh does not abort a request. Otherwise a slow one would never finish. */
export function usePatientLoad<T>(key: string | null, load: (signal: AbortSignal) => Promise<T>): Loaded<T> {
  const latest = useRef({ key, isLoading: false });
  const kept = latest.current.isLoading && isAutoRefresh() ? latest.current.key : key;
  const loaded = useLoad(kept, load);
  latest.current = { key: kept, isLoading: loaded.isLoading };
  return loaded;
}
