// The API calls of the Alerts page. Rules are evaluated over all environments, so their charts are too.
import { getJson, get, post, UNLIMITED, type Schemas } from '../../api/client';
import { rangeParams, type Range } from '../../frame/range';
import { alertChanges } from '../../components/alerts';
import type { Labels, Line } from '../../lib/lines';
import { width, widthMs } from '../../lib/scale';
import { isOf, narrowed, ownLabels } from '../../lib/backtest';
import { limitOf } from '../../lib/limit';

export type Alerting = Schemas['Alerting'];
export type Alert = Alerting['alerts'][number];
export type Rule = Alerting['rules'][number];
export type Silence = Alerting['silences'][number];

const POINTS = 240;
/** Curves of a rule that is opened without an alert. */
const DRAWN = 20;

/** Adds or ends a silence, or removes a saved rule; all views of alerts then load again. */
export async function alter(path: 'silences/add' | 'silences/end' | 'rules/saved/remove', body: object): Promise<void> {
  await post(`/api/v1/${path}`, body);
  alertChanges.value += 1;
}

export interface Curves {
  /** Seconds since 1970. */
  times: number[];
  lines: Line[];
}

/** What a rule measures, on both sides of its limit: for one alert, or for all of its series. */
export async function curves(rule: Rule, alert: Alert | undefined, range: Range, signal: AbortSignal): Promise<Curves> {
  const [query, own] = [limitOf(rule)?.measured ?? rule.query, ownLabels(rule, alert)];
  if (rule.signal === 'logs' || rule.signal === 'spans') {
    const labels = alert && JSON.stringify(Object.fromEntries(own));
    return get(
      '/api/v1/alerting/curves',
      {
        q: query,
        signal: rule.signal,
        window_seconds: Math.ceil(rule.window_seconds ?? 300),
        labels,
        ...rangeParams(range),
      },
      signal,
      UNLIMITED,
    );
  }
  const step = widthMs(width(range, POINTS)) / 1000;
  // The last point is the end of the range, so that an alert that has just begun is in the chart.
  const [end, steps] = [Math.ceil(range.end / 1000), Math.floor((range.end - range.start) / 1000 / step)];
  const times = Array.from({ length: steps + 1 }, (_, index) => end - (steps - index) * step);
  const { data } = (await getJson(
    rule.signal === 'logql' ? '/loki/api/v1/query_range' : '/api/v1/query_range',
    { query: narrowed(query, own), start: times[0], end, step, limit: DRAWN },
    signal,
    UNLIMITED,
  )) as { data: { result: { metric: Labels; values?: [number, string][] }[] } };
  const lines = data.result
    .filter(({ metric }) => isOf(own, metric))
    .slice(0, DRAWN)
    .map(({ metric, values }) => {
      const byTime = new Map(values);
      return {
        labels: metric,
        values: times.map((time) => Number(byTime.get(time))).map((value) => (Number.isFinite(value) ? value : null)),
      };
    });
  return { times, lines };
}

/** The runbook's address, if a click on it can only open a web page. */
export function runbookOf({ runbook_url: address }: Labels): string | null {
  return address && /^https?:\/\/[^\s{}]+$/i.test(address) && URL.canParse(address) ? address : null;
}
