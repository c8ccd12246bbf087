// Topics, subscriptions and dead letters, as a queue-bridge tells them.
import { getFromBridge, postToBridge } from '../../components/bridges';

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

export interface Letter {
  id: string;
  sequence: number;
  published_at: string;
  dead_since: string;
  reason: string;
  error: string;
  attempts: number;
  content_type: string;
  headers?: Record<string, unknown>;
  data?: unknown;
  data_base64?: string;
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

export const topics = async (queue: string, signal: AbortSignal) =>
  (await getFromBridge<{ topics: Topic[] }>('queues', queue, 'topics', {}, signal)).topics;

const lettersOf = ({ topic, subscription }: Place) => `topics/${topic}/subscriptions/${subscription}/dead-letters`;

export function deadLetters(place: Place, signal: AbortSignal): Promise<Letters> {
  return getFromBridge('queues', place.queue, lettersOf(place), { limit: PAGE }, signal);
}

/** Which of them: these, or all there are. */
export type Meant = { sequences: number[] } | { all: true };

export const sendBack = (place: Place, meant: Meant) =>
  postToBridge('queues', place.queue, `${lettersOf(place)}/redrive`, meant);
export const remove = (place: Place, meant: Meant) =>
  postToBridge('queues', place.queue, `${lettersOf(place)}/delete`, meant);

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

/** The trace that a message was published in. */
export function traceOf(letter: Letter): string | null {
  const parent = letter.headers?.traceparent;
  return typeof parent === 'string' ? (/^[0-9a-f]{2}-([0-9a-f]{32})-[0-9a-f]{16}-/.exec(parent)?.[1] ?? null) : null;
}

/** What is in a message, as people read it. */
export function payloadOf(letter: Letter): string {
  if (letter.data_base64 !== undefined) return letter.data_base64;
  return typeof letter.data === 'string' ? letter.data : JSON.stringify(letter.data, null, 2);
}
