// The API calls of the incident page. The fault is a finding; everything else is counted from its query.
import { getJson, get } from '../../api/client';
import { present } from '../../frame/file';
import type { Range } from '../../frame/range';
import { countsOf, courseOf, rowsOf, within, type Series } from '../../components/request-series';
import type { Fault, Findings, NewPattern } from '../../components/findings';
import { width, widthMs } from '../../components/scale';
import { tableOfSpans, type Span } from '../../components/spans';

const MINUTE = 60_000;
const BUCKETS = 120;
/** Services and alerts that get a line. */
const LANES_MAX = 6;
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

export const servicesOf = (fault: Fault) => [
  ...new Set([fault.service, ...(fault.caller ? [fault.caller.name] : []), ...fault.passed_on_by]),
];

/** New messages that began with the fault, in its own service. */
export function messagesOf({ patterns }: Findings, fault: Fault): NewPattern[] {
  const isWith = ({ since }: NewPattern) => Math.abs(Date.parse(since) - Date.parse(fault.since)) < 3 * MINUTE;
  return patterns
    .filter((pattern) => pattern.service === fault.service && isWith(pattern))
    .sort((a, b) => b.records - a.records);
}

export interface Lane {
  service: string;
  series: Pick<Series, 'all' | 'errors' | 'slow'>;
  /** The share of its requests that failed or were slow during the fault. */
  part: number;
}

/** The first lane has the fault's own spans below the line. `drawn` is the time that the buckets cover. */
export async function lanesOf(
  fault: Fault,
  range: Range,
  signal: AbortSignal,
): Promise<{ lanes: Lane[]; drawn: Range }> {
  const [course, own] = await Promise.all([
    courseOf(range, BUCKETS, signal),
    countsOf(fault.q, range, BUCKETS, signal),
  ]);
  const { start, interval } = course;
  const none = own.map(() => 0);
  const time = timeOf(fault, range);
  const sum = (of: number[]) =>
    of
      .slice(Math.max(0, Math.floor((time.start - start) / interval)), Math.ceil((time.end - start) / interval))
      .reduce((a, b) => a + b, 0);
  const lanes = servicesOf(fault)
    .slice(0, LANES_MAX)
    .map((service, index): Lane => {
      const series = course.services.get(service) ?? { all: none, errors: none, slow: none };
      if (index > 0)
        return {
          service,
          series,
          part: sum(fault.kind === 'failure' ? series.errors : series.slow) / Math.max(1, sum(series.all)),
        };
      const isFailure = fault.kind === 'failure';
      return {
        service,
        series: { all: series.all, errors: isFailure ? own : none, slow: isFailure ? none : own },
        part: (isFailure ? fault.during.errors : fault.during.slow) / Math.max(1, fault.during.spans),
      };
    });
  return { lanes, drawn: { start, end: start + none.length * interval } };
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
    const response = await tableOfSpans({ q: `${fault.q} | ${pipes}`, ...within(timeOf(fault, range)) }, signal);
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

/** The start of the last five minutes before the incident in which its query matched far more than usual; null for none, undefined if not all could be read. */
export async function lastTime(
  fault: Fault,
  { perMinute, beforePerMinute }: ReturnType<typeof ratesOf>,
  signal: AbortSignal,
): Promise<number | null | undefined> {
  const least = Math.ceil(Math.max(3, (perMinute * 5) / 4, beforePerMinute * 5 * 4));
  const end = Date.parse(fault.since) - 5 * MINUTE;
  const q = `${fault.q} | stats count() as n by 5m | where n>=${least} | sort by time desc | limit 1`;
  const table = await tableOfSpans({ q, ...within({ start: end - BEFORE_DAYS * 1440 * MINUTE, end }) }, signal);
  const [found] = rowsOf(table);
  return found ? Date.parse(String(found.time)) : table.cut_short ? undefined : null;
}

/** Affected spans in a minute, during the fault and before it. */
export function ratesOf(fault: Fault, found: Findings, range: Range): { perMinute: number; beforePerMinute: number } {
  const bad = ({ errors, slow }: Fault['during']) => (fault.kind === 'failure' ? errors : slow);
  const { start, end } = timeOf(fault, range);
  const perMinute = bad(fault.during) / Math.max(1, (end - start) / MINUTE);
  // The store may be younger than the time that was compared, so the earlier share is applied to the present traffic.
  const byShare =
    (bad(fault.before) / Math.max(1, fault.before.spans)) * (fault.during.spans / Math.max(1, (end - start) / MINUTE));
  return {
    perMinute,
    beforePerMinute: Math.max(
      byShare,
      bad(fault.before) / Math.max(1, (start - Date.parse(found.compared_with.start)) / MINUTE),
    ),
  };
}

export interface Rung {
  name: string;
  /** When it was pending and when it fired. */
  pending: Range[];
  firing: Range[];
}

/** The alerts that name one of the services, or that began after the fault did. */
export async function alertsOf(fault: Fault, range: Range, signal: AbortSignal): Promise<Rung[]> {
  const step = Math.max(5000, widthMs(width(range, 240)));
  const params = {
    query: 'max by (alertname, alertstate, service, service_name, job) (ALERTS)',
    start: Math.ceil(range.start / 1000),
    end: Math.ceil(range.end / 1000),
    step: step / 1000,
  };
  const { data } = (await getJson('/api/v1/query_range', params, signal)) as {
    data: { result: { metric: Record<string, string>; values: [number, string][] }[] };
  };
  const [services, time] = [servicesOf(fault), timeOf(fault, range)];
  const rungs = new Map<string, Rung>();
  for (const { metric, values } of data.result) {
    const times = values.map(([seconds]) => seconds * 1000);
    const about = metric.service ?? metric.service_name ?? metric.job?.split('/').at(-1);
    const isAfter =
      (times[0] ?? 0) > Math.max(range.start + step, time.start - MINUTE) && (times[0] ?? 0) < time.end + 5 * MINUTE;
    if (about ? !services.includes(about) : !isAfter) continue;
    const rung = rungs.get(metric.alertname ?? '') ?? { name: metric.alertname ?? '', pending: [], firing: [] };
    rungs.set(rung.name, rung);
    rung[metric.alertstate === 'firing' ? 'firing' : 'pending'].push(...runsOf(times, step));
  }
  return [...rungs.values()].sort((a, b) => firedAt(a) - firedAt(b)).slice(0, LANES_MAX);
}

/** When an alert first fired; far in the future if it did not. */
export const firedAt = ({ firing }: Rung) => Math.min(Number.MAX_SAFE_INTEGER, ...firing.map(({ start }) => start));

/** Joins times that are a step apart. */
export function runsOf(times: number[], step: number): Range[] {
  const runs: Range[] = [];
  for (const time of times) {
    const last = runs.at(-1);
    if (last && time <= last.end + 1) last.end = time + step;
    else runs.push({ start: time, end: time + step });
  }
  return runs;
}

/** Some affected spans, the newest first. The last seconds are left out, since their traces may be incomplete. */
export async function samplesOf(fault: Fault, range: Range, signal: AbortSignal): Promise<Span[]> {
  const { start, end } = timeOf(fault, range);
  const search = async (until: number) =>
    (await get('/api/v1/spans/search', { q: fault.q, ...within({ start, end: until }), limit: 20 }, signal))
      .records as unknown as Span[];
  const settled = Math.min(end, present() - 15_000);
  const found = settled > start ? await search(settled) : [];
  return (found.length > 0 ? found : await search(end)).filter((span) => span.trace_id);
}
