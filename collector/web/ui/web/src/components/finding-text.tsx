// Shows the headlines of findings with their further facts, and builds their links. The server words the headlines.
import { worded } from '../api/wording';
import { count, duration, share, short } from '../frame/figures';
import { toIncident, toMoments, type Range } from '../frame/range';
import { href, hrefOf } from '../frame/router';
import { plural, texts } from '../frame/texts';
import {
  countedOf,
  isFault,
  isOutage,
  rangeOf,
  sharedByAll,
  type Fault,
  type Incident,
  type NewPattern,
} from '../lib/findings';
import type { FindingSummary } from './finding-banner';
import { plain } from './message';
import { objectLink } from '../lib/infrastructure';
import { refusalOf } from '../lib/proxies';
import { condition, servicesIn } from '../lib/query-syntax';
import { traceIdIn } from '../lib/trace-id';

const text = texts({
  en: {
    inRequests: (now: string, before: string) => `in ${now} of sampled requests, was ${before}`,
    andMore: (names: string, more: number) => `${names} and ${more} more`,
    othersTake: (took: string) => `p95 ${took} for the rest`,
    othersFail: (part: string) => `${part} errors in the rest`,
    othersWork: 'no errors in the rest',
    refused: 'refused by a proxy: a circuit breaker is open, or no instance is available',
    closedByHand: 'closed without a recovery',
    bursts: (times: number) => `in ${times} bursts`,
    after: (took: string, version: string) => `${took} after version ${version} was deployed`,
    pass: (names: string) => `also affects ${names}`,
    all: (field: string, value: string) => `all with ${field}=${value}`,
    open: 'View incident',
    times: (count: string) => plural(count, 'occurrence'),
    records: 'View logs',
    spans: 'View traces',
  },
  ko: {
    inRequests: (now: string, before: string) => `표본 요청의 ${now}에서 실행, 이전 ${before}`,
    andMore: (names: string, more: number) => `${names} 외 ${more}개`,
    othersTake: (took: string) => `나머지는 p95 ${took}`,
    othersFail: (part: string) => `나머지는 ${part} 실패`,
    othersWork: '나머지는 정상',
    refused: '프록시에서 거부됨: 서킷 브레이커 열림 또는 가용 인스턴스 없음',
    closedByHand: '복구 확인 없이 종료됨',
    bursts: (times: number) => `${times}차례 반복`,
    after: (took: string, version: string) => `버전 ${version} 배포 ${took} 후`,
    pass: (names: string) => `${names}에도 영향`,
    all: (field: string, value: string) => `모두 ${field}=${value}`,
    open: '인시던트 보기',
    times: (count: string) => `${count}회`,
    records: '로그 보기',
    spans: '트레이스 보기',
  },
});

/** Most names that a headline lists. The incident page lists all. */
const NAMES_MAX = 3;

export const took = (nanoseconds: number | null | undefined) => (nanoseconds == null ? '–' : duration(nanoseconds));

/** A rate, or a dash while it is not known. */
export const rateText = (perSecond: number | null, unit = '') => (perSecond === null ? '–' : short(perSecond) + unit);

/** The share of spans that a fault's query finds. */
export const affectedShare = ({ affected, spans }: Fault['during']) => affected / Math.max(1, spans);

/** Affected spans in a minute. */
export function perMinute({ affected }: Fault['during'], time: Fault['counted']): number {
  const { start, end } = time ? rangeOf(time) : { start: 0, end: 0 };
  return (affected * 60_000) / Math.max(1000, end - start);
}

/** A search over exactly this time, so that it counts what a finding counted. */
export const toSearch = (page: '/traces' | '/logs', q: string, { start, end }: Range) =>
  href(page, { ...toMoments(start, end), q });

export const toService = (service: string) => hrefOf('/service', service);

export const toStatements = (filters: { database?: string; service?: string }) => href('/statements', filters);

/** The address of an incident. Its times are absolute, so it works tomorrow. They include the deployment before it. */
export function toFault(fault: Fault, within: Range): string {
  const since = fault.release && fault.release.time < fault.since ? fault.release.time : fault.since;
  // A rare or recurring fault counts as over only after a long calm, which the range must include.
  const isSparse = fault.episodes > 1 || fault.during.affected < 100;
  const calm =
    fault.until && isSparse
      ? new Date(Math.min(within.end, 3 * Date.parse(fault.until) - 2 * Date.parse(fault.since))).toISOString()
      : fault.until;
  const minutes = toIncident({ since, until: calm }, within);
  return hrefOf('/incident', fault.service, {
    id: fault.id,
    at: fault.since,
    ...minutes,
    env: fault.environment,
  });
}

export function listed(names: string[], most = NAMES_MAX): string {
  const shown = names.slice(0, most).join(', ');
  return names.length > most ? text().andMore(shown, names.length - most) : shown;
}

/** The spans that a fault is about: `calls to redis`, `GET /cart, GET /items for tenant.id=coral`. */
export const workOf = ({ wording }: Fault) => (wording ? worded(wording.work) : '');

