// The curves of a query. Dragging over them chooses a range; a ring is a measured value whose trace is a click away.
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { count, short } from '../frame/figures';
import { toMoments } from '../frame/range';
import { change, href } from '../frame/router';
import { texts } from '../frame/texts';
import { theme } from '../frame/theme';
import { clock, day, minute, zone } from '../frame/time';
import { at, joined, type Mark } from '../lib/scale';
import { distinct, type Example, type Line } from '../lib/lines';
import { isNarrow } from '../lib/narrow';
import './chart.css';

const text = texts({
  en: {
    chart: (count: string) => `Chart of ${count} series; the values are in the table below`,
    example: (value: string) => `Exemplar: trace with value ${value}`,
  },
  ko: {
    chart: (count: string) => `시계열 ${count}개의 차트, 수치는 아래 표에 있습니다`,
    example: (value: string) => `측정값 ${value}의 트레이스`,
  },
});

const HIGH = 260;
const COLOURS = 8;
/** The width of a stretch that has one ring at most, in pixels. */
const RING_ROOM = 48;

/** The class that has the colour of the series with this number. */
export function colourAt(index: number): string {
  return `curve-${(index % COLOURS) + 1}`;
}

export const DASHES = [[], [6, 3], [1.5, 3]];

/** Series with one colour differ by their dashes. */
export function dashAt(index: number): number {
  return Math.floor(index / COLOURS) % DASHES.length;
}

interface Charted {
  times: number[];
  lines: Line[];
  examples: Example[];
  /** Deployments and what people marked. */
  made: Mark[];
  /** The number of the series that is looked at; the others are pale then. */
  chosen: number | null;
  /** Writes a value. */
  figure?: (value: number) => string;
  /** The distances that labels of the scale may have, where powers of ten are not round. */
  steps?: number[] | undefined;
  /** For each line. */
  dashes?: number[][];
  /** For each line, the name of a colour of `tokens.css`. */
  colours?: string[];
  /** A dotted line, which the scale always includes. */
  limit?: { value: number; text: string } | undefined;
  /** A second scale on the right, and for each line whether it is on it. */
  right?: { lines: boolean[]; figure: (value: number) => string } | undefined;
  /** The scale runs from zero to at least this value. */
  reach?: number;
  /** In pixels. */
  high?: number;
  /** For screen readers, where no table follows. */
  label?: string;
}

interface Flag extends Mark {
  left: number;
  /** Near the right end its text stands to the left of its line. */
  isLate: boolean;
}

interface Ring extends Example {
  left: number;
  top: number;
}

