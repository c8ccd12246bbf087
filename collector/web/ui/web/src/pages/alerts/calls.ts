// The API calls of the Alerts page. Rules are evaluated over all environments, so their charts are too.
import { getJson, get, post, UNLIMITED, type Schemas } from '../../api/client';
import { rangeParams, type Range } from '../../frame/range';
import { alertChanges } from '../../components/alerts';
import type { Labels, Line } from '../../lib/lines';
import { width, widthMs } from '../../lib/scale';
import { isExpression, limitOf } from './limit';

export type Alerting = Schemas['Alerting'];
export type Alert = Alerting['alerts'][number];
export type Rule = Alerting['rules'][number];
export type Silence = Alerting['silences'][number];

const POINTS = 240;
/** Curves of a rule that is opened without an alert. */
const DRAWN = 20;
export const PAST_DAYS = 30;

/** Adds or ends a silence, or removes a saved rule; all views of alerts then load again. */
export async function alter(path: 'silences/add' | 'silences/end' | 'rules/saved/remove', body: object): Promise<void> {
  await post(`/api/v1/${path}`, body);
  alertChanges.value += 1;
}

/** The labels that an alert has from its series, as far as they can be told from those of its rule. */
function ownLabels(rule: Rule, alert: Alert | undefined): [string, string][] {
  return Object.entries(alert?.labels ?? {}).filter(
    ([name]) => name !== 'alertname' && !name.endsWith('outrigger_tenant') && !Object.hasOwn(rule.labels, name),
  );
}

/** Whether a series or a past alert is that of this alert. External labels are in neither. */
function isOf(own: [string, string][], labels: Labels): boolean {
  return own.every(([name, value]) => !Object.hasOwn(labels, name) || labels[name] === value);
}

/** A PromQL query for only those series of another whose labels are these, or missing. A rule may have thousands. */
export function narrowed(query: string, own: [string, string][]): string {
  const tests = own
    .filter(([name]) => /^[a-z_]\w*$/i.test(name))
    .slice(0, 8)
    .map(([name, value]) => {
      const labelled = `label_replace(vector(1), "${name}", ${JSON.stringify(value.replaceAll('$', '$$$$'))}, "", "")`;
      return ` and on (${name}) (${labelled} or vector(1))`;
    });
  return tests.length > 0 ? `(${query}\n)${tests.join('')}` : query;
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

export interface Past {
  /** When it fired and ended, in milliseconds. */
  spells: Range[];
  /** There were more than the server lists. */
  isCut: boolean;
  error: string | null;
}

/** When a rule would have fired with each of these queries. */
export async function past(
  rule: Rule,
  alert: Alert | undefined,
  queries: string[],
  range: Range,
  signal: AbortSignal,
): Promise<Past[]> {
  const [own, ms] = [ownLabels(rule, alert), (seconds: number) => `${Math.round(seconds * 1000)}ms`];
  const rules = queries.map((query, index) => ({
    alert: `limit${index}`,
    for: ms(rule.for_seconds),
    keep_firing_for: ms(rule.keep_firing_seconds),
    ...(isExpression(rule.signal)
      ? { expr: narrowed(query, own) }
      : { search: query, signal: rule.signal, window: ms(rule.window_seconds ?? 300) }),
  }));
  // JSON is YAML.
  const files = [
    {
      name: rule.file,
      text: JSON.stringify({ groups: [{ name: 'limits', interval: ms(rule.interval_seconds), rules }] }),
    },
  ];
  const checked: Schemas['RulesCheck']['rules'] = [];
  let problems: string[] = [];
  for (let first: number | null | undefined = 0; typeof first === 'number';) {
    const sent = await post('/api/v1/rules/check', { files, first, ...rangeParams(range) }, signal, UNLIMITED);
    const response = (await sent.json()) as Schemas['RulesCheck'];
    checked.push(...response.rules);
    [first, problems] = [response.next, response.problems];
  }
  return rules.map(({ alert: name }) => {
    const one = checked.find((found) => found.name === name);
    const fired = one?.alerts.filter(({ fired_at }) => fired_at) ?? [];
    const spells = fired
      .filter(({ labels }) => isOf(own, labels))
      .map(({ fired_at, ended_at }) => ({
        start: Date.parse(fired_at ?? ''),
        end: ended_at ? Date.parse(ended_at) : range.end,
      }));
    return { spells, isCut: (one?.fired ?? 0) > fired.length, error: one ? (one.error ?? null) : problems.join(' ') };
  });
}

/** The runbook's address, if a click on it can only open a web page. */
export function runbookOf({ runbook_url: address }: Labels): string | null {
  return address && /^https?:\/\/[^\s{}]+$/i.test(address) && URL.canParse(address) ? address : null;
}
