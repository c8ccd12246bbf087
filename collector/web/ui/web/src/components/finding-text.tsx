// Describes findings in words, and builds their links. A headline has only figures that a search or a PromQL query gives too.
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
import { objectLink, problemText } from '../lib/infrastructure';
import { refusalOf } from '../lib/proxies';
import { condition, servicesIn } from '../lib/query-syntax';
import { traceIdIn } from '../lib/trace-id';

const text = texts({
  en: {
    fails: (work: string, part: string) => `${part} errors in ${work}`,
    failsTimes: (work: string, times: string) => `${plural(times, 'error')} in ${work}`,
    slow: (work: string, now: string, before: string) => `${work} slow (${now}${before && `, was ${before}`})`,
    someSlow: (work: string, bad: string, all: string, took: string) =>
      `${work} slow (${bad} of ${all} took ${took} or more)`,
    refuses: (work: string, part: string, codes: string) => `${part} refused in ${work} (status ${codes})`,
    refusesTimes: (work: string, times: string, codes: string) => `${times} refused in ${work} (status ${codes})`,
    waits: (queue: string) => `messages${queue && ` in ${queue}`} wait long to be processed`,
    skips: (work: string, steps: string) => `${work} skips ${steps}`,
    stoppedLogging: (work: string, line: string) => `${work} stopped logging “${line}”`,
    silent: (queue: string) => (queue ? `no messages from ${queue} handled` : 'no requests handled'),
    sent: (what: string, times: string) => `${what} (${times} sent to it)`,
    traffic: (now: string, before: string) => `traffic down to ${now} req/min (was ${before})`,
    backlog: (times: string, queue: string) => `${plural(times, 'message')} waiting in ${queue}`,
    down: (targets: string) => `${targets} cannot be scraped`,
    cpu: (part: string, instances: string) => `CPU at ${part} of its limit in ${instances}`,
    memory: (part: string, instances: string) => `memory at ${part} of its limit in ${instances}`,
    heap: (part: string, instances: string) => `heap at ${part} of its limit after garbage collection in ${instances}`,
    gc: (part: string, instances: string) => `${part} of the time spent in garbage collection in ${instances}`,
    workers: (part: string, instances: string) => `request threads ${part} busy in ${instances}`,
    pool: (waiters: string, instances: string) => `connection pool exhausted in ${instances}, with ${waiters} waiting`,
    threads: (now: string, before: string, instances: string) => `${now} threads in ${instances} (was ${before})`,
    stopped: (some: string, all: string, instances: string) => `${some} of ${all} instances stopped (${instances})`,
    deadLetter: (id: string, topic: string) => `message ${id} from ${topic} became a dead letter`,
    deadLetters: (times: string, topic: string) =>
      `${plural(times, 'new dead letter')} from ${topic} within two minutes`,
    unsettled: (times: string, topic: string) =>
      `no message from ${topic} acknowledged, and ${times} redelivered within a minute`,
    unanswered: (hasEnded: boolean) => `${hasEnded ? 'did' : 'does'} not answer`,
    leases: (hasEnded: boolean) =>
      `leases ${hasEnded ? 'expired before messages were' : 'expire before messages are'} settled`,
    poison: (ids: string, work: string, hasEnded: boolean) =>
      `message ${ids} ${hasEnded ? 'kept' : 'keeps'} failing in ${work}`,
    frequent: (step: string, hasEnded: boolean) => `${step} ${hasEnded ? 'ran' : 'runs'} more often`,
    inRequests: (now: string, before: string) => `in ${now} of sampled requests, was ${before}`,
    logs: (isError: boolean, message: string) => `new ${isError ? 'error' : 'warning'} “${message}”`,
    returned: (message: string) => `resolved exception is back: ${message}`,
    requests: 'requests',
    andMore: (names: string, more: number) => `${names} and ${more} more`,
    callsTo: (name: string) => `calls to ${name}`,
    callsFrom: (name: string) => `calls from ${name}`,
    only: (work: string, field: string, value: string) => `${work} for ${field}=${value}`,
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
    fails: (work: string, part: string) => `${work}의 ${part} 실패`,
    failsTimes: (work: string, times: string) => `${work} ${times}건 실패`,
    slow: (work: string, now: string, before: string) => `${work} 지연(${now}${before && `, 이전 ${before}`})`,
    someSlow: (work: string, bad: string, all: string, took: string) =>
      `${work} 지연(${all}건 중 ${bad}건 ${took} 이상 소요)`,
    refuses: (work: string, part: string, codes: string) => `${work}의 ${part} 거부(상태 코드 ${codes})`,
    refusesTimes: (work: string, times: string, codes: string) => `${work} ${times}건 거부(상태 코드 ${codes})`,
    waits: (queue: string) => `${queue && `${queue} `}메시지 대기 시간 증가`,
    skips: (work: string, steps: string) => `${work}에서 ${steps} 누락`,
    stoppedLogging: (work: string, line: string) => `${work}에서 “${line}” 로그 누락`,
    silent: (queue: string) => (queue ? `${queue} 메시지 처리 중단` : '요청 처리 중단'),
    sent: (what: string, times: string) => `${what}(그동안 ${times}건 전송됨)`,
    traffic: (now: string, before: string) => `트래픽 감소(분당 ${now}건, 이전 ${before}건)`,
    backlog: (times: string, queue: string) => `${queue}에 메시지 ${times}건 적체`,
    down: (targets: string) => `${targets} 스크레이프 실패`,
    cpu: (part: string, instances: string) => `${instances}의 CPU 사용량이 한도의 ${part}`,
    memory: (part: string, instances: string) => `${instances}의 메모리 사용량이 한도의 ${part}`,
    heap: (part: string, instances: string) => `${instances}의 GC 후 힙 사용량이 한도의 ${part}`,
    gc: (part: string, instances: string) => `${instances}에서 실행 시간의 ${part}를 GC에 사용`,
    workers: (part: string, instances: string) => `${instances}의 요청 스레드 사용률 ${part}`,
    pool: (waiters: string, instances: string) => `${instances}의 커넥션 풀 고갈(${waiters}건 대기)`,
    threads: (now: string, before: string, instances: string) => `${instances}의 스레드 ${now}개(이전 ${before}개)`,
    stopped: (some: string, all: string, instances: string) => `인스턴스 ${all}개 중 ${some}개 중단(${instances})`,
    deadLetter: (id: string, topic: string) => `${topic}의 메시지 ${id} 데드 레터로 이동`,
    deadLetters: (times: string, topic: string) => `${topic}에서 2분간 데드 레터 ${times}건 발생`,
    unsettled: (times: string, topic: string) => `${topic}에서 1분간 처리 완료 없이 ${times}건 재전달`,
    unanswered: () => '응답 없음',
    leases: () => '메시지 처리 완료 전에 리스 만료',
    poison: (ids: string, work: string) => `${work}에서 메시지 ${ids} 반복 실패`,
    frequent: (step: string) => `${step} 실행 빈도 증가`,
    inRequests: (now: string, before: string) => `표본 요청의 ${now}에서 실행, 이전 ${before}`,
    logs: (isError: boolean, message: string) => `새 ${isError ? '오류' : '경고'} 로그 “${message}”`,
    returned: (message: string) => `해결된 예외 재발: ${message}`,
    requests: '요청',
    andMore: (names: string, more: number) => `${names} 외 ${more}개`,
    callsTo: (name: string) => `${name} 호출`,
    callsFrom: (name: string) => `${name}에서 온 호출`,
    only: (work: string, field: string, value: string) => `${field}=${value}인 ${work}`,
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
/** A percentile that has grown by a smaller factor does not show a delay. */
const GROWTH_MIN = 1.3;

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
export function workOf({ calls, caller, detail, operations, only }: Fault, most = NAMES_MAX): string {
  const callee = calls?.name ?? (detail?.kind === 'callees' ? listed(detail.names, most) : '');
  const work = caller
    ? text().callsFrom(caller.name)
    : callee
      ? text().callsTo(callee)
      : listed(operations, most) || text().requests;
  return only ? text().only(work, only.field, only.value) : work;
}

/** Variables that belong together, such as the digit groups of an amount, are shown as one. */
export const firstLine = (message: string) =>
  plain(message)
    .split('\n')[0]
    ?.replace(/…(?:[.,:_/-]?…)+/g, '…')
    .slice(0, 140) ?? '';

export function whatOf(fault: Fault): string {
  const { during, before, detail, is_sampled_unevenly: isUneven } = fault;
  const [work, names, value] = [workOf(fault), listed(detail?.names ?? []), detail?.value ?? 0];
  const [part, times] = [share(affectedShare(during)), count(during.affected)];
  const queue = fault.calls?.name ?? '';
  const hasEnded = Boolean(fault.until);
  switch (fault.kind) {
    case 'failure':
      if (detail?.kind === 'messages') return dashed(text().poison(names, work, hasEnded), fault.error);
      return dashed(reasonOf(fault), isUneven ? text().failsTimes(work, times) : text().fails(work, part));
    case 'delay':
      return detail?.kind === 'frequent' ? `${delayOf(fault)}: ${text().frequent(names, hasEnded)}` : delayOf(fault);
    case 'refusals':
      return isUneven ? text().refusesTimes(work, times, names) : text().refuses(work, part, names);
    case 'wait':
      return text().waits(queue);
    case 'missing':
      return detail?.kind === 'missing_lines'
        ? text().stoppedLogging(work, firstLine(detail.names[0] ?? ''))
        : text().skips(work, names);
    case 'silence':
      return detail?.kind === 'sent' ? text().sent(text().silent(queue), count(value)) : text().silent(queue);
    case 'traffic':
      return text().traffic(short(perMinute(during, fault.counted)), short(perMinute(before, fault.baseline)));
    case 'backlog':
      return text().backlog(count(value), names);
    case 'down':
      return text().down(names);
    case 'cpu':
    case 'memory':
    case 'heap':
    case 'gc':
    case 'workers':
      return text()[fault.kind](share(value), names);
    case 'pool':
    case 'unsettled':
      return text()[fault.kind](count(Math.round(value)), names);
    case 'threads':
      return text().threads(count(value), count(detail?.before ?? 0), names);
    case 'instance':
      return text().stopped(count(value), count(detail?.before ?? 0), names);
    case 'dead_letters': {
      const id = fault.shared.find(({ field }) => field === 'messaging.message.id')?.value;
      return id ? dashed(text().deadLetter(id, names), fault.error) : text().deadLetters(count(value), names);
    }
    default:
      return fault.infrastructure ? problemText(fault.kind, fault.infrastructure) : (fault.title ?? '');
  }
}

const dashed = (...parts: (string | null | undefined)[]) => parts.filter(Boolean).join(' — ');

const REASON_SHOWN = 64;

/** Shortens a long error at the start of a headline, so that the share of failures after it fits on one line. */
export function briefly(headline: string): string {
  const end = headline.lastIndexOf(' — ');
  const reason = [...headline.slice(0, Math.max(0, end))];
  if (reason.length <= REASON_SHOWN) return headline;
  return `${reason.slice(0, REASON_SHOWN - 1).join('')}…${headline.slice(end)}`;
}

/** Why spans fail, which a headline leads with. An incident file has only the type of an exception. */
function reasonOf({ caller, detail, error, until }: Fault): string {
  if (detail?.kind === 'expired_leases') return text().leases(Boolean(until));
  if (caller?.unanswered) return text().unanswered(Boolean(until));
  if (error) return plain(error);
  return detail?.kind === 'exception' ? listed(detail.names) : '';
}

function delayOf(fault: Fault): string {
  const { during, before } = fault;
  const name = percentileOf(fault);
  // A new version or instance has no past.
  const [now, then] = [during[`${name}_nano`], before[`${name}_nano`]];
  if (then !== null && (now ?? 0) < then * GROWTH_MIN)
    return text().someSlow(workOf(fault), count(during.affected), count(during.spans), took(fault.slow_from_nano));
  return text().slow(workOf(fault), `${name} ${took(now)}`, then === null ? '' : took(then));
}

/** How many requests have a step that has become frequent; empty for other faults. */
export const frequencyOf = ({ detail }: Pick<Fault, 'detail'>) =>
  detail?.kind === 'frequent' ? text().inRequests(share(detail.value), share(detail.before)) : '';

/** The 95th percentile, unless it has grown little and the median more. */
function percentileOf({ during, before }: Fault): 'p50' | 'p95' {
  const growth = (key: 'p50_nano' | 'p95_nano') => (during[key] ?? 0) / Math.max(1, before[key] ?? Infinity);
  return growth('p50_nano') > growth('p95_nano') && growth('p95_nano') < 3 ? 'p50' : 'p95';
}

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
  const message = firstLine(pattern.message);
  return {
    id: pattern.id,
    href: toSearch(isInSpans ? '/traces' : '/logs', pattern.q, countedOf(pattern, within)),
    onward: isInSpans ? text().spans : text().records,
    service: pattern.service,
    environment: pattern.environment,
    what: pattern.returned_in ? text().returned(message) : text().logs(!isWarning, message),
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
