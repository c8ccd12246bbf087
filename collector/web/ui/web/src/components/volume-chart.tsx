// The volume chart: records over time in grey, and errors below the axis. Errors have their own scale, so 20 of them among
// 20,000 records are visible. Dragging selects a time range.
import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { count } from '../frame/figures';
import { toMoments, type Range } from '../frame/range';
import { change } from '../frame/router';
import { texts } from '../frame/texts';
import { dateTime, day, minute, zone } from '../frame/time';
import { at, joined, ticks, toBuckets, type Bar, type Mark } from '../lib/scale';
import './volume-chart.css';

/** The drawing: 16 for marks, 68 above the line, 46 below it; 1200 wide, whatever the window is. */
const [WIDE, LINE, ABOVE, BELOW] = [1200, 84, 66, 44];

const text = texts({
  en: {
    above: (most: string) => `${most} total`,
    below: (most: string) => `${most} failed`,
    more: (more: number) => `and ${more} more`,
    summary: (from: string, to: string, all: string, bad: string) =>
      `From ${from} to ${to}: ${all} total, warnings and errors: ${bad}`,
    bad: (bad: string) => `, ${bad} warn/error`,
    drag: 'Drag to select a range',
  },
  ko: {
    above: (most: string) => `전체 ${most}`,
    below: (most: string) => `실패 ${most}`,
    more: (more: number) => `외 ${more}건`,
    summary: (from: string, to: string, all: string, bad: string) =>
      `${from}부터 ${to}까지: 전체 ${all}건, 그중 경고와 오류 ${bad}건`,
    bad: (bad: string) => `, 경고·오류 ${bad}`,
    drag: '드래그해서 시간 범위를 선택',
  },
});

export interface VolumeChartProps {
  bars: Bar[];
  /** The width of a bucket in milliseconds. */
  interval: number;
  range: Range;
  marks?: Mark[];
  /** What the printed figures of the scale count. */
  scale?: { above: (most: string) => string; below: (most: string) => string; bad?: (count: string) => string };
  isLate?: boolean;
  /** With `pick`, dragging selects buckets instead of changing the range. */
  pick?: (picked: Range) => void;
  picked?: Range | null;
  /** Further charts on the same time axis. */
  children?: ComponentChildren;
}

