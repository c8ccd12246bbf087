// Asks the server when a rule would have fired. Rules are evaluated over all environments.
import { post, UNLIMITED, type Schemas } from '../api/client';
import { rangeParams, type Range } from '../frame/range';
import { isExpression } from './limit';
import type { Labels } from './lines';

export type Alert = Schemas['Alerting']['alerts'][number];
/** A rule in effect, or one that is about to be saved. */
export type Rule = Pick<
  Schemas['Alerting']['rules'][number],
  | 'file'
  | 'query'
  | 'signal'
  | 'window_seconds'
  | 'interval_seconds'
  | 'for_seconds'
  | 'keep_firing_seconds'
  | 'labels'
  | 'annotations'
>;

export const PAST_DAYS = 30;

/** The labels that an alert has from its series, as far as they can be told from those of its rule. */
export function ownLabels(rule: Rule, alert: Alert | undefined): [string, string][] {
  return Object.entries(alert?.labels ?? {}).filter(
    ([name]) => name !== 'alertname' && !name.endsWith('outrigger_tenant') && !Object.hasOwn(rule.labels, name),
  );
}

/** Whether a series or a past alert is that of this alert. External labels are in neither. */
export function isOf(own: [string, string][], labels: Labels): boolean {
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
