// A heatmap of spans by time and duration. Dragging selects cells.
import { useState } from 'preact/hooks';
import { get, type Schemas } from '../api/client';
import { count, duration } from '../frame/figures';
import type { Range } from '../frame/range';
import { plural, texts } from '../frame/texts';
import { dateTime, zone } from '../frame/time';
import { params, type Query } from '../lib/counts';
import { PartialNotice } from './error-notice';
import { at, countIn, ticks, toBuckets, width } from '../lib/scale';
import type { Picked } from './selection';
import './heatmap.css';
import './volume-chart.css';

export type Durations = Schemas['SpanDurations'];

const [WIDE, HIGH] = [1200, 130];
/** Neighbouring classes of duration share a row when there are more than this. */
const ROWS_MAX = 20;

const text = texts({
  en: {
    drag: 'Drag to select spans',
    summary: (spans: string, from: string, to: string) =>
      `Duration heatmap of ${plural(spans, 'span')}, from ${from} to ${to}`,
    none: 'No spans',
  },
  ko: {
    drag: '드래그해서 스팬을 선택',
    summary: (spans: string, from: string, to: string) => `스팬 ${spans}개의 시간대별 소요 시간, ${from} ~ ${to}`,
    none: '스팬 없음',
  },
});

export function durationsOverTime(query: Query, signal: AbortSignal): Promise<Durations> {
  return get('/api/v1/spans/durations', { ...params(query), interval: width(query.range) }, signal);
}

const sum = (counts: number[]) => counts.reduce((total, one) => total + one, 0);
const isWithin = (bound: number, { atLeast = 0, below = Infinity }: Picked) => bound >= atLeast && bound < below;

export function countPicked({ buckets, bounds_nano: bounds, interval_ms }: Durations, picked: Picked): number {
  const bars = buckets.map(({ start, counts }) => ({
    start: Date.parse(start),
    all: sum(counts.filter((_, index) => isWithin(bounds[index] ?? 0, picked))),
  }));
  return countIn(bars, picked, interval_ms);
}

export interface HeatmapProps {
  durations: Durations | undefined;
  range: Range;
  picked: Picked | null;
  pick: (picked: Picked) => void;
  isLate: boolean;
}

/** A place in the chart, from 0 to 1: from the left, and from the bottom. */
type Point = [number, number];

