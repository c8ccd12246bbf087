// Sidecars and gateways in plain words: what they are in a request, and why they refused it.
import { count } from '../frame/figures';
import { plural, texts } from '../frame/texts';
import type { Graph, ProxyFigures, Span } from './spans';

export const proxyText = texts({
  en: {
    roles: { inbound: 'sidecar in', outbound: 'sidecar out', gateway: 'gateway' },
    reasons: {
      circuit_breaker: 'circuit breaker open',
      rate_limit: 'rate limit exceeded',
      unauthorised: 'not authorised',
      no_healthy_host: 'no healthy host',
      no_route: 'no route',
    },
    refusedFor: (reason: string) => `refused by the proxy: ${reason}`,
    refused: (count: string) => `${count} refused`,
    retries: (count: string) => `${count} ${count === '1' ? 'retry' : 'retries'}`,
    within: (took: string) => `${took} in the proxy`,
    callsRefused: (count: string) => `${plural(count, 'inbound call')} refused`,
  },
  ko: {
    roles: { inbound: '인바운드 사이드카', outbound: '아웃바운드 사이드카', gateway: '게이트웨이' },
    reasons: {
      circuit_breaker: '서킷 브레이커 열림',
      rate_limit: '요청 한도 초과',
      unauthorised: '권한 없음',
      no_healthy_host: '정상 호스트 없음',
      no_route: '라우트 없음',
    },
    refusedFor: (reason: string) => `프록시에서 거부됨: ${reason}`,
    refused: (count: string) => `거부 ${count}건`,
    retries: (count: string) => `재시도 ${count}회`,
    within: (took: string) => `프록시에서 ${took}`,
    callsRefused: (count: string) => `인바운드 호출 ${count}건 거부`,
  },
});

/** A sender may have set the attribute to anything. */
const wordsFor = (words: Record<string, string>, key: unknown) =>
  typeof key === 'string' && Object.hasOwn(words, key) ? (words[key] ?? '') : '';

/** What the proxy that sent a span or a log record is; empty for those of the service itself. */
export const roleOf = (record: { resource?: unknown }) =>
  wordsFor(proxyText().roles, (record.resource as Span['resource'])?.['outrigger.proxy']);

/** Why a proxy refused a request; empty without a reason. */
export function refusalOf(reason: unknown): string {
  const words = wordsFor(proxyText().reasons, reason);
  return words && proxyText().refusedFor(words);
}

export const refusalOfSpan = (span: Span) => refusalOf(span.attributes?.['outrigger.proxy.refusal']);

export const refusedIn = (proxy: ProxyFigures | undefined) =>
  (proxy?.refused ?? []).reduce((sum, { requests }) => sum + requests, 0);

/** By callee: how many calls to it proxies refused, and whose calls they were. Most never arrive, so its own figures lack them. */
export function refusedCalls(edges: Graph['edges']): Map<string, { calls: number; callers: string[] }> {
  const callees = new Map<string, { calls: number; callers: string[] }>();
  for (const { from, to, proxy } of edges) {
    if (refusedIn(proxy) === 0) continue;
    const { calls, callers } = callees.get(to) ?? { calls: 0, callers: [] };
    callees.set(to, { calls: calls + refusedIn(proxy), callers: [...callers, from] });
  }
  return callees;
}

/** The refusals and retries of a proxy in a few words; empty without any. */
export function troubleOf(proxy: ProxyFigures | undefined): string {
  const [refused, retries] = [refusedIn(proxy), proxy?.retries ?? 0];
  return [refused > 0 && proxyText().refused(count(refused)), retries > 0 && proxyText().retries(count(retries))]
    .filter(Boolean)
    .join(', ');
}
