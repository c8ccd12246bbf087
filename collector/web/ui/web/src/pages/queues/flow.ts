// Rates and history of subscriptions, from the metrics that a queue-bridge stores in the tenant, and the verdict that they support.
// A queue belongs to no environment, so the selected one does not apply.
import { getJson, UNLIMITED } from '../../api/client';
import type { Range } from '../../frame/range';
import type { Labels } from '../../lib/lines';
import { width, widthMs } from '../../lib/scale';
import type { Place, Subscription } from './calls';

const PUBLISHED = 'outrigger_queue_published_messages_total';
const ACKNOWLEDGED = 'outrigger_queue_done_messages_total';
/** A message that is older than this has waited too long. */
const OLD_MS = 60_000;
/** The two rates are sampled, so they differ a little even when consumers keep up. */
const TOLERANCE = 0.9;
const POINTS = 120;

/** Messages per second; absent until they are known. */
export interface Rates {
  published: number | undefined;
  acknowledged: number | undefined;
}

export type Verdict = 'stuck' | 'behind' | 'keeping-up';

/** Undefined where age and rates support no verdict. */
export function verdictOf(
  { depth, oldest_age_ms }: Subscription,
  { published, acknowledged }: Rates,
): Verdict | undefined {
  const age = depth === 0 ? 0 : oldest_age_ms;
  if (age === undefined || acknowledged === undefined) return undefined;
  if (acknowledged === 0) return age > OLD_MS ? 'stuck' : undefined;
  if (published === undefined) return undefined;
  const isSlower = acknowledged < published * TOLERANCE;
  if (age > OLD_MS) return isSlower ? 'behind' : undefined;
  // A subscription with a filter acknowledges less than its topic receives.
  return depth === 0 || !isSlower ? 'keeping-up' : undefined;
}

/**
 * The rate of a counter, only where it has data for the whole window. A remote bridge reports once a minute, so it needs the
 * longer window.
 */
function rateOf(selector: string, seconds = 60): string {
  const over = (window: number) => `(rate(${selector}[${window}s]) and ${selector} offset ${window}s)`;
  return `${over(seconds)} or ${over(seconds * 3)}`;
}

/** Loads the current rates of all subscriptions, and returns a lookup. */
export async function currentRates(signal: AbortSignal): Promise<(topic: string, subscription: string) => Rates> {
  const load = async (counter: string) => {
    const query = `sum by (topic, subscription) (${rateOf(counter)})`;
    const { data } = (await getJson('/api/v1/query', { query }, signal, UNLIMITED)) as {
      data: { result: { metric: Labels; value: [number, string] }[] };
    };
    return new Map(
      data.result.map(({ metric, value }) => [`${metric.topic} ${metric.subscription ?? ''}`, Number(value[1])]),
    );
  };
  const [published, acknowledged] = await Promise.all([load(PUBLISHED), load(ACKNOWLEDGED)]);
  return (topic, subscription) => ({
    published: published.get(`${topic} `),
    acknowledged: acknowledged.get(`${topic} ${subscription}`),
  });
}

type Values = (number | null)[];

export interface History {
  /** Seconds since 1970. */
  times: number[];
  depth: Values;
  /** In seconds. */
  age: Values;
  published: Values;
  acknowledged: Values;
  /** The PromQL of each, for a panel or an alert. It does not depend on the range. */
  queries: Record<'depth' | 'age' | 'published' | 'acknowledged', string>;
}

export async function history({ topic, subscription }: Place, range: Range, signal: AbortSignal): Promise<History> {
  const step = widthMs(width(range, POINTS)) / 1000;
  // The steps end with the range, so that the newest sample is shown.
  const end = Math.ceil(range.end / 1000);
  const steps = Math.floor((end - range.start / 1000) / step);
  const times = Array.from({ length: steps + 1 }, (_, index) => end - (steps - index) * step);
  const load = async (query: string) => {
    const { data } = (await getJson(
      '/api/v1/query_range',
      { query, start: times[0], end, step },
      signal,
      UNLIMITED,
    )) as {
      data: { result: { values: [number, string][] }[] };
    };
    const byTime = new Map(data.result[0]?.values.map(([time, value]) => [time, Number(value)]));
    return times.map((time) => byTime.get(time) ?? null);
  };
  const ofTopic = `topic=${JSON.stringify(topic)}`;
  const own = `{${ofTopic}, subscription=${JSON.stringify(subscription)}}`;
  const queriesFor = (window: number) => ({
    depth: `max(outrigger_queue_depth_messages${own})`,
    age: `max(outrigger_queue_oldest_age_seconds${own})`,
    published: `sum(${rateOf(`${PUBLISHED}{${ofTopic}}`, window)})`,
    acknowledged: `sum(${rateOf(ACKNOWLEDGED + own, window)})`,
  });
  const queries = queriesFor(Math.max(60, step));
  const [depth, age, published, acknowledged] = await Promise.all([
    load(queries.depth),
    load(queries.age),
    load(queries.published),
    load(queries.acknowledged),
  ]);
  return { times, depth, age, published, acknowledged, queries: queriesFor(60) };
}
