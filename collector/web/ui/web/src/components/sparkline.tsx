// Sparklines for table rows. The numbers beside them say the same, so screen readers skip them.
import type { Series } from '../lib/request-series';
import './sparkline.css';

/** Requests grow upwards; slow and failed ones hang below, on the same scale unless they are too few for it. */
export function Requests({
  series: { all, errors, slow },
  hasOwnScale,
}: {
  series: Pick<Series, 'all' | 'errors' | 'slow'>;
  hasOwnScale?: boolean;
}) {
  const trouble = slow.map((one, index) => one + (errors[index] ?? 0));
  const [above, below] = [Math.max(1, ...all), Math.max(1, ...(hasOwnScale ? trouble : all))];
  const step = 240 / all.length;
  const wide = (step * 0.75).toFixed(2);
  const bars = (of: number[], from: number, high: number) =>
    of
      .map((one, index) =>
        one
          ? `M${(index * step).toFixed(2)} ${from}v${(Math.sign(high) * Math.max(1, (one / (high < 0 ? above : below)) * Math.abs(high))).toFixed(1)}h${wide}V${from}`
          : '',
      )
      .join('');
  return (
    <svg class="requests" viewBox="0 0 240 30" preserveAspectRatio="none" aria-hidden="true">
      <path class="c" d={bars(all, 17, -15)} />
      <path
        class="w"
        d={bars(
          slow.map((one, index) => one && (trouble[index] ?? 0)),
          18,
          12,
        )}
      />
      <path class="x" d={bars(errors, 18, 12)} />
    </svg>
  );
}

/** An SVG path through values; null leaves a gap. `y` places a value. */
export function lineOf(values: (number | null)[], x: (index: number) => number, y: (value: number) => number): string {
  return values
    .map((one, index) => {
      if (one === null) return '';
      const point = `${x(index).toFixed(1)} ${y(one).toFixed(1)}`;
      // A value between two gaps is a dot.
      return (values[index - 1] ?? null) === null ? `M${point}h0.1` : `L${point}`;
    })
    .join('');
}

/** A line from zero to `most`, or to its highest value. */
export function Line({
  values,
  most = 0,
  tone = '',
}: {
  values: (number | null)[];
  most?: number;
  tone?: '' | 'slow' | 'bad';
}) {
  const top = Math.max(Number.MIN_VALUE, most, ...values.map((one) => one ?? 0));
  const step = 120 / Math.max(1, values.length - 1);
  return (
    <svg class={`line ${tone}`} viewBox="0 0 120 18" aria-hidden="true">
      <path
        d={lineOf(
          values,
          (index) => index * step,
          (one) => 16 - (one / top) * 14,
        )}
      />
    </svg>
  );
}
