// Topics, subscriptions, consumers and messages, as a queue-bridge tells them.
import { address } from '../../api/client';
import { readJson } from '../../api/json';
import { getFromBridge, postToBridge, sendToBridge } from '../../lib/bridges';

export interface Subscription {
  name: string;
  /** Neither settled nor dead; those in flight among them. */
  depth: number;
  in_flight: number;
  dead_letters: number;
  oldest_age_ms?: number;
}

export interface Topic {
  name: string;
  messages: number;
  bytes: number;
  subscriptions: Subscription[];
}

export interface Message {
  id: string;
  sequence: number;
  published_at: string;
  attempts: number;
  content_type: string;
  ordering_key?: string;
  headers?: Record<string, unknown>;
  data?: unknown;
  data_base64?: string;
}

export interface Letter extends Message {
  dead_since: string;
  reason: string;
  error: string;
}

export interface Unsettled extends Message {
  is_in_flight: boolean;
}

interface Consumer {
  name: string;
  address: string;
  user_agent: string;
  idle_ms: number;
  delivered: number;
}

export interface Letters {
  dead_letters: Letter[];
  next?: number;
}

/** A subscription by the names that lead to it. */
export interface Place {
  queue: string;
  topic: string;
  subscription: string;
}

/** Dead letters that are read at a time. */
const PAGE = 500;
/** Dead letters that one request lists or names. The bridge allows no larger page. */
const BATCH = 1000;
/** Waiting messages that are shown. */
const PEEKED = 20;

export const topics = async (queue: string, signal: AbortSignal) =>
  (await getFromBridge<{ topics: Topic[] }>('queues', queue, 'topics', {}, signal)).topics;

const routeOf = ({ topic, subscription }: Place) => `topics/${topic}/subscriptions/${subscription}`;
const lettersOf = (place: Place) => `${routeOf(place)}/dead-letters`;

export const consumers = async (place: Place, signal: AbortSignal) =>
  (await getFromBridge<{ consumers: Consumer[] }>('queues', place.queue, `${routeOf(place)}/consumers`, {}, signal))
    .consumers;

/** The oldest unsettled messages. `limitation` says which ones the backend can show. */
export function peek(place: Place, signal: AbortSignal): Promise<{ messages: Unsettled[]; limitation?: string }> {
  return getFromBridge('queues', place.queue, `${routeOf(place)}/messages`, { limit: PEEKED }, signal);
}

export async function publish({ queue, topic }: Place, body: string, contentType: string): Promise<void> {
  await sendToBridge('queues', queue, `topics/${topic}/messages`, {
    method: 'POST',
    headers: { 'content-type': contentType },
    body,
  });
}

/** Returns the number of dropped messages. With `depthMax`, a subscription that has more refuses with the code `has_grown`. */
export async function purge(place: Place, depthMax: number | null): Promise<number> {
  const route = address(`${routeOf(place)}/purge`, { depth_max: depthMax });
  const response = await sendToBridge('queues', place.queue, route, { method: 'POST' });
  return ((await readJson(response)) as { count: number }).count;
}

export function deadLetters(place: Place, signal: AbortSignal): Promise<Letters> {
  return getFromBridge('queues', place.queue, lettersOf(place), { limit: PAGE }, signal);
}

export const sequencesOf = (letters: Letter[]): number[] => letters.map(({ sequence }) => sequence);

/** The sequences of a page and of those after it. It stops at the page that reaches `wanted`, since more may keep dying. */
export async function sequencesFrom(place: Place, first: Letters, wanted: number): Promise<number[]> {
  const sequences = sequencesOf(first.dead_letters);
  let from = first.next;
  while (from !== undefined && sequences.length < wanted) {
    const limit = Math.min(BATCH, wanted - sequences.length);
    const page = await getFromBridge<Letters>('queues', place.queue, lettersOf(place), { from, limit });
    sequences.push(...sequencesOf(page.dead_letters));
    from = page.next;
  }
  return sequences;
}

export type Action = 'redrive' | 'delete';

/** Redrives or deletes exactly these dead letters. Yields the number that the bridge has changed, batch by batch. */
export async function* changeLetters(place: Place, action: Action, sequences: number[]): AsyncGenerator<number> {
  for (let start = 0; start < sequences.length; start += BATCH) {
    const batch = { sequences: sequences.slice(start, start + BATCH) };
    const response = await postToBridge('queues', place.queue, `${lettersOf(place)}/${action}`, batch);
    yield ((await readJson(response)) as { count: number }).count;
  }
}

export interface Group {
  reason: string;
  /** The consumer's error message, with … for the parts that vary. */
  error: string;
  letters: Letter[];
}

/** Dead letters by reason and error, the largest group first. */
export function grouped(letters: Letter[]): Group[] {
  const groups = new Map<string, Group>();
  for (const letter of letters) {
    const error = fixed(letter.error);
    const key = `${letter.reason} ${error}`;
    const group = groups.get(key) ?? { reason: letter.reason, error, letters: [] };
    group.letters.push(letter);
    groups.set(key, group);
  }
  return [...groups.values()].sort((a, b) => b.letters.length - a.letters.length);
}

/** An error without numbers and ids. */
function fixed(error: string): string {
  return (error.split('\n')[0] ?? '')
    .replace(/\b(?:[0-9a-f]{8}-[0-9a-f-]{27}|(?=[a-f]*\d)[0-9a-f]{8,}|\d[\d.,:]*)/gi, '…')
    .slice(0, 300);
}

/** The id, the content type and the headers of a message, one a line. */
export function headersOf({ id, content_type, ordering_key, headers = {} }: Message): string {
  const own = Object.entries({ id, 'content-type': content_type, 'ordering-key': ordering_key });
  return [...own, ...Object.entries(headers)]
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}: ${typeof value === 'string' ? value : JSON.stringify(value)}`)
    .join('\n');
}

/** The bytes of a payload that is shown as base64; undefined for text. */
export function binarySizeOf({ data_base64 }: Message): number | undefined {
  return data_base64 === undefined ? undefined : atob(data_base64).length;
}

/** The trace that a message was published in. */
export function traceOf(message: Message): string | null {
  const parent = message.headers?.traceparent;
  return typeof parent === 'string' ? (/^[0-9a-f]{2}-([0-9a-f]{32})-[0-9a-f]{16}-/.exec(parent)?.[1] ?? null) : null;
}

/** What is in a message, as people read it. */
export function payloadOf({ data, data_base64 }: Message): string {
  return data_base64 ?? (typeof data === 'string' ? data : JSON.stringify(data ?? null, null, 2));
}
