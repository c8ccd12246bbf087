// The day before the time of a row. A list shows days when its range is longer than a day, or any of its rows is not of today.
import { range } from '../frame/range';
import { language } from '../frame/texts';
import { date, day, zone } from '../frame/time';

const DAY_MS = 86_400_000;
/** Pixels for the longest day, such as `28 Sept 2026`. */
const WIDTHS = { en: { plain: 54, withYear: 88 }, ko: { plain: 66, withYear: 114 } };

/** The style of a list with rows at these times: `--day` is the width of its days. Undefined if it needs none. */
export function daysOf(times: number[], zoned = zone(), now = Date.now()): { '--day': string } | undefined {
  const { start, end } = range();
  const first = times.reduce((least, time) => Math.min(least, time), end - start > DAY_MS ? start : now);
  const last = times.reduce((most, time) => Math.max(most, time), now);
  const from = date(first, zoned);
  const to = date(last, zoned);
  if (from === to) return undefined;
  const hasYears = from.slice(0, 4) !== to.slice(0, 4);
  return { '--day': `${WIDTHS[language.value][hasYears ? 'withYear' : 'plain']}px` };
}

export function Day({ time, zoned = zone() }: { time: number; zoned?: string }) {
  return <span class="day">{day(time, zoned)} </span>;
}