export function Heatmap({ durations, range, picked, pick, isLate }: HeatmapProps) {
  const [drag, setDrag] = useState<[Point, Point] | null>(null);
  const [pointed, setPointed] = useState<Point | null>(null);
  const { buckets = [], bounds_nano: bounds = [], interval_ms: interval = 1 } = durations ?? {};
  const merged = Math.max(1, Math.ceil((bounds.length - 1) / ROWS_MAX));
  const rows = Math.max(0, Math.ceil((bounds.length - 1) / merged));
  const boundOf = (row: number) => bounds[Math.min(row * merged, bounds.length - 1)] ?? 0;
  /** How far up a duration is, from 0 to 1. */
  const height = (nanoseconds: number) =>
    bounds.filter((bound) => bound < nanoseconds).length / Math.max(1, rows * merged);

  const pointOf = (event: PointerEvent): Point => {
    const box = (event.currentTarget as Element).getBoundingClientRect();
    const part = (value: number) => Math.min(0.9999, Math.max(0, value));
    return [part((event.clientX - box.left) / box.width), part((box.bottom - event.clientY) / box.height)];
  };
  const between = ([one, other]: [Point, Point]): Picked => {
    const [start = 0, end = 0] = [one[0], other[0]]
      .sort((a, b) => a - b)
      .map((x) => range.start + x * (range.end - range.start));
    const [low = 0, high = 0] = [one[1], other[1]].sort((a, b) => a - b).map((y) => Math.floor(y * rows));
    return {
      ...toBuckets({ start, end }, 0, interval, range),
      atLeast: low > 0 ? boundOf(low) : undefined,
      below: high < rows - 1 ? boundOf(high + 1) : undefined,
    };
  };
  const begin = (event: PointerEvent) => {
    if (event.button !== 0 || rows === 0) return;
    (event.currentTarget as Element).setPointerCapture(event.pointerId);
    setDrag([pointOf(event), pointOf(event)]);
  };
  const move = (event: PointerEvent) => {
    setPointed(pointOf(event));
    if (drag) setDrag([drag[0], pointOf(event)]);
  };
  const end = (event: PointerEvent) => {
    if (drag) pick(between([drag[0], pointOf(event)]));
    setDrag(null);
  };

  const framed = drag ? between(drag) : picked;
  const cells = buckets.flatMap(({ start, counts }) =>
    Array.from({ length: rows }, (_, row) => ({
      start: Date.parse(start),
      row,
      spans: sum(counts.slice(row * merged, (row + 1) * merged)),
    })),
  );
  const most = Math.max(1, ...cells.map((cell) => cell.spans));
  const paths = new Map<string, string>();
  for (const { start, row, spans } of cells.filter((cell) => cell.spans > 0)) {
    const [left, right] = [at(start, range) * WIDE, at(start + interval, range) * WIDE];
    const wide = Math.max(1, right - left - Math.min(2, (right - left) / 5)).toFixed(1);
    const isIn =
      framed && start + interval > framed.start && start < framed.end && isWithin(boundOf(row + 1) - 1, framed);
    const look = `h${Math.ceil(4 * Math.sqrt(spans / most))}${isIn ? ' in' : ''}`;
    paths.set(
      look,
      `${paths.get(look) ?? ''}M${left.toFixed(1)} ${(HIGH - ((row + 1) * HIGH) / rows + 1).toFixed(1)}h${wide}v${(HIGH / rows - 2).toFixed(1)}h-${wide}z`,
    );
  }
  const powers = bounds.slice(0, -1).filter((bound) => /^10+$/.test(String(bound)));
  const labelled =
    powers.length >= 2
      ? powers.filter((_, index) => powers.length < 7 || index % 2 === 0)
      : [...new Set([bounds[0], bounds.at(-2)])].filter((bound) => bound !== undefined);
  const under =
    pointed && !drag && durations && rows > 0
      ? { ...between([pointed, pointed]), row: Math.floor(pointed[1] * rows) }
      : null;
  const percent = (part: number) => `${Math.min(1, part) * 100}%`;
  return (
    <>
      <figure class={`water durations${isLate ? ' pale' : ''}`}>
        <div
          class="field"
          title={text().drag}
          onPointerDown={begin}
          onPointerMove={move}
          onPointerUp={end}
          onPointerCancel={() => setDrag(null)}
          onPointerLeave={() => setPointed(null)}
        >
          <svg
            viewBox={`0 0 ${WIDE} ${HIGH}`}
            preserveAspectRatio="none"
            role="img"
            aria-label={
              rows > 0
                ? text().summary(
                    count(sum(cells.map((cell) => cell.spans))),
                    duration(boundOf(0)),
                    duration(boundOf(rows)),
                  )
                : text().none
            }
          >
            {[...paths].map(([look, path]) => (
              <path key={look} class={look} d={path} />
            ))}
          </svg>
          {framed && rows > 0 && (
            <i
              class="picked"
              style={{
                left: percent(at(framed.start, range)),
                right: percent(1 - at(framed.end, range)),
                bottom: percent(height(framed.atLeast ?? 0)),
                top: percent(framed.below ? Math.max(0, 1 - height(framed.below)) : 0),
              }}
            />
          )}
          {under && durations && (
            <small
              class="pointed"
              style={
                at(under.start, range) > 0.6
                  ? { right: percent(1 - at(under.end, range)) }
                  : { left: percent(at(under.start, range)) }
              }
            >
              {dateTime(under.start)}, {duration(boundOf(under.row))} – {duration(boundOf(under.row + 1))}{' '}
              <b>{count(countPicked(durations, under))}</b>
            </small>
          )}
          {labelled.map((bound) => (
            <small key={bound} class="bound" style={{ bottom: percent(height(bound)) }}>
              {duration(bound).replace(/\.0+ /, ' ')}
            </small>
          ))}
        </div>
        <ol class="axis" aria-hidden="true">
          {ticks(range, zone())
            .filter((tick) => at(tick.time, range) > 0.03 && at(tick.time, range) < 0.98)
            .map((tick) => (
              <li key={tick.time} style={{ left: percent(at(tick.time, range)) }}>
                {tick.text}
              </li>
            ))}
        </ol>
      </figure>
      {durations?.cut_short && <PartialNotice reason={durations.cut_short} />}
    </>
  );
}