export function Chart({
  times,
  lines,
  examples,
  made,
  chosen,
  figure = short,
  steps,
  dashes,
  colours,
  limit,
  right,
  reach,
  high = HIGH,
  label,
}: Charted) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [rings, setRings] = useState<Ring[]>([]);
  const [flags, setFlags] = useState<Flag[]>([]);
  const [limitAt, setLimitAt] = useState<{ left: number; top: number; width: number } | null>(null);
  const [shownTheme, zoned] = [theme(), zone()];
  const latest = useRef({ examples, made });
  latest.current = { examples, made };
  const put = (self: uPlot) => {
    setRings(ringsOf(self, latest.current.examples));
    setFlags(flagsOf(self, latest.current.made));
    const [left, top, width] = [self.bbox.left, self.bbox.top, self.bbox.width].map(
      (length) => length / devicePixelRatio,
    ) as [number, number, number];
    setLimitAt(limit ? { left, top: top + self.valToPos(limit.value, 'y'), width } : null);
  };

  useEffect(() => {
    const parent = place.current;
    if (!parent) return undefined;
    const style = getComputedStyle(parent);
    // A custom property comes as it was written, with both themes in it; the colour of an element is one of them.
    const colour = (name: string) => {
      const probe = document.createElement('i');
      probe.style.color = `var(--${name})`;
      parent.append(probe);
      const found = getComputedStyle(probe).color;
      probe.remove();
      return found;
    };
    const axis: uPlot.Axis = {
      stroke: colour('ink-3'),
      font: `11px ${style.fontFamily}`,
      grid: { stroke: colour('line'), width: 1 },
      ticks: { show: false },
    };
    const made = new uPlot(
      {
        width: parent.clientWidth,
        height: high,
        legend: { show: false },
        tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), zoned),
        cursor: { drag: { x: true, y: false, setScale: false }, points: { size: 5 } },
        scales: {
          right: { range: (_, least, most) => span(least, most) },
          y: {
            range: (_, least, most) =>
              limit
                ? span(Math.min(least ?? limit.value, limit.value), Math.max(most ?? limit.value, limit.value))
                : reach === undefined
                  ? span(least, most)
                  : span(0, Math.max(most ?? 0, reach)),
          },
        },
        axes: [
          {
            ...axis,
            values: (_, splits, __, ___, step) => splits.map((seconds) => moment(seconds * 1000, step, zoned)),
          },
          { ...axis, ...scaleOf(figure), ...(steps && { incrs: steps }) },
          ...(right
            ? [
                {
                  ...axis,
                  scale: 'right',
                  side: 1,
                  grid: { show: false },
                  ...scaleOf(right.figure),
                } satisfies uPlot.Axis,
              ]
            : []),
        ],
        series: [
          {},
          ...lines.map((_, index): uPlot.Series => ({
            scale: right?.lines[index] ? 'right' : 'y',
            stroke: colour(colours?.[index] ?? colourAt(index)),
            width: 1.5,
            dash: (dashes?.[index] ?? DASHES[dashAt(index)] ?? []).map((length) => length * devicePixelRatio),
            points: {
              size: 4,
              filter: (self, series, areAllShown) => (areAllShown ? null : isolated(self.data[series])),
            },
          })),
        ],
        hooks: {
          setSelect: [
            (self) => {
              if (self.select.width < 3) return;
              const at = (left: number) => self.posToVal(left, 'x') * 1000;
              change(toMoments(at(self.select.left), at(self.select.left + self.select.width)));
            },
          ],
          draw: [put],
        },
      },
      [times, ...lines.map(({ values }) => values)] as uPlot.AlignedData,
      parent,
    );
    plot.current = made;
    const fit = new ResizeObserver(() => {
      if (parent.clientWidth > 0 && parent.clientWidth !== made.width)
        made.setSize({ width: parent.clientWidth, height: high });
    });
    fit.observe(parent);
    return () => {
      fit.disconnect();
      made.destroy();
      plot.current = null;
    };
  }, [times, lines, figure, shownTheme, zoned, limit?.value, high]);
  useEffect(() => {
    if (plot.current) put(plot.current);
  }, [examples, made]);
  useEffect(() => {
    lines.forEach((_, index) => {
      const series = plot.current?.series[index + 1];
      if (series) series.alpha = chosen === null || chosen === index ? 1 : 0.15;
    });
    plot.current?.redraw(false);
  }, [chosen, lines]);
  return (
    <figure class="chart" style={{ minHeight: `${high}px` }} aria-label={label ?? text().chart(count(lines.length))}>
      <div ref={place} />
      {limit && limitAt && (
        <small
          class="limit"
          style={{ left: `${limitAt.left}px`, top: `${limitAt.top}px`, width: `${limitAt.width}px` }}
        >
          <span>{limit.text}</span>
        </small>
      )}
      {flags.map(({ time, text: label, left, isLate }) => (
        <small key={`${time} ${label}`} class={isLate ? 'flag late-flag' : 'flag'} style={{ left: `${left}px` }}>
          {label && <span>{label}</span>}
        </small>
      ))}
      {rings.map(({ time, value, trace, left, top }) => (
        <a
          key={`${trace} ${time}`}
          class="ring"
          style={{ left: `${left}px`, top: `${top}px` }}
          href={href(`/trace/${trace}`)}
          title={text().example(figure(value))}
          aria-label={text().example(figure(value))}
        />
      ))}
    </figure>
  );
}

