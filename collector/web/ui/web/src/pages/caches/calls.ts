// A cache reports counters since startup. Rates and latencies are the difference between two responses.
import { address } from '../../api/client';
import { distinct } from '../../lib/lines';
import { getFromBridge, sendToBridge } from '../../lib/bridges';

export interface Counted {
  bytes: number;
  hits: number;
  misses: number;
  expired: number;
  evicted: number;
}

export interface Overview extends Counted {
  keys: number;
  limit_bytes: number;
  evicts: boolean;
  clients: number;
  /** Where clients of Redis connect. */
  port: number;
  commands: { read: number; write: number; other: number; refused: number };
  namespaces: (Counted & { name: string })[];
  turns: { bounds_seconds: number[]; counts: number[] };
  since: string;
  now: string;
  near: { keys: number; bytes: number; hits: number; misses: number; joined: number; stale: number } | null;
  backend: { up: boolean; answered: number; failed: number } | null;
}

export interface HotKey {
  key: string;
  database: number;
  /** Null if the backend does not report it. */
  type: string | null;
  requests_per_second: number;
  bytes: number | null;
}

export interface KeySummary {
  key: string;
  type: string;
  ttl_ms?: number;
  elements?: number;
  bytes?: number;
}

interface Value extends KeySummary {
  value?: string;
  entries?: string[][];
}

interface SlowCommand {
  time: string;
  took_us: number;
  arguments: string[];
  client: string;
}

export interface Database {
  cache: string;
  /** Empty for the default one. */
  database: string;
}

/** One step of a scan. */
interface KeyPage {
  prefixes: Record<string, number>;
  keys: KeySummary[];
  /** Absent when the scan is complete. */
  cursor?: string | undefined;
}

/** All steps so far, in the order in which they were found. */
interface Listing extends Omit<KeyPage, 'prefixes'> {
  prefixes: [prefix: string, keys: number][];
}

/** Keys are written with `\xNN` for bytes that are not UTF-8, so that each can be opened. */
const NAMES = 'escaped';
/** A search scans until it has found this many keys and prefixes, or for this many steps of 5,000 keys. */
const FOUND_ENOUGH = 100;
const SEARCH_STEPS_MAX = 200;

export const NOTHING_LISTED: Listing = { prefixes: [], keys: [] };

export function merged(before: Listing, page: KeyPage): Listing {
  const prefixes = new Map(before.prefixes);
  for (const [prefix, keys] of Object.entries(page.prefixes)) prefixes.set(prefix, (prefixes.get(prefix) ?? 0) + keys);
  return {
    prefixes: [...prefixes],
    keys: distinct([...before.keys, ...page.keys], ({ key }) => key),
    cursor: page.cursor,
  };
}

export const overview = (cache: string, signal: AbortSignal) =>
  getFromBridge<Overview>('caches', cache, 'overview', {}, signal);
export const hotKeys = async (cache: string, signal: AbortSignal) =>
  (await getFromBridge<{ keys: HotKey[] }>('caches', cache, 'hot', { limit: 20, names: NAMES }, signal)).keys;
export const slowCommands = async (cache: string, signal: AbortSignal) =>
  (await getFromBridge<{ commands: SlowCommand[] }>('caches', cache, 'slow-commands', {}, signal)).commands;
export const databases = (cache: string, signal: AbortSignal) =>
  getFromBridge<{ databases: { number: number; keys: number }[]; default: number }>(
    'caches',
    cache,
    'databases',
    {},
    signal,
  );
const keyPage = ({ cache, database }: Database, prefix: string, cursor: string | undefined, signal: AbortSignal) =>
  getFromBridge<KeyPage>('caches', cache, 'keys', { database, prefix, cursor, names: NAMES }, signal);
export const valueOf = ({ cache, database }: Database, key: string, signal: AbortSignal) =>
  getFromBridge<Value>('caches', cache, 'key', { database, key, names: NAMES }, signal);
export const deleteKey = ({ cache, database }: Database, key: string) =>
  sendToBridge('caches', cache, address('key', { database, key, names: NAMES }), { method: 'DELETE' });

/** Continues a listing. Without a prefix, the first call takes one step, so that opening the page does not scan a large cache. */
export async function scan(at: Database, prefix: string, before: Listing, signal: AbortSignal): Promise<Listing> {
  const size = ({ keys, prefixes }: Listing) => keys.length + prefixes.length;
  const steps = prefix === '' && before.cursor === undefined ? 1 : SEARCH_STEPS_MAX;
  let listing = before;
  for (let step = 0; step < steps; step += 1) {
    listing = merged(listing, await keyPage(at, prefix, listing.cursor, signal));
    if (listing.cursor === undefined || size(listing) - size(before) >= FOUND_ENOUGH) break;
  }
  return listing;
}

/** What happened between two responses. */
export interface Stretch {
  seconds: number;
  /** Each second. */
  reads: number;
  writes: number;
  refused: number;
  evicted: number;
  /** Share of reads that found something; null without reads. */
  hits: number | null;
  /** In nanoseconds; null without requests. */
  p50: number | null;
  p95: number | null;
}

export function between(before: Overview, after: Overview): Stretch | null {
  const seconds = (Date.parse(after.now) - Date.parse(before.now)) / 1000;
  // Another start counts from nothing.
  if (seconds <= 0 || before.since !== after.since) return null;
  const rate = (of: (one: Overview) => number) => Math.max(0, of(after) - of(before)) / seconds;
  const [hits, misses] = [rate(hitsOf), rate(missesOf)];
  const counts = after.turns.counts.map((count, index) => count - (before.turns.counts[index] ?? 0));
  return {
    seconds,
    reads: rate(readsOf),
    writes: rate((one) => one.commands.write + one.commands.other),
    refused: rate((one) => one.commands.refused),
    evicted: rate((one) => one.evicted),
    hits: hits + misses > 0 ? hits / (hits + misses) : null,
    p50: quantile(after.turns.bounds_seconds, counts, 0.5),
    p95: quantile(after.turns.bounds_seconds, counts, 0.95),
  };
}

/** Adds a response to those of the minute before it. The previous one stays even if it is older, unless the cache has restarted. */
export function lastMinute(responses: Overview[], latest: Overview): Overview[] {
  const start = Date.parse(latest.now) - 60_000;
  const sinceRestart = responses.filter(({ since }) => since === latest.since);
  const recent = sinceRestart.filter(({ now }) => Date.parse(now) >= start);
  return [...(recent.length > 0 ? recent : sinceRestart.slice(-1)), latest];
}

/** With a backend, requests are not classified: all of them count as reads. */
export function readsOf({ backend, near, commands }: Overview): number {
  return backend ? backend.answered + backend.failed + (near ? near.hits + near.joined : 0) : commands.read;
}

/** Before a server, what is kept here is what a cache can hit. */
export const hitsOf = (one: Overview) => (one.near ? one.near.hits + one.near.joined : one.hits);
export const missesOf = (one: Overview) => (one.near ? one.near.misses : one.misses);

/** A quantile of counts in buckets, in nanoseconds; within a bucket as if they were spread evenly. */
export function quantile(bounds: number[], counts: number[], share: number): number | null {
  const all = counts.reduce((sum, count) => sum + count, 0);
  if (all <= 0) return null;
  let below = 0;
  for (const [index, count] of counts.entries()) {
    if (count > 0 && below + count >= all * share) {
      const from = bounds[index - 1] ?? 0;
      const to = bounds[index] ?? from;
      return (from + ((all * share - below) / count) * (to - from)) * 1e9;
    }
    below += count;
  }
  return null;
}
