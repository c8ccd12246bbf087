// The collector's index of names: services, operations, metrics, topics, cache namespaces, fields and their values. It also finds
// log patterns and exception groups by roughly what they say.
import { useEffect } from 'preact/hooks';
import { get, type Schemas } from '../api/client';
import { count } from '../frame/figures';
import { useLoad, type Loaded } from '../frame/load';
import { toMoments } from '../frame/range';
import { href } from '../frame/router';
import { plural, texts } from '../frame/texts';
import { dateTime } from '../frame/time';

export type Names = Schemas['Names'];
export type Name = Names['names'][number];
export type Message = Names['messages'][number];

export type NamesQuery = {
  q: string;
  kind?: Name['kind'] | 'message';
  signal?: 'logs' | 'spans' | 'metrics';
  parent?: string;
  limit: number;
};

const text = texts({
  en: { facts: (times: string, last: string) => `${plural(times, 'time')}, last at ${last}` },
  ko: { facts: (times: string, last: string) => `${times}건, 마지막 발생 ${last}` },
});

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

export function messagePage({ query }: Message): string {
  return query.signal === 'spans' ? '/traces' : '/logs';
}

/** The address of a message's records. Its range has all that were counted. */
export function messageHref(message: Message): string {
  const period = toMoments(Date.parse(message.start), Date.parse(message.end));
  return href(messagePage(message), { ...period, q: message.query.q });
}

/** The service of a message, its count and its last time. */
export function messageFacts(message: Message): string {
  return `${message.service} · ${text().facts(count(message.count), dateTime(Date.parse(message.last_seen)))}`;
}