/** The positions of the values that have no neighbour. No line leads to them, so they are drawn as points. */
function isolated(values: ArrayLike<number | null | undefined> = []): number[] {
  const positions = Array.from({ length: values.length }, (_, position) => position);
  return positions.filter((at) => values[at] != null && values[at - 1] == null && values[at + 1] == null);
}

/** The labels of a scale. Bytes are round in powers of two. */
function scaleOf(figure: (value: number) => string): uPlot.Axis {
  const steps = figure(2048).includes('KiB') ? { incrs: Array.from({ length: 64 }, (_, power) => 2 ** power) } : {};
  return {
    ...steps,
    size: (_, labels) => axisWidth(labels),
    values: (_, splits) => splits.map((value) => (value === 0 ? '0' : figure(value))),
  };
}

/** Room for the longest label, at about 6.5 pixels per character. uPlot's first call has no labels. */
function axisWidth(labels: string[] | null): number {
  return Math.max(56, 16 + 6.5 * Math.max(0, ...(labels ?? []).map((label) => label.length)));
}

/** A moment on the axis, as finely as the steps between two of them. */
function moment(time: number, stepSeconds: number, zoned: string): string {
  const label = minute(time, zoned);
  if (stepSeconds >= 86_400 || (stepSeconds >= 3_600 && label === '00:00')) return day(time, zoned);
  return stepSeconds < 60 ? clock(time, zoned) : label;
}

/** From 0 where that is near, so that a small change of a large value is not hidden and a quiet line is not a mountain range. */
export function span(least: number, most: number): [number, number] {
  if (least === null || most === null || !Number.isFinite(least) || !Number.isFinite(most)) return [0, 1];
  if (least === most) return least === 0 ? [0, 1] : least > 0 ? [0, least * 1.25] : [least * 1.25, 0];
  const room = (most - least) * 0.08;
  const isFlat = most - least < 0.05 * Math.max(Math.abs(most), Math.abs(least));
  const isNearZero = least >= 0 && (isFlat || least < most * 0.7);
  return [isNearZero ? 0 : least - room, most <= 0 && most > least * 0.7 ? 0 : most + room];
}

/** Where marks stand; those too near to each other to be read become one. */
function flagsOf(plot: uPlot, made: Mark[]): Flag[] {
  const { min: first, max: last } = plot.scales.x ?? {};
  if (first == null || last == null || last <= first) return [];
  const range = { start: first * 1000, end: last * 1000 };
  const within = made.filter(({ time }) => time >= range.start && time <= range.end);
  return joined(within, range, (more) => `+${more}`).map((mark) => {
    const left = plot.valToPos(mark.time / 1000, 'x') + plot.bbox.left / devicePixelRatio;
    return { ...mark, left, isLate: at(mark.time, range) > (isNarrow() ? 0.5 : 0.8) };
  });
}

/** Positions of the examples among the curves. Examples outside the plot are left out, since they would only contradict the figures. */
function ringsOf(plot: uPlot, examples: Example[]): Ring[] {
  const { min: low, max: high } = plot.scales.y ?? {};
  const { min: first, max: last } = plot.scales.x ?? {};
  if (low == null || high == null || first == null || last == null) return [];
  const ratio = devicePixelRatio;
  const within = examples.filter(({ time }) => time >= first && time <= last).sort((a, b) => b.value - a.value);
  // Services that measure one request give one example each; one ring leads to its trace.
  const all = distinct(within, ({ trace }) => trace).map((example) => ({
    ...example,
    left: plot.valToPos(example.time, 'x') + plot.bbox.left / ratio,
    // One request may be far from a quantile or a rate. It is then drawn at the edge, and its figure gives the real value.
    top: plot.valToPos(Math.min(Math.max(example.value, low), high), 'y') + plot.bbox.top / ratio,
  }));
  // A long range has thousands of examples: the highest of each stretch stays, and none that would touch another.
  const kept: Ring[] = [];
  for (const ring of distinct(all, ({ left }) => String(Math.floor(left / RING_ROOM)))) {
    if (kept.every(({ left, top }) => Math.hypot(left - ring.left, top - ring.top) >= RING_ROOM / 2)) kept.push(ring);
  }
  return kept;
}
