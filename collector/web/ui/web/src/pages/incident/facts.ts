// The facts of an incident, always in the same order: symptom, start, impact, evidence and last occurrence.
// Each is counted; what is not known is left out. The page and the text for a chat say the same.
import { present } from '../../frame/file';
import { bytes, count, duration, share } from '../../frame/figures';
import { carried, toMoments, type Range } from '../../frame/range';
import { hrefOf, hrefWith } from '../../frame/router';
import { clock, day, dateTime, zone, zoneName } from '../../frame/time';
import { toFaultComparison } from '../../components/compare-link';
import { sharedByAll, type Fault, type NewPattern } from '../../components/findings';
import { fullest, reasonText, type Instance } from '../../components/instances';
import {
  afterRelease,
  messageOf,
  othersOf,
  refusedOf,
  toService,
  took,
  whatOf,
  workOf,
} from '../../components/finding-text';
import { BEFORE_DAYS, timeOf, type Lane, type Toll } from './calls';
import { text } from './texts';

const MINUTE = 60_000;

/** What has been loaded so far. */
export interface Known {
  fault: Fault;
  range: Range;
  messages: NewPattern[];
  lanes?: Lane[] | undefined;
  toll?: Toll | undefined;
  /** Those of the fault's service that restarted during it. */
  restarted?: Instance[] | undefined;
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
  return [what(known), since(known), who(known), why(known), before(known)].filter(
    ({ summary, links }) => summary || links.length > 0,
  );
}

function what({ fault, toll }: Known): Fact {
  const { during, before: earlier } = fault;
  const isFailure = fault.kind === 'failure';
  const now = isFailure
    ? text().failed(workOf(fault), count(during.errors), count(during.spans)) +
      (toll?.status ? text().withStatus(toll.status) : '')
    : text().slow(workOf(fault), count(during.slow), count(during.spans), took(fault.slow_from_nano));
  const then =
    earlier.spans > 0 && text().earlier(count(isFailure ? earlier.errors : earlier.slow), count(earlier.spans));
  return { name: text().what, summary: joined([now, then], ', '), links: [] };
}

function since({ fault, range }: Known): Fact {
  const { start, end } = timeOf(fault, range);
  const state = fault.until
    ? text().ended(clock(end), duration(Math.max(1, Math.round((end - start) / 1000)) * 1e9))
    : text().goesOn(dateTime(Math.min(range.end, present())));
  const isBehind = !fault.until && present() - range.end > MINUTE;
  return {
    name: text().since,
    summary: joined([
      joined([dateTime(start), afterRelease(fault), fault.episodes > 1 && text().bursts(fault.episodes)], ', '),
      state,
    ]),
    // A range of many days would make its cells too wide to find a short fault.
    links: isBehind
      ? [
          {
            href: hrefWith(
              toMoments(
                range.start,
                Math.min(present(), range.end + Math.max(360 * MINUTE, 3 * (range.end - range.start))),
              ),
            ),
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
    .slice(1)
    .filter(({ part }) => part > 0)
    .map(({ service, part }) => (fault.kind === 'failure' ? text().failsFor : text().waitsFor)(service, share(part)));
  return {
    name: text().who,
    summary: joined([joined(affected, ', '), othersOf(fault), joined(passed, ', ')]),
    links: [],
  };
}

function why(known: Known): Fact {
  const { fault, toll, messages, restarted = [] } = known;
  const restarts = restarted.flatMap((one) => one.restarts);
  const reasons = [...new Set(restarts.map(({ reason }) => reasonText(reason)))];
  const full = restarted.toSorted((a, b) => fullest(b) - fullest(a)).find((one) => fullest(one) >= 0.8);
  const shared = sharedByAll(fault.shared)
    .filter(({ field }) => field !== fault.only?.field)
    .slice(0, 3);
  const summary = joined([
    restarts.length > 0 && joined([text().restarted(restarted.length, restarts.length), joined(reasons, ', ')], ': '),
    full?.limit ? text().reached(share(fullest(full)), bytes(full.limit)) : '',
    refusedOf(fault),
    toll?.message,
    joined(
      shared.map(({ field, value }) => text().all(field, value)),
      ', ',
    ),
    messages[0] && text().logged(messageOf(messages[0])),
  ]);
  return {
    name: text().why,
    summary,
    links: [
      restarts.length > 0
        ? { href: toService(fault.service), text: text().itsInstances }
        : { href: toCommon(known), text: text().common },
    ],
  };
}

function before({ fault, lastTime }: Known): Fact {
  if (lastTime == null)
    return { name: text().before, summary: lastTime === null ? text().never(BEFORE_DAYS) : '', links: [] };
  const then = hrefOf('/incident', fault.service, {
    id: fault.id,
    at: new Date(lastTime).toISOString(),
    ...carried(),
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
  const head = `${fault.service}: ${text().headline(whatOf(fault), clock(start))} (${day(start)}, ${zoneName(zone())})${fault.until ? '' : `, ${text().going}`}`;
  // What senders wrote must not add lines of its own.
  return [
    head,
    ...factsOf(known)
      .filter(({ summary }) => summary)
      .map(({ name, summary }) => `${name}: ${summary}`),
    address,
  ].map((line) => line.replace(/\s+/g, ' '));
}
