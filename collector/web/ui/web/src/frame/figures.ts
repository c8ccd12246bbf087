// Figures as people read them: three digits that count, with their unit. What is rounded for good reason says so with ≈.
import { language } from './texts';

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
  if (size < 9.995e9) return `${(nanoseconds / 1e9).toFixed(2)} s`;
  if (size < 1.2e11) return `${format(1).format(nanoseconds / 1e9)} s`;
  const seconds = Math.round(nanoseconds / 1e9);
  const [minutes, rest] = [Math.floor(seconds / 60), seconds % 60];
  const [hour, minute, second] = language.value === 'ko' ? ['시간', '분', '초'] : [' h', ' min', ' s'];
  if (minutes < 120) return rest ? `${minutes}${minute} ${rest}${second}` : `${minutes}${minute}`;
  const hours = Math.floor(minutes / 60);
  return minutes % 60 ? `${hours}${hour} ${minutes % 60}${minute}` : `${hours}${hour}`;
}

function digits(number: number): string {
  return format(Math.abs(number) < 10 ? 1 : 0).format(number);
}

/** Bytes: `1.2 GiB`. */
export function bytes(number: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let unit = 0;
  let left = number;
  while (Math.abs(left) >= 1024 && unit < units.length - 1) {
    left /= 1024;
    unit += 1;
  }
  return `${short(left)} ${units[unit]}`;
}

/** A share from 0 to 1: `94%`, `0.3%`. A share that is not nothing is never shown as 0. */
export function share(part: number): string {
  const percent = part * 100;
  if (percent > 0 && percent < 0.1) return '< 0.1%';
  if (percent < 100 && percent > 99.9) return '> 99.9%';
  return `${format(percent < 20 || percent > 99 ? 1 : 0).format(percent)}%`;
}
