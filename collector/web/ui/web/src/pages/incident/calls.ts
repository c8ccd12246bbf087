// The API calls of the incident page. The fault is a finding; everything else is counted from its query.
import { getJson, get, post, type Schemas } from '../../api/client';
import { readJson } from '../../api/json';
import { present } from '../../frame/file';
import type { Range } from '../../frame/range';
import { countsOf, courseOf, rowsOf, within, type Series } from '../../lib/request-series';
import { affectedShare, perMinute } from '../../components/finding-text';
import { countedOf, hasBadSpans, isOutage, type Fault, type Findings, type NewPattern } from '../../lib/findings';
import { width, widthMs } from '../../lib/scale';
import { tableOfSpans, type Span } from '../../lib/spans';

const MINUTE = 60_000;
const BUCKETS = 120;
/** Services and alerts that get a line. */
export const LANES_MAX = 6;
/** Most changes that are quoted as evidence. */
const CHANGES_MAX = 3;
/** A day with fewer calls than this is too quiet to be compared, as a weekend may be. */
const COMPARED_CALLS_MIN = 100;
/** How far back an earlier occurrence is looked for. */
export const BEFORE_DAYS = 7;

/** The fault that an address names. Its start may differ a little in another range, and its id if the fault has changed. */
export function faultIn({ faults }: Findings, service: string, id: string, at: number): Fault | undefined {
  const away = ({ since, until }: Fault) =>
    Number.isNaN(at) ? Number(until !== null) : Math.max(Date.parse(since) - at, until ? at - Date.parse(until) : 0, 0);
  const near = faults
    .filter((fault) => fault.service === service && away(fault) < 10 * MINUTE)
    .sort((a, b) => away(a) - away(b));
  return near.find((fault) => fault.id === id) ?? near[0];
}

/** The time of a fault within a range. */
export const timeOf = ({ since, until }: Fault, range: Range): Range => ({
  start: Date.parse(since),
  end: until ? Date.parse(until) + 1 : range.end,
});

/** Whether the `service` of a fault is the name of a host or a volume. */
export const namesNoService = ({ service, infrastructure: facts }: Fault) =>
  service === facts?.object_name && ['Host', 'Volume'].includes(facts.object_kind);

export const servicesOf = (fault: Fault) => [
  ...new Set([
    ...(namesNoService(fault) ? [] : [fault.service]),
    ...(fault.caller ? [fault.caller.name] : []),
    ...fault.passed_on_by,
  ]),
];

/** The new messages of a fault's incident. */
export const messagesOf = ({ patterns }: Findings, fault: Fault): NewPattern[] =>
  patterns.filter(({ incident }) => incident === fault.incident);

export interface Lane {
  service: string;
  series: Pick<Series, 'all' | 'errors' | 'slow'>;
  /** The share of its requests that failed or were slow during the fault; null where that says nothing. */
  part: number | null;
}

/** Whether the services above a fault fail because of it. Otherwise they wait. */
export const spreadsErrors = (fault: Fault) => isOutage(fault) || fault.kind === 'refusals';

/** The first lane has the fault's bad spans below the line, if it has any. `drawn` is the time that the buckets cover. */
export async function lanesOf(
  fault: Fault,
  range: Range,
  signal: AbortSignal,
): Promise<{ lanes: Lane[]; drawn: Range }> {
  const [course, own] = await Promise.all([
    courseOf(range, BUCKETS, signal),
    hasBadSpans(fault) ? countsOf(fault.q, range, BUCKETS, signal) : null,
  ]);
  const { start, interval } = course;
  const none = Array.from({ length: Math.max(1, Math.ceil((range.end - start) / interval)) }, () => 0);
  const time = timeOf(fault, range);
  const sum = (of: number[]) =>
    of
      .slice(Math.max(0, Math.floor((time.start - start) / interval)), Math.ceil((time.end - start) / interval))
      .reduce((a, b) => a + b, 0);
  const lanes = servicesOf(fault)
    // A scraped job or a consumer group need not send spans.
    .filter((service) => (fault.detail?.kind !== 'metric' && !fault.infrastructure) || course.services.has(service))
    .slice(0, LANES_MAX)
    .map((service): Lane => {
      const series = course.services.get(service) ?? { all: none, errors: none, slow: none };
      if (service !== fault.service)
        return {
          service,
          series,
          part: sum(spreadsErrors(fault) ? series.errors : series.slow) / Math.max(1, sum(series.all)),
        };
      if (!own) return { service, series, part: null };
      const isFailure = fault.kind === 'failure';
      return {
        service,
        series: { all: series.all, errors: isFailure ? own : none, slow: isFailure ? none : own },
        part: fault.is_sampled_unevenly ? null : affectedShare(fault.during),
      };
    });
  return { lanes, drawn: { start, end: start + none.length * interval } };
}