export function VolumeChart({
  bars,
  interval,
  range,
  marks = [],
  scale,
  isLate,
  pick,
  picked,
  children,
}: VolumeChartProps) {
  const figure = useRef<HTMLDivElement>(null);
  const [drag, setDrag] = useState<[number, number] | null>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  const most = Math.max(1, ...bars.map((bar) => bar.all));
  const worst = Math.max(0, ...bars.map((bar) => bar.errors + bar.warnings));
  const sum = (of: (bar: Bar) => number) => count(bars.reduce((total, bar) => total + of(bar), 0));

  const timeAt = (event: PointerEvent) => {
    const { left, width } = figure.current?.getBoundingClientRect() ?? { left: 0, width: 1 };
    const place = Math.min(1, Math.max(0, (event.clientX - left) / width));
    return range.start + place * (range.end - range.start);
  };
  const begin = (event: PointerEvent) => {
    if (event.button !== 0) return;
    figure.current?.setPointerCapture(event.pointerId);
    setDrag([timeAt(event), timeAt(event)]);
  };
  const move = (event: PointerEvent) => {
    setPointed(timeAt(event));
    if (drag) setDrag([drag[0], timeAt(event)]);
  };
  const end = () => {
    if (!drag) return;
    const [from, to] = [Math.min(...drag), Math.max(...drag)];
    setDrag(null);
    if (pick) return pick(toBuckets({ start: from, end: to }, bars[0]?.start ?? 0, interval, range));
    // A press without a pull means the bucket under it.
    const isPull = (to - from) / (range.end - range.start) > 0.005;
    const bucket = Math.floor(from / interval) * interval;
    change(isPull ? toMoments(from, to) : toMoments(bucket, bucket + interval));
  };
  const under =
    pointed === null ? undefined : bars.find((bar) => pointed >= bar.start && pointed < bar.start + interval);
  const zoned = zone();
  return (
    <figure class={`water${isLate ? ' pale' : ''}`}>
      <div
        ref={figure}
        class="field"
        title={text().drag}
        onPointerDown={begin}
        onPointerMove={move}
        onPointerUp={end}
        onPointerCancel={() => setDrag(null)}
        onPointerLeave={() => setPointed(null)}
      >
        <svg
          viewBox={`0 0 ${WIDE} 130`}
          preserveAspectRatio="none"
          role="img"
          aria-label={text().summary(
            dateTime(range.start),
            dateTime(range.end),
            sum((bar) => bar.all),
            sum((bar) => bar.errors + bar.warnings),
          )}
        >
          <Bars bars={bars} interval={interval} range={range} most={most} worst={worst} />
        </svg>
        {children}
        {picked && !drag && (
          <i
            class="picked"
            style={{ left: `${at(picked.start, range) * 100}%`, right: `${100 - at(picked.end, range) * 100}%` }}
          />
        )}
        {drag && (
          <i
            class="drag"
            style={{
              left: `${at(Math.min(...drag), range) * 100}%`,
              right: `${100 - at(Math.max(...drag), range) * 100}%`,
            }}
          />
        )}
        {under && !drag && (
          <small class="pointed" style={place(at(under.start, range))}>
            {dateTime(under.start)} <b>{count(under.all)}</b>
            {under.errors + under.warnings > 0 && (scale?.bad ?? text().bad)(count(under.errors + under.warnings))}
          </small>
        )}
        {joined(marks, range, text().more).map((mark) => (
          <small
            key={mark.time}
            class={`mark${at(mark.time, range) > 0.75 ? ' left' : ''}${under ? ' pale' : ''}`}
            style={{ left: `${at(mark.time, range) * 100}%`, '--at': at(mark.time, range) }}
          >
            <span>{mark.text}</span>
          </small>
        ))}
      </div>
      {bars.some((bar) => bar.all > 0) && (
        <small class="scale above">{(scale?.above ?? text().above)(count(most))}</small>
      )}
      {worst > 0 && <small class="scale below">{(scale?.below ?? text().below)(count(worst))}</small>}
      <ol class="axis" aria-hidden="true">
        {ticks(range, zoned)
          .filter((tick) => at(tick.time, range) > 0.03 && at(tick.time, range) < 0.98)
          .map((tick) => (
            <li key={tick.time} style={{ left: `${at(tick.time, range) * 100}%` }}>
              {tick.text}
            </li>
          ))}
      </ol>
      <span class="unseen">
        {day(range.start)} {minute(range.start)}
      </span>
    </figure>
  );
}

/** A text beside a place that never leaves the figure. */
function place(left: number) {
  return left > 0.6 ? { right: `${(1 - left) * 100}%` } : { left: `${left * 100}%` };
}

function Bars({
  bars,
  interval,
  range,
  most,
  worst,
}: {
  bars: Bar[];
  interval: number;
  range: Range;
  most: number;
  worst: number;
}) {
  const paths = { calm: '', cap: '', err: '', wrn: '' };
  for (const bar of bars) {
    if (bar.all === 0) continue;
    const left = at(bar.start, range) * WIDE;
    const right = at(bar.start + interval, range) * WIDE;
    // A fifth of the width is gap, as 2 of 10.
    const wide = Math.max(1, right - left - Math.min(2, (right - left) / 5));
    const box = (top: number, high: number) =>
      `M${left.toFixed(1)} ${top.toFixed(1)}h${wide.toFixed(1)}v${high.toFixed(1)}h-${wide.toFixed(1)}z`;
    const high = Math.max(1, (bar.all / most) * ABOVE);
    paths.calm += box(LINE - high, high);
    // The newest bucket has no cap while it fills.
    if (bar.start + interval <= range.end)
      paths.cap += `M${left.toFixed(1)} ${(LINE - high).toFixed(1)}h${wide.toFixed(1)}`;
    const errors = bar.errors ? Math.max(2, (bar.errors / worst) * BELOW) : 0;
    const warnings = bar.warnings ? Math.max(1.5, (bar.warnings / worst) * BELOW) : 0;
    if (errors) paths.err += box(LINE + 1, errors);
    if (warnings) paths.wrn += box(LINE + 1 + errors, warnings);
  }
  return (
    <>
      <path class="calm" d={paths.calm} />
      <path class="cap" d={paths.cap} vector-effect="non-scaling-stroke" />
      <path class="err" d={paths.err} />
      <path class="wrn" d={paths.wrn} />
    </>
  );
}
