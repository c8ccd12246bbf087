// The facts of an incident, always in the same order: symptom, location, start, impact, evidence and last occurrence.
// Each is counted; what is not known is left out. The page and the text for a chat say the same.
import { present } from '../../frame/file';
import { bytes, count, duration, share, short } from '../../frame/figures';
import { toMoments, type Range } from '../../frame/range';
import { href, hrefOf, hrefWith } from '../../frame/router';
import { clock, dateTime, day, zone, zoneName } from '../../frame/time';
import { toFaultComparison } from '../../lib/compare-link';
import { countedOf, hasBadSpans, rangeOf, sharedByAll, type Fault, type NewPattern } from '../../lib/findings';
import { objectLink, objectText, reasonText, toHost, toPod, type ProblemFacts } from '../../lib/infrastructure';
import { fullest, type Instance } from '../../lib/instances';
import {
  afterRelease,
  firstLine,
  frequencyOf,
  listed,
  perMinute,
  toSearch,
  othersOf,
  refusedOf,
  toService,
  took,
  whatOf,
  workOf,
} from '../../components/finding-text';
import { BEFORE_DAYS, spreadsErrors, timeOf, type Change, type Lane, type Toll } from './calls';
import { text } from './texts';

const MINUTE = 60_000;
/** Pods, and nodes, that get a link. */
const LINKS_MAX = 3;

/** What has been loaded so far. */
export interface Known {
  fault: Fault;
  range: Range;
  messages: NewPattern[];
  /** The host or workload of the fault, or else of another finding of its incident. */
  located?: ProblemFacts | undefined;
  lanes?: Lane[] | undefined;
  toll?: Toll | undefined;
  changes?: Change[] | undefined;
  /** Those of the fault's service that restarted during it. */
  restarted?: Instance[] | undefined;
  /** The fault of its incident that counts restarts, if there is one. */
  crashes?: ProblemFacts | undefined;
  lastTime?: number | null | undefined;
}

export interface Fact {
  name: string;
  summary: string;
  links: { href: string; text: string }[];
}

type Maybe = string | false | null | undefined;
const joined = (parts: Maybe[], by = '; ') => parts.filter(Boolean).join(by);

/** The instances that restarted during a fault, with only those restarts. */
export function restartedIn(instances: Instance[], fault: Fault, range: Range): Instance[] {
  const { start, end } = timeOf(fault, range);
  const during = instances.map((one) => ({
    ...one,
    restarts: one.restarts.filter(({ time }) => time > start - 2 * MINUTE && time < end + 2 * MINUTE),
  }));
  return during.filter(({ restarts }) => restarts.length > 0);
}

export const toCommon = ({ fault, range }: Pick<Known, 'fault' | 'range'>) => toFaultComparison(fault, range);

export function factsOf(known: Known): Fact[] {
  return [what(known), where(known), since(known), who(known), why(known), before(known)].filter(
    ({ summary, links }) => summary || links.length > 0,
  );
}

function what(known: Known): Fact {
  return { name: text().what, summary: symptom(known), links: searchesOf(known) };
}

function symptom({ fault, toll }: Known): string {
  const { during, before: earlier, detail, operations } = fault;
  const isCall = fault.calls || fault.caller || detail?.kind === 'callees';
  const work = workOf(fault) + (isCall && operations.length > 0 ? ` (${operations.join(', ')})` : '');
  const [bad, all, names] = [count(during.affected), count(during.spans), detail?.names.join(', ') ?? ''];
  const [value, usual] = [detail?.value ?? 0, detail?.before ?? 0];
  const compared = (now: string) =>
    joined([now, earlier.spans > 0 && text().earlier(count(earlier.affected), count(earlier.spans))], ', ');
  switch (fault.kind) {
    case 'failure':
      return compared(text().failed(work, bad, all) + (toll?.status ? text().withStatus(toll.status) : ''));
    case 'delay':
      return compared(text().slow(work, bad, all, took(fault.slow_from_nano)));
    case 'refusals':
      return compared(text().refused(work, bad, all) + text().withStatus(names));
    case 'wait':
      return text().waited(listed(operations, Infinity) || work, took(value), took(usual));
    case 'missing':
      return text().lacking(work, firstLine(detail?.names[0] ?? ''), share(value), share(usual));
    case 'silence':
    case 'traffic':
    case 'instance':
      return text().handled(all, short(perMinute(during, fault.counted)), short(perMinute(earlier, fault.baseline)));
    case 'backlog':
      return text().waiting(names, count(value), count(usual));
    case 'down':
      return text().unreachable(names);
    case 'cpu':
    case 'memory':
    case 'heap':
      return text().used(names, share(value), share(usual));
    default:
      return whatOf(fault);
  }
}