/** The values of the metric that a fault is about, as pairs of milliseconds and value. `part` picks among the series of a host's disks. */
export async function readingsOf(
  query: string,
  part: string,
  range: Range,
  signal: AbortSignal,
): Promise<[number, number][]> {
  const { result } = await queryRange(query, range, signal);
  const series = result.find(({ metric }) => Object.values(metric).includes(part)) ?? result[0];
  return (series?.values ?? [])
    .map(([seconds, value]): [number, number] => [seconds * 1000, Number(value)])
    .filter(([, value]) => Number.isFinite(value));
}

/** Evaluates PromQL in about 240 steps of at least five seconds. */
export async function queryRange(query: string, range: Range, signal: AbortSignal) {
  const step = Math.max(5000, widthMs(width(range, 240)));
  const params = { query, start: Math.ceil(range.start / 1000), end: Math.ceil(range.end / 1000), step: step / 1000 };
  const { data } = (await getJson('/api/v1/query_range', params, signal)) as {
    data: { result: { metric: Record<string, string>; values: [number, string][] }[] };
  };
  return { result: data.result, step };
}

export type Change = Schemas['GateChange'];

/** The changes in calls that can explain each kind of fault. */
const EXPLAINING: Partial<Record<Fault['kind'], Change['kind'][]>> = {
  failure: ['failures', 'new_call', 'vanished_call'],
  delay: ['calls_per_request', 'duration', 'new_call'],
  missing: ['vanished_call', 'new_call'],
};

/** Summarises the last day of a time, or its last week if that day has few calls. Reading a month would add nothing. */
export async function recentSide<S extends { steps: Pick<Schemas['SideStep'], 'role' | 'all'>[] }>(
  time: Findings['range'],
  side: (time: Findings['range']) => Promise<S>,
): Promise<S> {
  const day = lastDays(time, 1);
  const summary = await side(day);
  const isEnough = summary.steps.some(({ role, all }) => role === 'call' && all[0] >= COMPARED_CALLS_MIN);
  return isEnough || day === time ? summary : side(lastDays(time, 7));
}

function lastDays(time: Findings['range'], days: number): Findings['range'] {
  const start = Date.parse(time.end) - days * 24 * 60 * MINUTE;
  return start > Date.parse(time.start) ? { ...time, start: new Date(start).toISOString() } : time;
}

/** How the calls in a fault's requests have changed since its baseline. */
export async function changesOf(fault: Fault, signal: AbortSignal): Promise<Change[]> {
  const { counted, baseline, caller, calls, only, operations } = fault;
  const kinds = EXPLAINING[fault.kind];
  if (!kinds || !counted || !baseline || fault.before.spans === 0) return [];
  const isNamed = (name: string) => operations.length === 0 || operations.includes(name);
  const callee = caller ? fault.service : calls?.name;
  // A side is a whole service, so the calls of its other work are taken out.
  const isOwn = (step: Schemas['SideStep']) =>
    step.role === 'request' ||
    (step.role === 'call' &&
      (callee ? isNamed(step.name) && (caller !== null || step.callee === callee) : isNamed(step.operation)));
  const side = async (time: Findings['range']) => {
    const params = { service: caller?.name ?? fault.service, field: only?.field, version: only?.value, ...time };
    const { figures } = await get('/api/v1/diff/side', params, signal);
    return { ...figures, steps: figures.steps.filter(isOwn) };
  };
  const sides = { new: await recentSide(counted, side), old: await recentSide(baseline, side) };
  const { changes } = (await readJson(await post('/api/v1/diff', sides, signal))) as Schemas['Diff'];
  return changes
    .filter(({ kind, effect, peer }) => peer !== null && kinds.includes(kind) && ['worse', 'neutral'].includes(effect))
    .slice(0, CHANGES_MAX);
}

/** Attributes that say for whom a request was made. */
const WHO = ['tenant.id', 'user.id', 'enduser.id', 'customer.id', 'order.id', 'session.id'];

export interface Toll {
  traces: number;
  /** Why not all spans were counted. */
  cutShort: string | null;
  /** How many values each of these attributes has. */
  who: [string, number][];
  /** What most of the failed spans say. */
  message: string;
  status: string;
}

