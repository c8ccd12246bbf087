// What an alert on a chart can measure: each measure is a query with one value for each series or group.
import { unitOf } from './histogram-queries';
import type { ChartDescription, Language, Unit } from './panels';
import { pipes } from './query-syntax';
import { groupingOf, split, stagesOf } from './statistics';

/** `unknown` is for a field that may hold numbers, durations or sizes. */
export type MeasureUnit = Exclude<Unit, 'count'> | 'number' | 'unknown';

export interface Measure {
  /** Tells it from the other measures of its chart. */
  name: string;
  language: Language;
  q: string;
  unit: MeasureUnit;
  /** It is the number of records or spans that match a search without pipes. */
  isCount?: boolean;
}

/** A rule has no steps, so it measures over this range where a chart uses its step. */
const STEP = '5m';
const QUANTILES = [0.95, 0.5, 0.99];
const UNITS: Record<string, MeasureUnit> = {
  bytes: 'bytes',
  bytes_per_second: 'bytes_per_second',
  cores: 'cores',
  milliseconds: 'milliseconds',
  per_second: 'per_second',
  seconds: 'seconds',
  latency: 'seconds',
  ratio: 'ratio',
};

/** The measures of a chart, the most likely first. */
export function measuresOf(chart: ChartDescription): Measure[] {
  return chart.language === 'promql' ? promqlMeasures(chart) : searchMeasures(chart);
}

function promqlMeasures({ query, kind, unit, legend, overlays = [] }: ChartDescription): Measure[] {
  const measure = (name: string, q: string, known: string): Measure => ({
    name,
    language: 'promql',
    q: q.replace(/\[\s*step\(\)\s*\]/g, `[${STEP}]`).replace(/\[\s*(\w+)\s*\+\s*step\(\)\s*\]/g, '[$1]'),
    unit: (Object.hasOwn(UNITS, known) && UNITS[known]) || 'number',
  });
  if (kind === 'heatmap') {
    const metric =
      /([a-z_:][\w:]*?)(?:_bucket)?\s*[{[]/i.exec(query.slice(0, 1000))?.[1] ?? query.replace(/_bucket$/, '');
    const end = query.includes('#') ? '\n' : '';
    return QUANTILES.map((share) =>
      measure(`p${share * 100}`, `histogram_quantile(${share}, ${query}${end})`, unit ?? unitOf(metric)),
    );
  }
  const drawn = [{ query, legend }, ...overlays.filter(({ dashed }) => !dashed)];
  return drawn.map((one) => measure(one.legend || one.query, one.query, unit ?? unitOf(one.query)));
}

function searchMeasures({ language, query, kind, columns }: ChartDescription): Measure[] {
  const stages = stagesOf(query);
  const grouping = groupingOf(query);
  const stats = (before: string, written: string, by: string): Measure => ({
    name: written,
    language,
    q: `${before || '*'} | stats ${written} as value${by}`,
    unit: /^(?:count|rate)/i.test(written) ? 'number' : /[(,]\s*duration\s*\)$/.test(written) ? 'seconds' : 'unknown',
  });
  if (grouping) {
    const fields = grouping.groups.flatMap((group) => ('field' in group ? [group.field] : []));
    const by = fields.length > 0 ? ` by ${fields.join(', ')}` : '';
    const functions = functionsOf(stages.find((stage, index) => index > 0 && /^(?:stats|top)\b/i.test(stage)) ?? '');
    const isDrawn = ({ column }: StatFunction) => Number(column === columns?.[0]);
    return functions
      .toSorted((a, b) => isDrawn(b) - isDrawn(a))
      .map(({ written }) => stats(grouping.before, written, by));
  }
  // Of other pipes, only those that select records matter for a count.
  const end = stages.findIndex((stage, index) => index > 0 && !/^(?:where|parse)\b/i.test(stage));
  const selecting = end < 0 ? stages : stages.slice(0, end);
  const before = selecting.join(' | ').trim();
  const count: Measure =
    selecting.length > 1
      ? stats(before, 'count()', '')
      : { name: 'count()', language, q: pipes(query).query, unit: 'number', isCount: true };
  if (language === 'logs') return [count];
  const durations = QUANTILES.map((share) => stats(before, `p${share * 100}(duration)`, ''));
  return kind === 'heatmap' ? [...durations, count] : [count, ...durations];
}

interface StatFunction {
  written: string;
  column: string;
}

/** The functions of a `stats`, or the count of a `top`. */
function functionsOf(stage: string): StatFunction[] {
  if (/^top\b/i.test(stage)) return [{ written: 'count()', column: 'count' }];
  const list =
    /^stats\s+((?:[^"]|"(?:\\.|[^"\\])*")*?\)?)\s*(?:(?<=[\s)])by\s|$)/is.exec(stage.slice(0, 2000))?.[1] ?? '';
  return split(list, ',').map((one) => {
    const [, written = one, name] = /^(.*?)\s+as\s+("(?:\\.|[^"\\])*"|\S+)$/is.exec(one) ?? [];
    return { written, column: name?.replace(/^"|"$/g, '') ?? written };
  });
}

/** A count for a window that lies between the usual rate and that of the incident: their geometric mean. */
export function suggested(minutes: number, perMinute = 0, beforePerMinute = 0): number {
  const [during, before] = [perMinute * minutes, beforePerMinute * minutes];
  if (during <= before) return Math.ceil(before * 2);
  const between = Number(Math.sqrt(during * Math.max(before, 1)).toPrecision(2));
  return Math.max(0, Math.min(Math.max(Math.floor(between), Math.ceil(before)), Math.ceil(during) - 1));
}
