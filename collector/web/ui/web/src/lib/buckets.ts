// The arithmetic of histograms: native and classic ones in one form, their percentiles, and the rows of a heatmap.
import type { Labels, Line } from './lines';

export interface Bucket {
  lower: number;
  upper: number;
  count: number;
}

/** A series of histograms. */
export interface Distribution {
  labels: Labels;
  /** The buckets at each time. */
  columns: Bucket[][];
  /** Values are taken to be spread evenly over a bucket on a log scale, as in PromQL. */
  isExponential: boolean;
  /** It came as one series for each bound. */
  isClassic?: boolean;
}

/** A histogram in the API of Prometheus. */
export interface Native {
  buckets?: [rule: number, lower: string, upper: string, count: string][];
}

export const PERCENTILES = [0.5, 0.95, 0.99];
const ROWS = 16;
/** The lowest row, in doublings: finer ones would have equal labels. */
const FINEST = 1 / 8;

function numberOf(text: string): number {
  return Number(text.replace('Inf', 'Infinity'));
}

export function ofNative(labels: Labels, histograms: (Native | undefined)[]): Distribution {
  const columns = histograms.map((histogram) =>
    (histogram?.buckets ?? [])
      .map(([, lower, upper, count]) => ({ lower: numberOf(lower), upper: numberOf(upper), count: Number(count) }))
      .filter(({ count }) => Number.isFinite(count)),
  );
  // The response does not name the layout. The zero bucket may cut its neighbours short, and the outermost buckets have no end.
  const fits = (buckets: Bucket[]) => {
    const zero = buckets.find(({ lower, upper }) => lower === -upper)?.upper;
    return buckets.every((bucket) => inner(bucket) === zero || outer(bucket) === zero || isOnGrid(bucket));
  };
  return { labels, columns, isExponential: columns.every(fits) };
}

const inner = ({ lower, upper }: Bucket) => Math.min(Math.abs(lower), Math.abs(upper));
const outer = ({ lower, upper }: Bucket) => Math.max(Math.abs(lower), Math.abs(upper));
const doublings = (bucket: Bucket) => Math.log2(outer(bucket) / inner(bucket));
const isWhole = (number: number) => Math.abs(number - Math.round(number)) < 1e-4;

function isOnGrid(bucket: Bucket): boolean {
  const scale = Math.log2(doublings(bucket));
  return isWhole(scale) && isWhole(Math.log2(outer(bucket)) / 2 ** Math.round(scale));
}

/** The classic histograms among lines, and the other lines. As in PromQL, one needs the bound `+Inf` and another. */
export function ofClassic(lines: Line[]): { distributions: Distribution[]; others: Line[] } {
  const groups = new Map<string, { labels: Labels; parts: { bound: number; line: Line }[] }>();
  for (const line of lines) {
    const { le, ...labels } = line.labels;
    const bound = numberOf(le ?? 'NaN');
    if (Number.isNaN(bound)) continue;
    const key = JSON.stringify(labels);
    const group = groups.get(key) ?? { labels, parts: [] };
    group.parts.push({ bound, line });
    groups.set(key, group);
  }
  const whole = [...groups.values()].filter(
    ({ parts }) => parts.length > 1 && parts.some(({ bound }) => bound === Infinity),
  );
  const distributions = whole.map(({ labels, parts }) => {
    parts.sort((a, b) => a.bound - b.bound);
    const columns = (parts[0]?.line.values ?? []).map((_, column) => {
      const buckets: Bucket[] = [];
      let below = 0;
      for (const { bound, line } of parts) {
        const value = line.values[column] ?? null;
        if (value === null) continue;
        // Rates of equal counters differ in their last digits.
        const count = value - below > value * 1e-12 ? value - below : 0;
        buckets.push({ lower: buckets.at(-1)?.upper ?? -Infinity, upper: bound, count });
        below += count;
      }
      return buckets;
    });
    return { labels, columns, isExponential: false, isClassic: true };
  });
  const used = new Set(whole.flatMap(({ parts }) => parts.map(({ line }) => line)));
  return { distributions, others: lines.filter((line) => !used.has(line)) };
}

/** Adds up equal buckets. Those of different layouts stay apart, and may overlap. */
export function merged(lists: Bucket[][]): Bucket[] {
  const byUpper = new Map<number, Bucket[]>();
  for (const list of lists) {
    for (const bucket of list) {
      const known = byUpper.get(bucket.upper) ?? [];
      const same = known.find(({ lower }) => lower === bucket.lower);
      if (same) same.count += bucket.count;
      else byUpper.set(bucket.upper, [...known, { ...bucket }]);
    }
  }
  return [...byUpper.values()].flat();
}

/** All series as one. */
export function together(all: Distribution[]): Distribution {
  const columns = (all[0]?.columns ?? []).map((_, column) => merged(all.map((one) => one.columns[column] ?? [])));
  return { labels: {}, columns, isExponential: all.every(({ isExponential }) => isExponential) };
}

export const total = (buckets: Bucket[]) => buckets.reduce((sum, { count }) => sum + count, 0);

/** Where a bucket without a lower bound is taken to begin. */
const floorOf = (lower: number, upper: number) => (lower === -Infinity ? Math.min(0, upper) : lower);

/** The observations up to a value. */
function upTo(buckets: Bucket[], value: number, isExponential: boolean): number {
  let sum = 0;
  for (const bucket of buckets) {
    const { upper, count } = bucket;
    const lower = floorOf(bucket.lower, upper);
    if (value >= upper) sum += count;
    else if (value <= lower) continue;
    else if (isExponential && lower * upper > 0) sum += (count * Math.log(value / lower)) / Math.log(upper / lower);
    else sum += (count * (value - lower)) / (upper - lower);
  }
  return sum;
}

