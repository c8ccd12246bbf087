// The collector's index of names: services, operations, metrics, topics, cache namespaces, fields and their values.
import { useEffect } from 'preact/hooks';
import { get, type Schemas } from '../api/client';
import { useLoad, type Loaded } from '../frame/load';

export type Names = Schemas['Names'];
export type Name = Names['names'][number];

export type NamesQuery = {
  q: string;
  kind?: Name['kind'];
  signal?: 'logs' | 'spans' | 'metrics';
  parent?: string;
  limit: number;
};

/** The server takes 256 bytes, and a Korean syllable has three. */
const TYPED_BYTES_MAX = 256;
/** The delay between polls while the server is indexing. */
const INDEXING_MS = 100;

export function findNames(query: NamesQuery, signal?: AbortSignal): Promise<Names> {
  const { read } = new TextEncoder().encodeInto(query.q, new Uint8Array(TYPED_BYTES_MAX));
  return get('/api/v1/names', { ...query, q: query.q.slice(0, read) }, signal);
}

/** Loads the matching names, and polls while the server is indexing older data. Null loads nothing. */
export function useNames(query: NamesQuery | null): Loaded<Names> {
  const loaded = useLoad(query && JSON.stringify(query), (signal) => findNames(query ?? { q: '', limit: 1 }, signal));
  useEffect(() => {
    if (loaded.value?.cut_short !== 'indexing' || loaded.isLoading) return undefined;
    const next = setTimeout(loaded.again, INDEXING_MS);
    return () => clearTimeout(next);
  }, [loaded.value]);
  return loaded;
}

/** The names that match as typed; those that need a typing error only when there are no others. */
export function closest(names: Name[]): Name[] {
  const exact = names.filter((name) => !name.has_typo);
  return exact.length > 0 ? exact : names;
}
