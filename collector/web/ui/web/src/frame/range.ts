// The range of time that a page is about: a distance back from now, or two moments. It stands in the address as `since`, or
// as `start` and `end`, and applies to all requests of a page.
import { computed, effect, signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { sharedSince } from '../api/client';
import { isFile, present } from './file';
import { change, param, path, place, type Changes } from './router';
import { isZone, parse } from './time';

export interface Range {
  /** Milliseconds since 1970. */
  start: number;
  end: number;
}

const UNITS: Record<string, number> = { s: 1e3, m: 6e4, h: 36e5, d: 864e5, w: 6048e5 };
const USUAL = '1h';

/** When "now" was, for a range that ends now. A new query, a refresh and a live page move it. */
export const now = signal(present());

const AUTO_REFRESH_MS = 30_000;
/** The address at which `now` last moved by itself; null after a refresh by the user. */
let refreshedAt: object | null = null;

/**
 * On a dashboard, a range that ends now ends at the next multiple of the refresh interval. All tabs then send equal
 * requests, which share one result on the server.
 */
const isAligned = computed(() => /^\/dashboard(?:\/|$)/.test(path.value));
const alignedEnd = (time: number) => Math.ceil(time / AUTO_REFRESH_MS) * AUTO_REFRESH_MS;

/** The part of a range that was over when its interval began. Equal for all tabs, and never in the future. */
export function settled(within: Range): Range {
  return isAligned.value && since() ? { start: within.start, end: within.end - AUTO_REFRESH_MS } : within;
}

export function refresh(): void {
  refreshedAt = null;
  now.value = present();
}

/** True if the latest change of the range was an automatic refresh. */
export const isAutoRefresh = () => refreshedAt === place.peek();

/** Keeps a range that ends now up to date while the tab is visible. It waits for loads, dialogs and selected text. */
export function useAutoRefresh({ isLoading }: { isLoading: boolean }): void {
  const isPaused = isFile || isLoading || param('end') !== '';
  useEffect(() => {
    if (isPaused) return undefined;
    const timer = setInterval(() => {
      const isInUse = document.querySelector('dialog[open]') || getSelection()?.isCollapsed === false;
      const due = isAligned.peek() ? alignedEnd(now.peek()) : now.peek() + AUTO_REFRESH_MS;
      if (document.hidden || isInUse || present() <= due) return;
      refreshedAt = place.peek();
      now.value = present();
    }, 2000);
    return () => clearInterval(timer);
  }, [isPaused]);
}

// Navigating to another page refreshes the range.
effect(() => {
  sharedSince.value = isAligned.value ? 0 : null;
  if (path.value) refresh();
});

/** Parses a duration such as `30m` or `1h30m` into milliseconds; null when it is invalid. */
export function distance(text: string): number | null {
  if (!/^(?:\d{1,6}[smhdw]){1,5}$/.test(text)) return null;
  const terms = [...text.matchAll(/(\d+)(\D)/g)];
  return terms.reduce((sum, [, number, unit = '']) => sum + Number(number) * (UNITS[unit] ?? 0), 0);
}

/** The distance back from now, when that is what the address says. */
export function since(): string | null {
  if (param('start') || param('end')) return null;
  return distance(param('since')) ? param('since') : USUAL;
}

export function range(): Range {
  const back = since();
  const newest = isAligned.value ? alignedEnd(now.value) : now.value;
  if (back) return { start: newest - (distance(back) ?? 36e5), end: newest };
  const end = parse(param('end')) ?? now.value;
  return { start: Math.min(parse(param('start')) ?? end - 36e5, end - 1), end };
}

/** The parameters of the address that cannot be read, so that `range` and `zone` use a default in their place. */
export function ignoredParams(): string[] {
  const isReadable: Record<string, (value: string) => boolean> = {
    since: (value) => Boolean(distance(value)),
    start: (value) => parse(value) !== null,
    end: (value) => parse(value) !== null,
    tz: isZone,
  };
  const given = Object.entries(isReadable).filter(([name]) => param(name) !== '');
  return given.filter(([name, check]) => !check(param(name))).map(([name]) => name);
}

/** The changes of the address that make a range. */
export function toMoments(start: number, end: number): Changes {
  return { since: null, start: new Date(Math.floor(start)).toISOString(), end: new Date(Math.ceil(end)).toISOString() };
}

const MARGIN_MS = 300_000;

/** The minutes of an incident with some before and after, so that a link to it works tomorrow. It ends with `within` while it lasts. */
export function toIncident({ since, until }: { since: string; until: string | null }, within: Range): Changes {
  return toMoments(
    Date.parse(since) - MARGIN_MS,
    until ? Math.min(Date.parse(until) + MARGIN_MS, Math.max(within.end, Date.parse(until))) : within.end,
  );
}

export function toSince(back: string): Changes {
  return { since: back, start: null, end: null };
}

/** The range as the API takes it. */
export function rangeParams({ start, end }: Range): { start: string; end: string } {
  return { start: new Date(start).toISOString(), end: new Date(end).toISOString() };
}

const HALF_HOUR_MS = 1_800_000;

/** The range for a link from something that happened at a time of its own, such as a span: from half an hour before to half an hour after. */
export function toAround(start: number, end = start): Changes {
  return toMoments(start - HALF_HOUR_MS, end + HALF_HOUR_MS);
}

/** Moves by a part of the range: -0.5 is half a range earlier. */
export function move(by: number): void {
  const { start, end } = range();
  const step = (end - start) * by;
  change(toMoments(start + step, end + step));
}

/** Doubles the range around its middle. */
export function widen(): void {
  const { start, end } = range();
  const half = (end - start) / 2;
  change(toMoments(start - half, Math.min(end + half, Math.max(end, present()))));
}
