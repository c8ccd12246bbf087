// The alerts around a fault: when each was pending, and when it fired. They are read from the series that rules write.
import { getJson } from '../../api/client';
import type { Range } from '../../frame/range';
import type { Fault } from '../../lib/findings';
import type { Labels } from '../../lib/lines';
import { LANES_MAX, queryRange, servicesOf, timeOf } from './calls';

const MINUTE = 60_000;
/** Each round narrows the time about 240-fold, so three find the second within a year. */
const NARROWINGS_MAX = 3;
/** The shortest step of `queryRange`. */
const FINEST_STEP_MS = 5000;

export interface Rung {
  name: string;
  /** When it was pending and when it fired, within the range. */
  pending: Range[];
  firing: Range[];
  /** When it first fired, which may be before the range; undefined if it did not. */
  fired?: number;
}

/** The alerts that name one of the services, or that began after the fault did. */
export async function alertsOf(fault: Fault, range: Range, signal: AbortSignal): Promise<Rung[]> {
  const query = 'max by (alertname, alertstate, service, service_name, job) (ALERTS)';
  const { result, step } = await queryRange(query, range, signal);
  const services = servicesOf(fault);
  const time = timeOf(fault, range);
  const rungs = new Map<string, Rung>();
  // The series of each alert that fires first.
  const earliest = new Map<Rung, Labels>();
  for (const { metric, values } of result) {
    const times = values.map(([seconds]) => seconds * 1000);
    const first = times[0] ?? 0;
    const about = metric.service ?? metric.service_name ?? metric.job?.split('/').at(-1);
    const isAfter = first > Math.max(range.start + step, time.start - MINUTE) && first < time.end + 5 * MINUTE;
    if (about ? !services.includes(about) : !isAfter) continue;
    const rung = rungs.get(metric.alertname ?? '') ?? { name: metric.alertname ?? '', pending: [], firing: [] };
    rungs.set(rung.name, rung);
    rung[metric.alertstate === 'firing' ? 'firing' : 'pending'].push(...runsOf(times, step));
    if (metric.alertstate === 'firing' && first < (rung.fired ?? Infinity)) {
      rung.fired = first;
      earliest.set(rung, metric);
    }
  }
  const shown = [...rungs.values()].sort(byFiring).slice(0, LANES_MAX);
  const dated = shown.map(async (rung): Promise<Rung> => {
    const labels = earliest.get(rung);
    return labels && rung.fired ? { ...rung, fired: await firedAt(labels, rung.fired, signal) } : rung;
  });
  return (await Promise.all(dated)).sort(byFiring);
}

const byFiring = (left: Rung, right: Rung) =>
  (left.fired ?? Number.MAX_SAFE_INTEGER) - (right.fired ?? Number.MAX_SAFE_INTEGER);

/** When an alert began to fire that was firing at the time `seen`. That lies between the start of its pending period and then. */
async function firedAt(labels: Labels, seen: number, signal: AbortSignal): Promise<number> {
  const matchers = Object.entries(labels).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  const firing = `ALERTS{${matchers.join(',')}}`;
  const name = JSON.stringify(labels.alertname ?? '');
  const query = `min(ALERTS_FOR_STATE{alertname=${name}} and ignoring (alertstate) ${firing})`;
  const { data } = (await getJson('/api/v1/query', { query, time: seen / 1000 }, signal)) as {
    data: { result: { value: [number, string] }[] };
  };
  let start = Number(data.result[0]?.value[1]) * 1000;
  let end = seen;
  for (let round = 0; round < NARROWINGS_MAX && start < end; round += 1) {
    const { result, step } = await queryRange(`min(timestamp(${firing}))`, { start, end }, signal);
    const [first] = result[0]?.values ?? [];
    if (first) end = Number(first[1]) * 1000;
    if (step <= FINEST_STEP_MS) break;
    start = Math.max(start, end - step);
  }
  return end;
}

/** Joins times that are a step apart. */
function runsOf(times: number[], step: number): Range[] {
  const runs: Range[] = [];
  for (const time of times) {
    const last = runs.at(-1);
    if (last && time <= last.end + 1) last.end = time + step;
    else runs.push({ start: time, end: time + step });
  }
  return runs;
}
