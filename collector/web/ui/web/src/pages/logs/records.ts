// The records of a search: its newest page, and older ones as the reader comes to them.
import { useEffect, useRef, useState } from 'preact/hooks';
import { ApiError, type Found, type Record_ } from '../../api/client';
import { RETRY_MS, useLoad } from '../../frame/load';
import { search, type Search } from './calls';

export interface Records {
  records: Record_[];
  response: Found | undefined;
  /** The search that `response` belongs to. */
  searched: Search | undefined;
  /** The key that it was loaded for. */
  of: string | undefined;
  /** Why the response ends where it does, when it is not whole. */
  cutShort: string | null;
  hasMore: boolean;
  more: () => void;
  error: ApiError | undefined;
  isLate: boolean;
  isLoading: boolean;
  again: () => void;
  stop: () => void;
}

interface Older {
  records: Record_[];
  next: string | null;
  cutShort: string | null;
}

export function useRecords(query: Search, key: string | null): Records {
  const first = useLoad(key, async (signal) => ({ query, response: await search(query, signal) }));
  const [older, setOlder] = useState<Older | null>(null);
  const [error, setError] = useState<ApiError>();
  const running = useRef<AbortController | null>(null);
  useEffect(() => {
    setOlder(null);
    setError(undefined);
    return () => {
      running.current?.abort();
      running.current = null;
    };
  }, [first.value]);
  const response = first.value?.response;
  const searched = first.value?.query;
  // A live tail cannot continue a search that lacks records from before a restart.
  useEffect(() => {
    if (!searched?.isLive || response?.cut_short !== 'replaying') return undefined;
    const retry = setTimeout(first.again, RETRY_MS);
    return () => clearTimeout(retry);
  }, [first.value]);
  const next = older ? older.next : (response?.next ?? null);
  const more = () => {
    if (!next || !searched || running.current) return;
    const stop = new AbortController();
    running.current = stop;
    setError(undefined);
    search(searched, stop.signal, next).then(
      (found) => {
        running.current = null;
        setOlder((before) => ({
          records: [...(before?.records ?? []), ...found.records],
          next: found.next,
          cutShort: found.cut_short,
        }));
      },
      (thrown: unknown) => {
        if (stop.signal.aborted) return;
        running.current = null;
        setError(thrown instanceof ApiError ? thrown : new ApiError(0, String(thrown)));
      },
    );
  };
  return {
    records: response ? (older ? [...response.records, ...older.records] : response.records) : [],
    response,
    searched,
    of: first.of,
    cutShort: older ? older.cutShort : (response?.cut_short ?? null),
    hasMore: next !== null,
    more,
    error: first.error ?? error,
    isLate: first.isLate,
    isLoading: first.isLoading,
    again: () => (error ? more() : first.again()),
    stop: first.stop,
  };
}
