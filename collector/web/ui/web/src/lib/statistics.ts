// Reads a table that `stats` or `top` made: which columns are groups, what a row stands for, and which lines it gives.
import { isNumber } from '../api/json';
import type { Range } from '../frame/range';
import type { Line } from './lines';
import { and, condition, tokens } from './query-syntax';
import { width } from './scale';

/** Lines that are drawn: the highest. */
export const LINES_MAX = 8;
const TIMES_MAX = 5000;
const UNITS: Record<string, number> = {
  ns: 1,
  us: 1e3,
  µs: 1e3,
  ms: 1e6,
  s: 1e9,
  m: 6e10,
  min: 6e10,
  h: 36e11,
  d: 864e11,
  w: 6048e11,
  y: 31536e12,
};
const SIZES: Record<string, number> = {
  B: 1,
  kB: 1e3,
  KB: 1e3,
  MB: 1e6,
  GB: 1e9,
  TB: 1e12,
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
  TiB: 2 ** 40,
};

/** A group: the field as the query wrote it, or a step of time in milliseconds. */
export type Group = { field: string } | { step: number };

export interface Grouping {
  /** The query up to the pipe that groups. */
  before: string;
  /** The first columns of the table. */
  groups: Group[];
}

/** Splits at an operator that stands outside of quotes and parentheses. */
export function split(text: string, sign: string): string[] {
  const pieces: string[] = [];
  let [from, depth] = [0, 0];
  for (const { 0: found, index } of text.matchAll(/"(?:\\.|[^"\\])*"?|[(),]/g)) {
    depth += found === '(' ? 1 : found === ')' ? -1 : 0;
    if (found !== sign || depth !== 0) continue;
    pieces.push(text.slice(from, index).trim());
    from = index + 1;
  }
  return [...pieces, text.slice(from).trim()];
}

/** The filter of a query, and each of its pipes. */
export function stagesOf(q: string): string[] {
  const cuts = tokens(q)
    .filter(({ kind, start, end }) => kind === 'operator' && q.slice(start, end) === '|')
    .map(({ start }) => start);
  return [-1, ...cuts].map((from, index) => q.slice(from + 1, cuts[index]).trim());
}