/** Removes colour codes. Variables that belong together, such as the digit groups of an amount, are shown as one. */
const readable = (message: string) => plain(message).replace(/…(?:[.,:_/-]?…)+/g, '…');

export const firstLine = (message: string) => readable(message).split('\n')[0]?.slice(0, 140) ?? '';

/** The headline of a fault, without its service. */
export const whatOf = ({ wording, title }: Fault) => readable(wording ? worded(wording.headline) : title);

const REASON_SHOWN = 64;

/** Shortens a long error at the start of a headline, so that the share of failures after it fits on one line. */
export function briefly(headline: string): string {
  const end = headline.lastIndexOf(' — ');
  const reason = [...headline.slice(0, Math.max(0, end))];
  if (reason.length <= REASON_SHOWN) return headline;
  return `${reason.slice(0, REASON_SHOWN - 1).join('')}…${headline.slice(end)}`;
}

/** How many requests have a step that has become frequent; empty for other faults. */
export const frequencyOf = ({ detail }: Pick<Fault, 'detail'>) =>
  detail?.kind === 'frequent' ? text().inRequests(share(detail.value), share(detail.before)) : '';

/** How the same work goes without the value that a fault is limited to; empty for other faults. */
export function othersOf({ only, kind, is_sampled_unevenly: isUneven }: Fault): string {
  if (!only) return '';
  if (kind === 'delay') return text().othersTake(took(only.others.p95_nano));
  if (only.others.errors === 0) return text().othersWork;
  return isUneven ? '' : text().othersFail(share(only.others.errors / Math.max(1, only.others.spans)));
}

export const refusedOf = ({ refusal, caller }: Fault) =>
  refusal ? refusalOf(refusal) : caller?.refused ? text().refused : '';

export function afterRelease({ since, release }: Fault): string {
  return release
    ? text().after(duration(Math.max(0, Date.parse(since) - Date.parse(release.time)) * 1e6), release.version)
    : '';
}

export function summariseFault(fault: Fault, within: Range, affects = fault.passed_on_by): FindingSummary {
  const shared = sharedByAll(fault.shared)
    .filter(({ value }) => value !== fault.statement && !whatOf(fault).includes(` ${value} `))
    .filter(({ field }) => field !== fault.only?.field && !(fault.release && field === 'service.version'));
  const facts = [
    fault.isClosed ? text().closedByHand : '',
    refusedOf(fault),
    othersOf(fault),
    frequencyOf(fault),
    fault.statement ?? '',
    fault.episodes > 1 ? text().bursts(fault.episodes) : '',
    afterRelease(fault),
    affects.length > 0 ? text().pass(affects.join(', ')) : '',
    ...shared.slice(0, 2).map(({ field, value }) => text().all(field, value)),
  ];
  const { service, since, until } = fault;
  return {
    id: `${fault.id} ${fault.until}`,
    href: toFault(fault, within),
    onward: text().open,
    place: fault.infrastructure ? objectLink(fault.infrastructure, { env: fault.environment }) : undefined,
    service,
    environment: fault.environment,
    what: whatOf(fault),
    isWarning: !isOutage(fault),
    since,
    until,
    facts: facts.filter(Boolean),
  };
}

export function summarisePattern(pattern: NewPattern, within: Range, affects: string[] = []): FindingSummary {
  const isWarning = pattern.is_warning ?? pattern.record?.level === 'warn';
  const isInSpans = pattern.returned_in === 'spans';
  return {
    id: pattern.id,
    href: toSearch(isInSpans ? '/traces' : '/logs', pattern.q, countedOf(pattern, within)),
    onward: isInSpans ? text().spans : text().records,
    service: pattern.service,
    environment: pattern.environment,
    what: readable(pattern.wording ? worded(pattern.wording) : pattern.message),
    isWarning,
    since: pattern.since,
    until: pattern.until,
    facts: [
      ...(pattern.isClosed ? [text().closedByHand] : []),
      text().times(count(pattern.records)),
      ...(affects.length > 0 ? [text().pass(affects.join(', '))] : []),
      ...sharedByAll(pattern.shared)
        .slice(0, 2)
        .map(({ field, value }) => text().all(field, value)),
    ],
  };
}

export const summarise = (finding: Fault | NewPattern, within: Range, affects?: string[]) =>
  isFault(finding) ? summariseFault(finding, within, affects) : summarisePattern(finding, within, affects);

/** How the severity of an incident overrides the look of its finding. */
export const lookOf = ({ severity }: Incident): Pick<FindingSummary, 'isWarning' | 'isMinor'> =>
  severity === 'critical' ? { isWarning: false } : { isMinor: severity === 'info' };

/** Where a text leads that was typed on a page without a list: to a trace, to a service, or to a search of the logs. */
export function destination(requested: string, services: string[] = []): string {
  const id = traceIdIn(requested);
  if (id) return href(`/trace/${id}`);
  const [service] = services.includes(requested)
    ? [requested]
    : servicesIn(requested).filter(
        (name) => requested.replace(/^service\s*[:=]\s*/, 'service=') === condition('service', name),
      );
  return service ? toService(service) : href('/logs', { q: requested });
}
