// The cache-proxies and queue-bridges that the collector knows. It forwards requests to them; the page talks only to the collector.
import { ask, open, type Params } from '../api/client';

export type BridgeKind = 'caches' | 'queues';

/** The names of all bridges of a kind. */
export async function bridges(kind: BridgeKind, signal: AbortSignal): Promise<string[]> {
  return ((await ask(`/api/v1/${kind}`, {}, signal)) as { bridges: string[] }).bridges;
}

/** Asks a bridge. */
export function askBridge<T>(
  kind: BridgeKind,
  bridge: string,
  question: string,
  params: Params = {},
  signal?: AbortSignal,
): Promise<T> {
  return ask(`/api/v1/${kind}/${bridge}/${question}`, params, signal) as Promise<T>;
}

/** Has a bridge do something. */
export async function tellBridge(kind: BridgeKind, bridge: string, question: string, body: object): Promise<void> {
  await open(`/api/v1/${kind}/${bridge}/${question}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
}
