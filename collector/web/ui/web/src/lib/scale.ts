// The arithmetic of the volume chart: widths of buckets, where a moment stands, and the marks of the axis.
import type { Range } from '../frame/range';
import { day, minute, clock } from '../frame/time';
import { isNarrow } from './narrow';

export interface Bar {
  start: number;
  /** Everything in this stretch of time; grows upwards. */
  all: number;
  /** What hangs below the line. */
  errors: number;
  warnings: number;
}

export interface Mark {
  time: number;
  text: string;
  href?: string;
}

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
/** Round widths, as the server takes them. */
const WIDTHS: [number, string][] = [
  [SECOND, '1s'],
  [2 * SECOND, '2s'],
  [5 * SECOND, '5s'],
  [10 * SECOND, '10s'],
  [15 * SECOND, '15s'],
  [30 * SECOND, '30s'],
  [MINUTE, '1m'],
  [2 * MINUTE, '2m'],
  [3 * MINUTE, '3m'],
  [5 * MINUTE, '5m'],
  [10 * MINUTE, '10m'],
  [15 * MINUTE, '15m'],
  [30 * MINUTE, '30m'],
  [HOUR, '1h'],
  [2 * HOUR, '2h'],
  [3 * HOUR, '3h'],
  [6 * HOUR, '6h'],
  [12 * HOUR, '12h'],
  [DAY, '1d'],
  [7 * DAY, '1w'],
];

/** The narrowest round width of which at most `most` fit into a range, as the server reads it. */
export function width({ start, end }: Range, most = 120): string {
  const found = WIDTHS.find(([milliseconds]) => (end - start) / milliseconds <= most);
  return found?.[1] ?? '1w';
}

/** Milliseconds of one of these widths. */
export function widthMs(step: string): number {
  return WIDTHS.find(([, name]) => name === step)?.[0] ?? 7 * DAY;
}

/** Where a moment stands, from 0 to 1. */
export function at(time: number, { start, end }: Range): number {
  return Math.min(1, Math.max(0, (time - start) / (end - start)));
}

export interface Tick {
  time: number;
  text: string;
}

/** Up to eight round moments of the zone within a range, or five on a narrow screen. */
export function ticks(range: Range, zone: string): Tick[] {
  const length = range.end - range.start;
  const most = isNarrow() ? 5 : 8;
  const step = WIDTHS.find(([milliseconds]) => length / milliseconds <= most)?.[0] ?? 7 * DAY;
  // Round in the zone: midnight there, not in UTC.
  const local = (time: number) => {
    const [hours = 0, minutes = 0, seconds = 0] = clock(time, zone).split(':').map(Number);
    return (hours * 60 + minutes) * MINUTE + seconds * SECOND;
  };
  const first = Math.ceil(range.start / SECOND) * SECOND;
  const over = local(first) % Math.min(step, DAY);
  const out: Tick[] = [];
  for (let time = over === 0 ? first : first + Math.min(step, DAY) - over; time < range.end; time += step) {
    const text =
      step >= DAY || local(time) === 0 ? day(time, zone) : step < MINUTE ? clock(time, zone) : minute(time, zone);
    out.push({ time, text });
  }
  return out;
}

/** Marks too near to each other to be read become one. A narrow screen has room for one text, so the other marks are bare lines. */
export function joined(marks: Mark[], range: Range, more: (count: number) => string): Mark[] {
  const [first, ...later] = marks.toSorted((a, b) => a.time - b.time);
  if (first && later.length > 0 && isNarrow())
    return [{ ...first, text: `${first.text} ${more(later.length)}` }, ...later.map((mark) => ({ ...mark, text: '' }))];
  const out: (Mark & { count: number })[] = [];
  for (const mark of marks.toSorted((a, b) => a.time - b.time)) {
    const last = out.at(-1);
    if (last && at(mark.time, range) - at(last.time, range) < 0.13) last.count += 1;
    else out.push({ ...mark, count: 0 });
  }
  return out.map(({ count, ...mark }) => (count ? { ...mark, text: `${mark.text} ${more(count)}` } : mark));
}

/** The buckets that a stretch of time touches, within a range. */
export function toBuckets({ start, end }: Range, origin: number, interval: number, within: Range): Range {
  const edge = (time: number) => origin + Math.floor((time - origin) / interval) * interval;
  return {
    start: Math.max(within.start, edge(start)),
    end: Math.min(within.end, edge(Math.min(end, within.end - 1)) + interval),
  };
}

/** The total of the bars in a stretch of whole buckets. Its first bucket may have begun before it. */
export function countIn(bars: Pick<Bar, 'start' | 'all'>[], { start, end }: Range, interval: number): number {
  return bars.reduce((sum, bar) => sum + (bar.start + interval > start && bar.start < end ? bar.all : 0), 0);
}