/** Undefined unless the table's columns are certainly those of its one `stats` or `top`. */
export function groupingOf(q: string): Grouping | undefined {
  const stages = stagesOf(q);
  const at = stages.findIndex((stage, index) => index > 0 && /^(?:stats|top)\b/i.test(stage));
  const stage = stages[at];
  if (!stage || !stages.slice(at + 1).every((later) => /^(?:where|sort|limit)\b/i.test(later))) return undefined;
  const by =
    /^top\s+\d+\s+(?:by\s+)?(.*)$/is.exec(stage)?.[1] ??
    /^(?:[^"]|"(?:\\.|[^"\\])*")*?[\s)]by\s(.*)$/is.exec(stage.slice(0, 2000))?.[1];
  const groups = (by ? split(by, ',') : []).map((written): Group => {
    const field = written.replace(/\s+as\s+(?:"(?:\\.|[^"\\])*"|\S+)$/i, '');
    const step = /^\d/.test(field) ? amountOf(field) : undefined;
    return step?.unit === 'duration' ? { step: step.value / 1e6 } : { field };
  });
  return { before: stages.slice(0, at).join(' | ').trim(), groups };
}

/** Whether a cell is a time, as the server writes it. */
export function isTime(cell: unknown): boolean {
  return (
    typeof cell === 'string' &&
    /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z$/.test(cell) &&
    !Number.isNaN(Date.parse(cell))
  );
}

export interface Amount {
  /** Nanoseconds, bytes, or the number itself. */
  value: number;
  unit: 'duration' | 'bytes' | 'number';
}

/** A number, or a text such as `1m30.5s` or `2MiB`. */
export function amountOf(cell: unknown): Amount | undefined {
  if (isNumber(cell)) return { value: Number(cell), unit: 'number' };
  if (typeof cell !== 'string' || cell.length > 40 || !/^-?(?:\d+(?:\.\d+)?[a-zA-Zµ]+)+$/.test(cell)) return undefined;
  const terms = [...cell.matchAll(/([\d.]+)([^\d.]+)/g)];
  const sum = (units: Record<string, number>) =>
    terms.reduce(
      (total, [, number, unit = '']) =>
        total + Number(number) * (Object.hasOwn(units, unit) ? (units[unit] ?? NaN) : NaN),
      0,
    );
  return (
    [
      ['duration', sum(UNITS)],
      ['bytes', sum(SIZES)],
    ] as const
  )
    .map(([unit, value]) => ({ unit, value: cell.startsWith('-') ? -value : value }))
    .find(({ value }) => !Number.isNaN(value));
}

/** The query for the records that a row counts, and its time if it has one. The first and the last step count only what lies within the range. */
export function recordsOf({ before, groups }: Grouping, row: unknown[], range: Range): { q: string; time?: Range } {
  const conditions = groups.flatMap((group, index) => ('field' in group ? [condition(group.field, row[index])] : []));
  const at = groups.findIndex((group) => 'step' in group);
  const [group, start] = [groups[at], Date.parse(String(row[at]))];
  // A field that a pipe creates can only be filtered after that pipe.
  const q =
    stagesOf(before).length > 1 && conditions.length > 0
      ? `${before} | where ${conditions.join(' ')}`
      : conditions.reduce(and, before);
  return {
    q,
    ...(group && 'step' in group
      ? { time: { start: Math.max(range.start, start), end: Math.min(range.end, start + group.step) } }
      : {}),
  };
}

export interface Curves {
  /** Seconds since 1970. */
  times: number[];
  lines: (Line & { name: string })[];
  /** Lines that are not drawn. */
  left: number;
}

/** One line for each group, of the figure in this column. `absent` is the value of a step without a row. */
export function curvesOf(
  { groups }: Grouping,
  rows: unknown[][],
  column: number,
  absent: 0 | null,
): Curves | undefined {
  const at = groups.findIndex((group) => 'step' in group);
  const group = groups[at];
  const present = [...new Set(rows.map((row) => Date.parse(String(row[at]))))].sort((a, b) => a - b);
  if (!group || !('step' in group) || present.length < 2) return undefined;
  // Days differ in length, so steps are only added where a whole one is missing.
  const missing = (time: number, next = time) => Math.max(0, Math.round((next - time) / group.step) - 1);
  const fills = present.reduce((sum, time, index) => sum + missing(time, present[index + 1]), 0) < TIMES_MAX;
  const times = present.flatMap((time, index) =>
    Array.from({ length: 1 + (fills ? missing(time, present[index + 1]) : 0) }, (_, step) => time + step * group.step),
  );
  const named = new Map<string, Map<number, number>>();
  for (const row of rows) {
    const name = groups
      .flatMap((_, index) =>
        index === at
          ? []
          : [typeof row[index] === 'string' ? row[index] : row[index] === null ? '–' : JSON.stringify(row[index])],
      )
      .join(', ');
    const value = amountOf(row[column])?.value;
    if (value !== undefined)
      named.set(name, (named.get(name) ?? new Map<number, number>()).set(Date.parse(String(row[at])), value));
  }
  const highest = [...named]
    .map(([name, values]) => ({ name, values, most: Math.max(...values.values()) }))
    .sort((a, b) => b.most - a.most)
    .slice(0, LINES_MAX);
  return {
    times: times.map((time) => time / 1000),
    lines: highest.map(({ name, values }) => ({
      name,
      labels: {},
      values: times.map((time) => values.get(time) ?? absent),
    })),
    left: named.size - highest.length,
  };
}

/** The query with wider time buckets if the range would have more than `most` of its own. */
export function withBucketsFor(q: string, range: Range, most: number): string {
  const steps = groupingOf(q)?.groups.flatMap((group) => ('step' in group ? [group.step] : [])) ?? [];
  if (!steps.some((step) => (range.end - range.start) / step > most)) return q;
  const widened = (stage: string) =>
    stage.replace(
      /"(?:\\.|[^"\\])*"|((?:\bby\s|,)\s*)\d[\w.µ]*(?=\s*(?:,|$)|\s+as\s)/gi,
      (found, before?: string, at = 0) =>
        before && /\bby\s/i.test(stage.slice(0, at + before.length)) ? before + width(range, most) : found,
    );
  return stagesOf(q)
    .map((stage, index) => (index > 0 && /^stats\b/i.test(stage) ? widened(stage) : stage))
    .join(' | ');
}

/** The same lines on a time axis that covers a whole range. */
export function spanning(curves: Curves, range: Range): Curves {
  const before = [range.start / 1000].filter((time) => time < (curves.times[0] ?? 0));
  const after = [range.end / 1000].filter((time) => time > (curves.times.at(-1) ?? 0));
  const padded = (values: Line['values']) => [...before.map(() => null), ...values, ...after.map(() => null)];
  return {
    ...curves,
    times: [...before, ...curves.times, ...after],
    lines: curves.lines.map((line) => ({ ...line, values: padded(line.values) })),
  };
}

const quoted = (column: string) => (/^[a-z_][\w.]*(?:\([\w.]*\))?$/i.test(column) ? column : JSON.stringify(column));

/** How the last pipe orders a column, if it does. */
export function orderOf(q: string, column: string): 'ascending' | 'descending' | undefined {
  const last = stagesOf(q).slice(1).at(-1);
  return last === `sort by ${quoted(column)}`
    ? 'ascending'
    : last === `sort by ${quoted(column)} desc`
      ? 'descending'
      : undefined;
}

/** The query with its rows ordered by a column. The server sorts, since the page may hold only some of the rows. */
export function sortedBy(q: string, column: string, isDescending: boolean): string {
  const stages = stagesOf(q);
  if (stages.length > 1 && /^sort\b/i.test(stages.at(-1) ?? '')) stages.pop();
  return [...stages, `sort by ${quoted(column)}${isDescending ? ' desc' : ''}`].join(' | ').trim();
}
