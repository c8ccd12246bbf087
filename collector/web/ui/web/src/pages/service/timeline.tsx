// One time axis for a service's requests, trouble, durations and versions. A deployment is a line through all of them.
import { duration, short } from '../../frame/figures';
import type { Range } from '../../frame/range';
import { clock } from '../../frame/time';
import { isSlower, type Course, type Series } from '../../lib/request-series';
import type { Findings } from '../../lib/findings';
import type { Version } from '../../lib/instances';
import { at } from '../../lib/scale';
import { lineOf } from '../../components/sparkline';
import { VolumeChart } from '../../components/volume-chart';
import { text } from './texts';

const [WIDE, HIGH] = [1200, 76];
/** More versions are the newest of them. */
const VERSIONS_MAX = 6;

interface Drawn {
  course: Course;
  series: Series;
  range: Range;
  releases: Findings['releases'];
  isLate: boolean;
}

export function Timeline({ course, series, range, releases, isLate }: Drawn) {
  const { start, interval } = course;
  const bars = series.all.map((all, index) => ({
    start: start + index * interval,
    all,
    errors: series.errors[index] ?? 0,
    warnings: series.slow[index] ?? 0,
  }));
  // The first and the last bucket with requests may have data for only a part of their time, which would understate a rate.
  const hasWholeBucket = series.all.findLastIndex(Boolean) - series.all.findIndex(Boolean) >= 2;
  const perSecond = (of: number[]) => (most: string) =>
    hasWholeBucket ? `${short(Math.max(...of) / (interval / 1000))}/s` : most;
  const scale = {
    above: perSecond(series.all),
    below: perSecond(bars.map((bar) => bar.errors + bar.warnings)),
    bad: text().trouble,
  };
  const marks = releases.map(({ version, time }) => ({
    time: Date.parse(time),
    text: text().deployed(version, clock(Date.parse(time))),
  }));
  return (
    <VolumeChart bars={bars} interval={interval} range={range} marks={marks} scale={scale} isLate={isLate}>
      <Durations series={series} x={(index) => at(start + (index + 0.5) * interval, range) * WIDE} />
    </VolumeChart>
  );
}

function Durations({ series: { p50, p95 }, x }: { series: Series; x: (index: number) => number }) {
  const known = (of: (number | null)[]) => of.filter((one) => one !== null);
  const powers = [...known(p50), ...known(p95)].map((one) => Math.log10(Math.max(1, one)));
  if (powers.length === 0) return null;
  // At least a factor of ten, so that noise does not look like a change.
  const low = Math.min(...powers) - 0.1;
  const high = Math.max(low + 1.2, Math.max(...powers) + 0.1);
  const y = (nanoseconds: number) =>
    HIGH - 4 - ((Math.log10(Math.max(1, nanoseconds)) - low) / (high - low)) * (HIGH - 16);
  const every = Math.ceil((high - low) / 4);
  const lines = Array.from({ length: 20 }, (_, power) => power)
    .filter((power) => power >= low && power <= high && power % every === 0)
    .map((power) => 10 ** power);
  const usual = known(p95).toSorted((a, b) => a - b)[known(p95).length >> 2];
  // The percentile of a few requests jumps by chance, so only a run of four high values is marked.
  const isRun = (from: number) => [0, 1, 2, 3].every((by) => isSlower(p95[from + by], usual));
  const slow = p95.map((one, index) => ([0, 1, 2, 3].some((back) => isRun(index - back)) ? one : null));
  const [median = 0, tail = 0] = [known(p50).at(-1), known(p95).at(-1)];
  const tailAt = Math.min(y(tail), HIGH - 18);
  return (
    <div class="durations">
      <svg viewBox={`0 0 ${WIDE} ${HIGH}`} preserveAspectRatio="none" role="img" aria-label={text().durations}>
        <path class="base" d={lines.map((one) => `M0 ${y(one).toFixed(1)}H${WIDE}`).join('')} />
        <path class="p50" d={lineOf(p50, x, y)} />
        <path d={lineOf(p95, x, y)} />
        <path class="slow" d={lineOf(slow, x, y)} />
      </svg>
      {lines.map((one) => (
        <small key={one} style={{ top: `${y(one) - 14}px` }}>
          {duration(one).replace(/\.0+ /, ' ')}
        </small>
      ))}
      <small class="last" style={{ top: `${tailAt - 7}px` }}>
        p95 {duration(tail)}
      </small>
      <small class="last" style={{ top: `${Math.max(y(median), tailAt + 13) - 7}px` }}>
        p50 {duration(median)}
      </small>
    </div>
  );
}

/** A line for each version, as long as it ran. */
export function Versions({ versions, range }: { versions: Version[]; range: Range }) {
  return (
    <ol class="runs" aria-label={text().versions}>
      {versions.slice(-VERSIONS_MAX).map(({ version, first, last, instances }) => {
        const [from, to] = [at(first, range) * 100, at(last, range) * 100];
        return (
          <li key={version}>
            <i style={{ left: `${from}%`, right: `${100 - to}%` }} />
            <span style={from > 70 ? { right: `${100 - from}%` } : { left: `${from}%` }}>
              {version}, {text().instanceCount(instances)}
            </span>
          </li>
        );
      })}
    </ol>
  );
}