/** The searches and the metric behind the figures of a symptom. */
function searchesOf({ fault, range }: Known): Fact['links'] {
  const { detail, baseline } = fault;
  const spans = (label: string, q: string, time = countedOf(fault, range)) => ({
    href: toSearch('/traces', q, time),
    text: label,
  });
  if (detail?.kind === 'metric') return [{ href: href('/metrics', { q: detail.q }), text: text().viewMetric }];
  if (fault.infrastructure) return [];
  if (hasBadSpans(fault)) return [spans(text().affectedSpans, fault.q), spans(text().allSpans, fault.q_all || fault.q)];
  return [
    ...(fault.kind === 'silence' ? [] : [spans(text().spansSince, fault.q_all)]),
    ...(baseline ? [spans(text().spansBefore, fault.q_all, rangeOf(baseline))] : []),
    ...(detail?.kind === 'sent' ? [spans(text().sentSpans, detail.q)] : []),
  ];
}

function where({ located }: Known): Fact {
  if (!located) return { name: text().where, summary: '', links: [] };
  const { namespace, cluster, pods, nodes } = located;
  const own = objectLink(located);
  // The pods of a host are in several namespaces, and its own page lists them.
  const isHost = located.object_kind === 'Host';
  const parts = [
    ...pods.slice(0, LINKS_MAX).map((name) => ({ href: toPod({ name, namespace, cluster }), text: name })),
    ...nodes.slice(0, LINKS_MAX).map((name) => ({ href: toHost({ name, cluster }), text: name })),
  ];
  return {
    name: text().where,
    summary: joined([objectText(located), cluster && text().cluster(cluster)], ', '),
    links: [...(own ? [own] : []), ...(isHost ? [] : parts)],
  };
}

function since({ fault, range }: Known): Fact {
  const { start, end } = timeOf(fault, range);
  const state = fault.until
    ? text().ended(dateTime(end), duration(Math.max(1, Math.round((end - start) / 1000)) * 1e9))
    : text().goesOn(dateTime(Math.min(range.end, present())));
  const isBehind = !fault.until && present() - range.end > MINUTE;
  // A range of many days would make its cells too wide to find a short fault.
  const later = range.end + Math.max(360 * MINUTE, 3 * (range.end - range.start));
  return {
    name: text().since,
    summary: joined([
      joined([dateTime(start), afterRelease(fault), fault.episodes > 1 && text().bursts(fault.episodes)], ', '),
      state,
      fault.isClosed && text().closedByHand,
    ]),
    links: isBehind
      ? [
          {
            href: hrefWith(later < present() ? toMoments(range.start, later) : { end: null }),
            text: text().untilNow,
          },
        ]
      : [],
  };
}

function who({ fault, toll, lanes = [] }: Known): Fact {
  const affected = [
    fault.only && text().only(fault.only.field, fault.only.value),
    toll && text().traces(count(toll.traces)),
    ...(toll?.who ?? [])
      .filter(([, values]) => values > 1)
      .map(([field, values]) => text().values(count(values), field)),
  ];
  const passed = lanes
    .filter(({ service, part }) => service !== fault.service && part)
    .map(({ service, part }) => (spreadsErrors(fault) ? text().failsFor : text().waitsFor)(service, share(part ?? 0)));
  return {
    name: text().who,
    summary: joined([
      joined(affected, ', '),
      othersOf(fault),
      fault.infrastructure && fault.passed_on_by.length > 0 && text().affects(listed(fault.passed_on_by, 10)),
      joined(passed, ', '),
    ]),
    links: [],
  };
}

/** What a fault's detail adds to its symptom. */
function detailText({ fault: { detail }, changes = [] }: Known): Maybe {
  if (!detail) return null;
  const names = detail.names.map(firstLine).join(', ');
  switch (detail.kind) {
    case 'exception':
      return text().exception(names);
    case 'span':
      return text().spentIn(names);
    case 'callees':
      return text().callees(names);
    case 'repeats':
      // The comparison has counted all requests, and the detail only a sample.
      return (
        !changes.some(({ kind }) => kind === 'calls_per_request') &&
        text().repeats(names, count(detail.value), count(detail.before))
      );
    case 'missing_spans':
      return !changes.some(({ kind }) => kind === 'vanished_call') && text().missingSpans(names);
    case 'missing_lines':
      return text().missingLines(names);
    case 'sent':
      return text().sent(names, count(detail.value));
    case 'frequent':
      return `${names}: ${frequencyOf({ detail })}`;
    case 'instances':
    case 'expired_leases':
    case 'messages':
    case 'status':
    case 'wait':
    case 'metric':
      return null;
  }
}

