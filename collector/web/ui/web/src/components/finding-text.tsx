// Describes findings in words, and builds their links.
import { count, duration, share } from '../frame/figures';
import { carried, toIncident, type Range } from '../frame/range';
import { href, hrefOf } from '../frame/router';
import { plural, texts } from '../frame/texts';
import { byUrgency, sharedByAll, type Fault, type Findings, type NewPattern } from './findings';
import type { FindingSummary } from './finding-banner';
import { plain } from './message';
import { refusalOf } from './proxies';
import { condition, servicesIn } from './query-syntax';
import { traceIdIn } from './trace-id';

const text = texts({
  en: {
    fails: (work: string, part: string) => `${part} errors in ${work}`,
    slow: (work: string, now: string, before: string) => `${work} slow (p95 ${now}, was ${before})`,
    callsTo: (name: string) => `calls to ${name}`,
    callsFrom: (name: string) => `calls from ${name}`,
    only: (work: string, field: string, value: string) => `${work} for ${field}=${value}`,
    takes: (work: string, took: string) => `${work} slow (p95 ${took})`,
    othersTake: (took: string) => `p95 ${took} for the rest`,
    othersFail: (part: string) => `${part} errors in the rest`,
    othersWork: 'no errors in the rest',
    refused: 'refused by a proxy: a circuit breaker is open, or no instance is available',
    bursts: (times: number) => `in ${times} bursts`,
    after: (took: string, version: string) => `${took} after version ${version} was deployed`,
    pass: (names: string) => `also affects ${names}`,
    all: (field: string, value: string) => `all with ${field}=${value}`,
    open: 'View incident',
    times: (count: string) => plural(count, 'occurrence'),
    records: 'View logs',
  },
  ko: {
    fails: (work: string, part: string) => `${work}의 ${part} 실패`,
    slow: (work: string, now: string, before: string) => `${work} 지연(p95 ${now}, 이전 ${before})`,
    callsTo: (name: string) => `${name} 호출`,
    callsFrom: (name: string) => `${name}에서 온 호출`,
    only: (work: string, field: string, value: string) => `${field}=${value}인 ${work}`,
    takes: (work: string, took: string) => `${work} 지연(p95 ${took})`,
    othersTake: (took: string) => `나머지는 p95 ${took}`,
    othersFail: (part: string) => `나머지는 ${part} 실패`,
    othersWork: '나머지는 정상',
    refused: '프록시에서 거부됨: 서킷 브레이커 열림 또는 가용 인스턴스 없음',
    bursts: (times: number) => `${times}차례 반복`,
    after: (took: string, version: string) => `버전 ${version} 배포 ${took} 후`,
    pass: (names: string) => `${names}에도 영향`,
    all: (field: string, value: string) => `모두 ${field}=${value}`,
    open: '인시던트 보기',
    times: (count: string) => `${count}회`,
    records: '로그 보기',
  },
});

export const took = (nanoseconds: number | null | undefined) => (nanoseconds == null ? '–' : duration(nanoseconds));

/** The share of spans that failed. */
export const failing = ({ errors, spans }: { errors: number; spans: number }) => errors / Math.max(1, spans);

export const toService = (service: string) => hrefOf('/service', service, carried());

/** The address of an incident. Its times are absolute, so it works tomorrow. They include the deployment before it. */
export function toFault(fault: Fault, within: Range): string {
  const since = fault.release && fault.release.time < fault.since ? fault.release.time : fault.since;
  // A rare or recurring fault counts as over only after a long calm, which the range must include.
  const isSparse = fault.episodes > 1 || Math.max(fault.during.errors, fault.during.slow) < 100;
  const calm =
    fault.until && isSparse
      ? new Date(Math.min(within.end, 3 * Date.parse(fault.until) - 2 * Date.parse(fault.since))).toISOString()
      : fault.until;
  const minutes = toIncident({ since, until: calm }, within);
  return hrefOf('/incident', fault.service, { id: fault.id, at: fault.since, ...carried(), ...minutes });
}

