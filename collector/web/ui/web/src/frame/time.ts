// Times and their zone. One zone holds for axis, list, picker and export; it stands in the address, else in the browser's
// memory, else it is that of the machine.
import { present } from './file';
import { param } from './router';
import { kept } from './kept';
import { language } from './texts';

const formats = new Map<string, Intl.DateTimeFormat>();

function format(zone: string, options: Intl.DateTimeFormatOptions, locale = 'en-GB'): Intl.DateTimeFormat {
  const key = `${locale}|${zone}|${JSON.stringify(options)}`;
  let made = formats.get(key);
  if (!made) {
    made = new Intl.DateTimeFormat(locale, { timeZone: zone, hourCycle: 'h23', ...options });
    formats.set(key, made);
  }
  return made;
}

/** Making a formatter takes longer than drawing a row, and every time that is shown asks for the zone. */
let machineZone: string | undefined;

export function isZone(name: string): boolean {
  if (name === '') return false;
  try {
    format(name, {});
    return true;
  } catch {
    return false;
  }
}

/** The zone in force. */
export function zone(): string {
  for (const name of [param('tz'), kept('zone')]) if (isZone(name)) return name;
  return (machineZone ??= Intl.DateTimeFormat().resolvedOptions().timeZone || 'UTC');
}

/** How people call a zone: its city. */
export function zoneName(name: string): string {
  // Browsers do not translate the names of cities.
  if (name === 'Asia/Seoul' && language.value === 'ko') return '서울';
  return (name.split('/').at(-1) ?? name).replaceAll('_', ' ');
}

const CLOCK = { hour: '2-digit', minute: '2-digit', second: '2-digit' } as const;

/** `03:07:12` */
export function clock(milliseconds: number, zoned = zone()): string {
  return format(zoned, CLOCK).format(milliseconds);
}

/** `03:07` */
export function minute(milliseconds: number, zoned = zone()): string {
  return format(zoned, { hour: '2-digit', minute: '2-digit' }).format(milliseconds);
}

/** `03:07:12.795` */
export function precise(milliseconds: number, zoned = zone()): string {
  const rest = ((Math.floor(milliseconds) % 1000) + 1000) % 1000;
  return `${clock(milliseconds, zoned)}.${String(rest).padStart(3, '0')}`;
}

/** `18 Dec`, in Korean `12월 18일`. A day of another year than that of `now` has its year. */
export function day(milliseconds: number, zoned = zone(), now = Date.now()): string {
  const locale = language.value === 'ko' ? 'ko-KR' : 'en-GB';
  const years = format(zoned, { year: 'numeric' });
  const year = years.format(milliseconds) === years.format(now) ? undefined : 'numeric';
  return format(zoned, { day: 'numeric', month: 'short', year }, locale).format(milliseconds);
}

/** `2026-12-18` */
export function date(milliseconds: number, zoned = zone()): string {
  return format(zoned, { year: 'numeric', month: '2-digit', day: '2-digit' }, 'en-CA').format(milliseconds);
}

/** `2026-12-18 03:07:12`, as the picker reads it. */
export function written(milliseconds: number, zoned = zone()): string {
  return `${date(milliseconds, zoned)} ${clock(milliseconds, zoned)}`;
}

/** A time with its day where it is not of today: `03:07:12` or `18 Dec 03:07:12`. */
export function dateTime(milliseconds: number, zoned = zone(), now = Date.now()): string {
  const time = clock(milliseconds, zoned);
  return date(milliseconds, zoned) === date(now, zoned) ? time : `${day(milliseconds, zoned, now)} ${time}`;
}

/** Like {@link dateTime}, without seconds. */
export function dateMinute(milliseconds: number): string {
  return dateTime(milliseconds).slice(0, -3);
}

/** Milliseconds since 1970 of the API's nanoseconds, with what is below a millisecond as a fraction. */
export function ofNanoseconds(text: string): number {
  const nanoseconds = BigInt(text);
  return Number(nanoseconds / 1_000_000n) + Number(nanoseconds % 1_000_000n) / 1e6;
}

/** Nanoseconds since 1970 of an RFC 3339 time in UTC, with all its digits. */
export function nanoseconds(time: string): bigint {
  const digits = /\.(\d{1,9})/.exec(time)?.[1] ?? '';
  return BigInt(Date.parse(`${time.slice(0, 19)}Z`)) * 1_000_000n + BigInt(digits.padEnd(9, '0'));
}

/** How far a zone is ahead of UTC at a moment, in milliseconds. */
function offset(milliseconds: number, zoned: string): number {
  const whole = Math.floor(milliseconds / 1000) * 1000;
  return Date.parse(`${written(whole, zoned).replace(' ', 'T')}Z`) - whole;
}

const TYPED =
  /^(?:(\d{4}-\d\d-\d\d)(?:[T ]+|$))?(?:(\d{1,2}:\d\d)(?:(:\d\d)(?:[.,](\d{1,9}))?)? ?(Z|UTC|[+-]\d\d:?\d\d)?)?$/i;

/**
 * Reads `2026-12-18 03:07:12.795`, `2026-12-18 03:07`, `2026-12-18` or `03:07` (of today) in a zone, and
 * `2026-12-18T03:07:12Z` or `2026-12-18 12:07 +09:00` in their own. Returns null for a time that does not exist.
 */
export function parse(text: string, zoned = zone(), now = present()): number | null {
  const [, typedDate, time, seconds = ':00', fraction = '', ahead] = TYPED.exec(text.trim()) ?? [];
  if (!typedDate && (!time || ahead)) return null;
  const ofDay = typedDate ?? date(now, zoned);
  // `Date` takes 30 February for 2 March.
  if (new Date(ofDay).toJSON()?.slice(0, 10) !== ofDay) return null;
  const wallTime = `${ofDay}T${(time ?? '00:00').padStart(5, '0')}${seconds}.${fraction.padEnd(3, '0').slice(0, 3)}`;
  const suffix = ahead && /^[+-]/.test(ahead) ? `${ahead.slice(0, 3)}:${ahead.slice(-2)}` : 'Z';
  const asUtc = Date.parse(wallTime + suffix);
  if (Number.isNaN(asUtc)) return null;
  if (ahead) return asUtc;
  // The offset at the guess may be that of the other side of a change of clocks; the second look settles it.
  const guess = asUtc - offset(asUtc, zoned);
  return asUtc - offset(guess, zoned);
}

/** The time that some figures cover: `12:03–12:30`, with the days unless they are today. */
export function period({ start, end }: { start: number; end: number }): string {
  if (day(start) === day(end)) return `${dateMinute(start)}–${minute(end)}`;
  return `${day(start)} ${minute(start)} – ${day(end)} ${minute(end)}`;
}