/** A change in the user's language. Only its English sentence has the name of the call and the percentile. */
export function changeText({ kind, text: sentence, new: now, old }: Change): string {
  const split = sentence.lastIndexOf(': ');
  const [call, percentile] = [sentence.slice(0, split), /\bp\d+/.exec(sentence.slice(split))?.[0] ?? ''];
  const words: Partial<Record<Change['kind'], string>> = {
    failures: text().callFails(share(now), share(old)),
    duration: text().callTakes(percentile, took(now), took(old)),
    calls_per_request: text().callRepeats(percentile, count(now), count(old)),
    new_call: text().callIsNew(count(now)),
    vanished_call: text().callIsGone,
  };
  return words[kind] ? `${call}: ${words[kind]}` : sentence;
}

function why(known: Known): Fact {
  const { fault, range, toll, messages, changes = [], restarted = [], crashes } = known;
  const [message] = messages;
  const restarts = restarted.flatMap((one) => one.restarts);
  const reasons = [...new Set(restarts.map(({ reason }) => reasonText(reason)))];
  const full = restarted.toSorted((a, b) => fullest(b) - fullest(a)).find((one) => fullest(one) >= 0.8);
  const shared = sharedByAll(fault.shared)
    .filter(({ field }) => field !== fault.only?.field)
    .slice(0, 3);
  // The instances have only the restarts of the page's range, and the incident has all.
  const times = crashes?.value ?? restarts.length;
  const instances = Math.max(restarted.length, crashes?.pods.length ?? 0);
  const summary = joined([
    times > 0 && joined([text().restarted(instances, times), joined(reasons, ', ')], ': '),
    full?.limit ? text().reached(share(fullest(full)), bytes(full.limit)) : '',
    refusedOf(fault),
    detailText(known),
    !fault.detail?.names.includes(toll?.message ?? '') && toll?.message,
    ...changes.map(changeText),
    joined(
      shared.map(({ field, value }) => text().all(field, value)),
      ', ',
    ),
    message && text().logged(firstLine(message.message)),
  ]);
  return {
    name: text().why,
    summary,
    links: [
      ...(message ? [{ href: toSearch('/logs', message.q, countedOf(message, range)), text: text().viewLogs }] : []),
      // The workload of a fault may have no service.
      ...((restarts.length > 0 && !fault.infrastructure) ||
      ['cpu', 'memory', 'heap', 'gc', 'instance'].includes(fault.kind)
        ? [{ href: toService(fault.service), text: text().itsInstances }]
        : hasBadSpans(fault)
          ? [{ href: toCommon(known), text: text().common }]
          : []),
    ],
  };
}

function before({ fault, lastTime }: Known): Fact {
  if (lastTime == null)
    return { name: text().before, summary: lastTime === null ? text().never(BEFORE_DAYS) : '', links: [] };
  const then = hrefOf('/incident', fault.service, {
    id: fault.id,
    at: new Date(lastTime).toISOString(),
    ...toMoments(lastTime - 45 * MINUTE, lastTime + 10 * MINUTE),
  });
  return {
    name: text().before,
    summary: text().last(`${day(lastTime)} ${clock(lastTime).slice(0, 5)}`),
    links: [{ href: then, text: text().open }],
  };
}

/** The incident as plain lines, ending with its address. */
export function chatText(known: Known, address: string): string[] {
  const { fault } = known;
  const start = Date.parse(fault.since);
  const headline = fault.until
    ? text().between(whatOf(fault), dateTime(start), dateTime(Date.parse(fault.until)))
    : text().headline(whatOf(fault), dateTime(start));
  const head = `${fault.service}: ${headline} (${day(start)}, ${zoneName(zone())})${fault.until ? '' : `, ${text().going}`}`;
  // What senders wrote must not add lines of its own.
  return [
    head,
    ...factsOf(known)
      .filter(({ summary }) => summary)
      .map(({ name, summary }) => `${name}: ${summary}`),
    address,
  ].map((line) => line.replace(/\s+/g, ' '));
}
