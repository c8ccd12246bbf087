// Finds the limit in the query of a rule, so that the chart can show the values on both sides of it, and other limits can be tried.
import { bytes, duration, short } from '../frame/figures';

export interface Limit {
  /** The query without its comparison. */
  measured: string;
  comparison: string;
  /** Durations are in seconds and sizes in bytes, as in the value of an alert. */
  value: number;
  kind: 'number' | 'seconds' | 'bytes' | 'share';
  /** The whole query with another limit. */
  withValue: (value: number) => string;
}

const SECONDS: Record<string, number> = { ns: 1e-9, us: 1e-6, µs: 1e-6, ms: 1e-3, s: 1, m: 60, h: 3600, d: 86_400 };
const BYTES: Record<string, number> = { b: 1, kb: 1e3, mb: 1e6, gb: 1e9, kib: 2 ** 10, mib: 2 ** 20, gib: 2 ** 30 };
const NUMBER = String.raw`-?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?`;
const LENGTH_MAX = 20_000;

/** The text with `_` for all that is in quotes or brackets, and spaces for comments, so that places stay the same. */
function outline(text: string, hasComments: boolean): string {
  const plain = text.replace(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`|#.*/g, (found) =>
    found[0] !== '#' ? '_'.repeat(found.length) : hasComments ? ' '.repeat(found.length) : found,
  );
  let depth = 0;
  return plain.replace(/[^]/g, (sign) => {
    if (')]}'.includes(sign)) depth -= 1;
    const shown = depth > 0 ? '_' : sign;
    if ('([{'.includes(sign)) depth += 1;
    return shown;
  });
}

/** Of `A > 5`, also in parentheses and before `and` or `unless`. */
function ofPromql(query: string): Limit | null {
  // A saved rule bounds its alerts this way.
  const [, opening = '', bounded] = /^(limitk\(\d+, )(.*)\)$/s.exec(query) ?? [];
  if (bounded && /^limitk\(_+\)$/.test(outline(query, true))) {
    const inner = ofPromql(bounded);
    return inner && { ...inner, withValue: (value) => `${opening}${inner.withValue(value)})` };
  }
  const shape = outline(query, true);
  if (/\bor\b/i.test(shape)) return null;
  const first = shape.split(/\b(?:and|unless)\b/i)[0] ?? '';
  if (/^\(_*\)$/.test(first.trim())) {
    const [from, to] = [first.indexOf('(') + 1, first.lastIndexOf(')')];
    const inner = ofPromql(query.slice(from, to));
    return inner && { ...inner, withValue: (value) => query.slice(0, from) + inner.withValue(value) + query.slice(to) };
  }
  const found = new RegExp(String.raw`^([^<>=!]+)(>=|<=|==|!=|>|<)\s*(${NUMBER})\s*$`, 'i').exec(first);
  if (!found) return null;
  const [, left = '', comparison = '', number] = found;
  const measured = query.slice(0, left.length);
  return {
    measured,
    comparison,
    value: Number(number),
    kind: 'number',
    withValue: (value) => `${measured}${comparison} ${value} ${query.slice(first.length)}`,
  };
}

/** Of a search that ends with `| where FIGURE > 5`, where that is its first figure: the value of its alerts. */
function ofSearch(query: string): Limit | null {
  const shape = outline(query, false);
  // A saved rule bounds its alerts this way.
  const bound = /\| sort by [^|]*\| limit \d+$/.exec(shape)?.index;
  if (bound) {
    const inner = ofSearch(query.slice(0, bound));
    return inner && { ...inner, withValue: (value) => `${inner.withValue(value)} ${query.slice(bound)}` };
  }
  const place = shape.lastIndexOf('|');
  const found = new RegExp(String.raw`^\|\s*where\s+([\w.]+)\s*(>=|<=|!=|>|<)\s*(${NUMBER})([a-zµ]*)\s*$`, 'i').exec(
    query.slice(Math.max(place, 0)),
  );
  const [, name, comparison = '', number, unit = ''] = found ?? [];
  const stats = [...shape.matchAll(/\|\s*stats\s+(\w+)\(_*\)(?:\s+as\s+([\w.]+))?/gi)].at(-1);
  if (!found || name !== (stats ? (stats[2] ?? stats[1]) : 'count')) return null;
  const [seconds, size] = [SECONDS[unit], BYTES[unit.toLowerCase()]];
  if (unit && !seconds && !size) return null;
  const [measured, scale] = [query.slice(0, place), seconds ?? size ?? 1];
  const withValue = (value: number) =>
    `${measured}| where ${name} ${comparison} ${Number((value / scale).toPrecision(12))}${unit}`;
  return {
    measured,
    comparison,
    value: Number(number) * scale,
    kind: seconds ? 'seconds' : size ? 'bytes' : 'number',
    withValue,
  };
}

/** Whether a rule with this signal has an `expr`. LogQL has the operators of PromQL. */
export const isExpression = (signal: string) => signal === 'metrics' || signal === 'logql';

const HUMANIZED = { humanizePercentage: 'share', humanizeDuration: 'seconds', humanize1024: 'bytes' } as const;

/** The way in which the rule's annotations write its value tells its unit. */
export function limitOf({
  query,
  signal,
  annotations = {},
}: {
  query: string;
  signal: string;
  annotations?: Record<string, string>;
}): Limit | null {
  if (query.length > LENGTH_MAX) return null;
  const limit = isExpression(signal) ? ofPromql(query) : ofSearch(query);
  const texts = Object.values(annotations).join(' ').replace(/\s+/g, '');
  const kind = Object.entries(HUMANIZED).find(
    ([name]) => texts.includes(`$value|${name}`) || texts.includes(`${name}$value`),
  )?.[1];
  return limit?.kind === 'number' && kind ? { ...limit, kind } : limit;
}

export function isBeyond({ comparison, value: limit }: Limit, value: number): boolean {
  return (
    { '>': value > limit, '>=': value >= limit, '<': value < limit, '<=': value <= limit, '==': value === limit }[
      comparison
    ] ?? value !== limit
  );
}

/** The limit between a lower and a higher one; alone where others make no sense. A share stays below 1. */
export function alternatives({ comparison, value }: Limit): number[] {
  if (comparison === '==' || comparison === '!=') return [value];
  if (value === 0) return comparison === '>' ? [0, 1, 10] : [0];
  const others =
    value > 0.5 && value < 1
      ? [1 - (1 - value) * 2, 1 - (1 - value) / 2].map((one) => Number(one.toPrecision(6)))
      : [Number.isInteger(value) && value > 1 ? Math.floor(value / 2) : value / 2, value * 2];
  return [value, ...others].sort((one, other) => one - other);
}

const WRITERS = {
  number: (value: number) => (Math.abs(value) < 1 ? String(Number(value.toPrecision(4))) : short(value)),
  seconds: (value: number) => duration(value * 1e9),
  bytes,
  share: (value: number) => `${Number((value * 100).toPrecision(4))}%`,
};

export function writerOf(limit: Limit | null): (value: number) => string {
  return WRITERS[limit?.kind ?? 'number'];
}
