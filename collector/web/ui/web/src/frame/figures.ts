// Figures as people read them: three digits that count, with their unit. What is rounded for good reason says so with ≈.
import { language, plural, texts } from './texts';

const formats = new Map<string, Intl.NumberFormat>();

function formatWith(key: string, options: Intl.NumberFormatOptions): Intl.NumberFormat {
  const known = `${language.value} ${key}`;
  let made = formats.get(known);
  if (!made) {
    made = new Intl.NumberFormat(language.value, options);
    formats.set(known, made);
  }
  return made;
}

function format(digits: number, least = 0): Intl.NumberFormat {
  return formatWith(`${digits} ${least}`, { maximumFractionDigits: digits, minimumFractionDigits: least });
}

/** A count, whole: `47,660`. */
export function count(number: number): string {
  return format(0).format(number);
}

/** Three digits that count: `0.0004`, `0.333`, `14.2`, `2,310`, `1.5E-9`. Only zero is shown as 0. */
export function short(number: number): string {
  const size = Math.abs(number);
  if (size === 0) return '0';
  if (size < 1e-6 || size > Number.MAX_SAFE_INTEGER)
    return formatWith('scientific', { notation: 'scientific', maximumSignificantDigits: 3 }).format(number);
  if (size < 1) return formatWith('significant', { maximumSignificantDigits: 3 }).format(number);
  const digits = Number.isInteger(number) || size >= 100 ? 0 : size >= 10 ? 1 : 2;
  return format(digits, digits).format(number);
}

/** A duration: `480 ms`, `2.20 s`, `3 min 20 s`. */
export function duration(nanoseconds: number): string {
  const size = Math.abs(nanoseconds);
  if (size < 1) return `${short(nanoseconds)} ns`;
  if (size < 1e3) return `${format(0).format(nanoseconds)} ns`;
  if (size < 1e6) return `${digits(nanoseconds / 1e3)} µs`;
  if (size < 9.995e8) return `${digits(nanoseconds / 1e6)} ms`;
  const [hour, minute, second] = language.value === 'ko' ? ['시간', '분', '초'] : [' h', ' min', ' s'];
  if (size < 9.995e9) return `${(nanoseconds / 1e9).toFixed(2)}${second}`;
  if (size < 1.2e11) return `${format(1).format(nanoseconds / 1e9)}${second}`;
  const seconds = Math.round(nanoseconds / 1e9);
  const [minutes, rest] = [Math.floor(seconds / 60), seconds % 60];
  if (minutes < 120) return rest ? `${minutes}${minute} ${rest}${second}` : `${minutes}${minute}`;
  const hours = Math.floor(minutes / 60);
  return minutes % 60 ? `${hours}${hour} ${minutes % 60}${minute}` : `${hours}${hour}`;
}

const units = texts<Record<string, (count: string) => string>>({
  en: {
    s: (count) => `${count} s`,
    m: (count) => `${count} min`,
    h: (count) => plural(count, 'hour'),
    d: (count) => plural(count, 'day'),
    w: (count) => plural(count, 'week'),
  },
  ko: {
    s: (count) => `${count}초`,
    m: (count) => `${count}분`,
    h: (count) => `${count}시간`,
    d: (count) => `${count}일`,
    w: (count) => `${count}주`,
  },
});

/** A duration of an address or a query in the reader's language: `1h30m` is `1 hour 30 min`, or `1시간 30분`. */
export function spelled(written: string): string {
  const inWords = (term: string, number: string, unit: string) => `${units()[unit]?.(number) ?? term} `;
  return written.replace(/(\d+)([a-z]+)/g, inWords).trim();
}

function digits(number: number): string {
  return format(Math.abs(number) < 10 ? 1 : 0).format(number);
}

/** Bytes: `1.2 GiB`. */
export function bytes(number: number): string {
  const names = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let unit = 0;
  let left = number;
  while (Math.abs(left) >= 1024 && unit < names.length - 1) {
    left /= 1024;
    unit += 1;
  }
  return `${short(left)} ${names[unit]}`;
}

/** A share from 0 to 1: `94%`, `0.3%`. A share that is not nothing is never shown as 0. */
export function share(part: number): string {
  const percent = part * 100;
  if (percent > 0 && percent < 0.1) return '< 0.1%';
  if (percent < 100 && percent > 99.9) return '> 99.9%';
  return `${format(percent < 20 || percent > 99 ? 1 : 0).format(percent)}%`;
}
