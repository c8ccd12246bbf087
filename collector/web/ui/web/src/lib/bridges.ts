// The cache-proxies and queue-bridges that the collector knows. It forwards requests to them; the page talks only to the collector.
import { getJson, open, post, type Params } from '../api/client';

export type BridgeKind = 'caches' | 'queues';

/** The names of all bridges of a kind. */
export async function bridges(kind: BridgeKind, signal: AbortSignal): Promise<string[]> {
  return ((await getJson(`/api/v1/${kind}`, {}, signal)) as { bridges: string[] }).bridges;
}

/** Sends a GET request to a bridge. */
export function getFromBridge<T>(
  kind: BridgeKind,
  bridge: string,
  route: string,
  params: Params = {},
  signal?: AbortSignal,
): Promise<T> {
  return getJson(`/api/v1/${kind}/${bridge}/${route}`, params, signal) as Promise<T>;
}

/** Has a bridge do something. */
export function sendToBridge(kind: BridgeKind, bridge: string, route: string, init: RequestInit): Promise<Response> {
  return open(`/api/v1/${kind}/${bridge}/${route}`, init);
}

/** Like {@link sendToBridge}, with a body in JSON. */
export function postToBridge(kind: BridgeKind, bridge: string, route: string, body: object): Promise<Response> {
  return post(`/api/v1/${kind}/${bridge}/${route}`, body);
}