/** The spans that a fault is about: `calls to redis`, `GET /cart for tenant.id=coral`. */
export function workOf({ calls, caller, operations, only }: Fault): string {
  const work = caller
    ? text().callsFrom(caller.name)
    : calls?.name
      ? text().callsTo(calls.name)
      : (operations[0] ?? '');
  return only ? text().only(work, only.field, only.value) : work;
}

export function whatOf(fault: Fault): string {
  const { during, before } = fault;
  if (fault.kind === 'failure') return text().fails(workOf(fault), share(failing(during)));
  // A new version or instance has no past.
  return before.p95_nano === null
    ? text().takes(workOf(fault), took(during.p95_nano))
    : text().slow(workOf(fault), took(during.p95_nano), took(before.p95_nano));
}

/** How the same work goes without the value that a fault is limited to; empty for other faults. */
export function othersOf({ only, kind }: Fault): string {
  if (!only) return '';
  if (kind !== 'failure') return text().othersTake(took(only.others.p95_nano));
  return only.others.errors > 0 ? text().othersFail(share(failing(only.others))) : text().othersWork;
}

export const refusedOf = ({ refusal, caller }: Fault) =>
  refusal ? refusalOf(refusal) : caller?.refused ? text().refused : '';

export function afterRelease({ since, release }: Fault): string {
  return release
    ? text().after(duration(Math.max(0, Date.parse(since) - Date.parse(release.time)) * 1e6), release.version)
    : '';
}

export function summariseFault(fault: Fault, within: Range): FindingSummary {
  const shared = sharedByAll(fault.shared).filter(
    ({ field }) => field !== fault.only?.field && !(fault.release && field === 'service.version'),
  );
  const facts = [
    refusedOf(fault),
    othersOf(fault),
    fault.episodes > 1 ? text().bursts(fault.episodes) : '',
    afterRelease(fault),
    fault.passed_on_by.length > 0 ? text().pass(fault.passed_on_by.join(', ')) : '',
    ...shared.slice(0, 2).map(({ field, value }) => text().all(field, value)),
  ];
  const { service, since, until } = fault;
  return {
    href: toFault(fault, within),
    onward: text().open,
    service,
    what: whatOf(fault),
    isWarning: fault.kind !== 'failure',
    since,
    until,
    facts: facts.filter(Boolean),
  };
}

/** The faults of a range as findings, the most urgent first. */
export function summariseFaults({ faults }: Pick<Findings, 'faults'>, within: Range): FindingSummary[] {
  return byUrgency(faults).map((fault) => summariseFault(fault, within));
}

/** The first line of a new message. */
export const messageOf = (pattern: NewPattern) => plain(pattern.message).split('\n')[0]?.slice(0, 140) ?? '';

/** New messages in logs as findings, the most urgent first. */
export function summarisePatterns(patterns: NewPattern[], within: Range): FindingSummary[] {
  return byUrgency(patterns).map((pattern) => ({
    href: href('/logs', { ...carried(), ...toIncident(pattern, within), q: pattern.q }),
    onward: text().records,
    service: pattern.service,
    what: messageOf(pattern),
    isWarning: pattern.record?.level === 'warn',
    since: pattern.since,
    until: pattern.until,
    facts: [
      text().times(count(pattern.records)),
      ...sharedByAll(pattern.shared)
        .slice(0, 2)
        .map(({ field, value }) => text().all(field, value)),
    ],
  }));
}

/** Where a text leads that was typed on a page without a list: to a trace, to a service, or to a search of the logs. */
export function destination(requested: string, services: string[] = []): string {
  const id = traceIdIn(requested);
  if (id) return href(`/trace/${id}`);
  const [service] = services.includes(requested)
    ? [requested]
    : servicesIn(requested).filter(
        (name) => requested.replace(/^service\s*[:=]\s*/, 'service=') === condition('service', name),
      );
  return service ? toService(service) : href('/logs', { ...carried(), q: requested });
}