/** The observations in a row. The lowest row includes its lower edge. */
export function countIn(buckets: Bucket[], edges: number[], row: number, isExponential: boolean): number {
  const high = upTo(buckets, edges[row + 1] ?? Infinity, isExponential);
  const count = high - (row > 0 ? upTo(buckets, edges[row] ?? 0, isExponential) : 0);
  return Math.abs(count) > Math.abs(high) * 1e-9 ? count : 0;
}

function boundsOf(buckets: Bucket[]): number[] {
  return [...new Set(buckets.flatMap(({ lower, upper }) => [lower, upper]))].sort((a, b) => a - b);
}

/** The value that `histogram_quantile` gives; null without observations. */
export function quantile(share: number, all: Bucket[], isExponential: boolean): number | null {
  const filled = all.filter(({ count }) => count > 0);
  // A zero bucket ends at 0 on a side that has no buckets.
  const [hasBelow, hasAbove] = [filled.some(({ upper }) => upper < 0), filled.some(({ lower }) => lower > 0)];
  const buckets = filled.map((one) => {
    if (!isExponential || one.lower !== -one.upper || hasBelow === hasAbove) return one;
    return hasAbove ? { ...one, lower: 0 } : { ...one, upper: 0 };
  });
  if (buckets.length === 0) return null;
  const [bounds, rank] = [boundsOf(buckets), share * total(buckets)];
  let [low, high] = [-1, bounds.length - 1];
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if (upTo(buckets, bounds[middle] ?? 0, isExponential) >= rank) high = middle;
    else low = middle;
  }
  const upper = bounds[high] ?? 0;
  const lower = floorOf(bounds[low] ?? upper, upper);
  if (upper === Infinity || lower === upper) return lower;
  // Observations that are exactly the upper bound are not spread over the interval.
  const spread = buckets.filter((one) => one.lower !== upper);
  const [before, after] = [upTo(spread, lower, isExponential), upTo(spread, upper, isExponential)];
  const part = Math.min(1, (rank - before) / (after - before));
  return isExponential && lower * upper > 0 ? lower * (upper / lower) ** part : lower + (upper - lower) * part;
}

/** The edges of the rows of a heatmap, ascending; none without observations. They are bounds of buckets, so counts stay exact. */
export function edgesOf({ columns, isExponential }: Distribution): number[] {
  const all = merged(columns.map((buckets) => buckets.map((one) => ({ ...one, count: Math.abs(one.count) }))));
  const filled = all.filter(({ count }) => count > 0);
  if (filled.length === 0) return [];
  if (isExponential) return logEdges(filled);
  const ends = boundsOf(filled);
  const bounds = boundsOf(all).filter((bound) => bound >= (ends[0] ?? 0) && bound <= (ends.at(-1) ?? 0));
  const stride = Math.ceil((bounds.length - 1) / ROWS);
  // A bucket without an end keeps a row of its own.
  const isBesideEndless = (index: number) => bounds[index - 1] === -Infinity || bounds[index + 1] === Infinity;
  const edges = bounds.filter(
    (_, index) => index % stride === 0 || index === bounds.length - 1 || isBesideEndless(index),
  );
  return edges.length > 1 ? edges : [...bounds, ...bounds];
}

/** Rows of equal height on a log scale for each sign, and one for what lies between them. */
function logEdges(filled: Bucket[]): number[] {
  const sides = [filled.filter(({ upper }) => upper < 0), filled.filter(({ lower }) => lower > 0)];
  const zero = filled
    .filter(({ lower, upper }) => lower <= 0 && upper >= 0)
    .reduce((most, one) => Math.max(most, outer(one)), -1);
  const widest = sides.flat().reduce((most, one) => Math.max(most, doublings(one)), FINEST);
  for (let height = 2 ** Math.ceil(Math.log2(widest) - 1e-4); ; height *= 2) {
    const [negative = [], positive = []] = sides.map((side) => {
      if (side.length === 0) return [];
      const first = Math.floor(
        Math.log2(side.reduce((least, one) => Math.min(least, inner(one)), Infinity)) / height + 1e-9,
      );
      const last = Math.ceil(Math.log2(side.reduce((most, one) => Math.max(most, outer(one)), 0)) / height - 1e-9);
      const edges = Array.from({ length: last - first + 1 }, (_, index) => 2 ** ((first + index) * height));
      // The server's digits of a bound count, so that no sliver of a bucket falls into the next row.
      const bounds = side.flatMap((one) => [inner(one), outer(one)]);
      return edges.map((edge) => Math.max(zero, bounds.find((bound) => Math.abs(bound / edge - 1) < 1e-9) ?? edge));
    });
    if (negative.length + positive.length > ROWS + 1) continue;
    const [left, right] = [[...new Set(negative)].map((edge) => -edge).reverse(), [...new Set(positive)]];
    if (zero < 0) return [...left, ...right];
    return [...(left.length > 0 ? left : [0 - zero]), ...(right.length > 0 ? right : [zero])];
  }
}

/** One of four strengths, or 0 for an empty cell. By the root, so that a thin tail stays visible beside the bulk. */
export function strength(count: number, most: number): number {
  return count === 0 ? 0 : Math.max(1, Math.ceil(4 * Math.sqrt(Math.abs(count) / most)));
}