export async function tollOf(fault: Fault, range: Range, signal: AbortSignal): Promise<Toll> {
  const table = async (pipes: string): Promise<Record<string, unknown>> => {
    const response = await tableOfSpans({ q: `${fault.q} | ${pipes}`, ...within(countedOf(fault, range)) }, signal);
    return { ...rowsOf(response)[0], cutShort: response.cut_short };
  };
  const [counted, summary] = await Promise.all([
    table(
      `stats count_distinct(trace_id) as traces, ${WHO.map((field, index) => `count_distinct(${field}) as who${index}`).join(', ')}`,
    ),
    fault.kind === 'failure'
      ? table(
          'stats count() as n by status_message as reason, error.type as type, http.response.status_code as code | sort by n desc | limit 1',
        )
      : ({} as Record<string, unknown>),
  ]);
  return {
    traces: Number(counted.traces ?? 0),
    cutShort: counted.cutShort as string | null,
    who: WHO.map((field, index): [string, number] => [field, Number(counted[`who${index}`] ?? 0)]).filter(
      ([, values]) => values > 0,
    ),
    message: String(
      summary.reason || (summary.type !== null && String(summary.type) !== String(summary.code) && summary.type) || '',
    ).slice(0, 200),
    status: String(summary.code ?? ''),
  };
}

/** The start of the last five minutes before the incident in which its query matched far more than usual; null for none, undefined if not all could be read or that time has no spans. */
export async function lastTime(fault: Fault, signal: AbortSignal): Promise<number | null | undefined> {
  const rates = ratesOf(fault);
  const least = Math.ceil(Math.max(3, (rates.perMinute * 5) / 4, rates.beforePerMinute * 5 * 4));
  const end = Date.parse(fault.since) - 5 * MINUTE;
  const peaks = `stats count() as n by 5m | where n>=${least} | sort by time desc`;
  const earlier = { start: end - BEFORE_DAYS * 1440 * MINUTE, end };
  const searched = await rangeWithPeaks(fault, peaks, earlier, signal);
  if (searched) {
    const table = await tableOfSpans({ q: `${fault.q} | ${peaks} | limit 1`, ...within(searched) }, signal);
    const [found] = rowsOf(table);
    if (found) return Date.parse(String(found.time));
    if (table.cut_short) return undefined;
  }
  const { records } = await get('/api/v1/spans/search', { ...within(earlier), limit: 1 }, signal);
  return records.length > 0 ? null : undefined;
}

/**
 * The part of a range in which a fault's query may have peaks; undefined for none.
 *
 * The store has counted the failures of each service in advance, while the fault's own query reads every row group.
 */
async function rangeWithPeaks(
  fault: Fault,
  peaks: string,
  range: Range,
  signal: AbortSignal,
): Promise<Range | undefined> {
  const service = /^service=[\w.-]+(?= )/.exec(fault.q)?.[0];
  const isOfFailures = `${fault.q} `.startsWith(`${fault.q_all} status:error `);
  if (!service || !isOfFailures) return range;
  const table = await tableOfSpans({ q: `${service} status:error | ${peaks}`, ...within(range) }, signal);
  if (table.cut_short) return range;
  const times = rowsOf(table).map(({ time }) => Date.parse(String(time)));
  if (times.length === 0) return undefined;
  return {
    start: Math.max(range.start, Math.min(...times)),
    end: Math.min(range.end, Math.max(...times) + 5 * MINUTE),
  };
}

/** Affected spans in a minute, during the fault and before it. */
export function ratesOf({ during, counted, before, baseline }: Fault): { perMinute: number; beforePerMinute: number } {
  // The store may be younger than the baseline, so the earlier share is applied to the present traffic too.
  const byShare = perMinute({ ...during, affected: affectedShare(before) * during.spans }, counted);
  return { perMinute: perMinute(during, counted), beforePerMinute: Math.max(byShare, perMinute(before, baseline)) };
}

/** Some affected spans, the newest first. The last seconds are left out, since their traces may be incomplete. */
export async function samplesOf(fault: Fault, range: Range, signal: AbortSignal): Promise<Span[]> {
  const { start, end } = countedOf(fault, range);
  const search = async (until: number) =>
    (await get('/api/v1/spans/search', { q: fault.q, ...within({ start, end: until }), limit: 20 }, signal))
      .records as unknown as Span[];
  const settled = Math.min(end, present() - 15_000);
  const found = settled > start ? await search(settled) : [];
  return (found.length > 0 ? found : await search(end)).filter((span) => span.trace_id);
}
