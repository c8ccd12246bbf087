// The matchers of a silence as text, and the times of a silence as the API takes them.
import type { Schemas } from '../api/client';
import { parse, written } from '../frame/time';

export type Matcher = Schemas['SilenceMatcher'];

/** As the API names them, from Monday. */
export const DAYS = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] as const;
export type Day = (typeof DAYS)[number];

/** One matcher or alert name, and the separator after it. */
const TERM = /^(?:([^\s,=!~"]+)\s*(=~|!~|!=|=)\s*)?("(?:[^"\\]|\\.)*"|[^\s,="]+)(?:[\s,]+|$)/;

/** Reads `DiskFull instance=db-1, job=~"c.*"`. A term without an operator is the name of an alert. Null if it is malformed. */
export function parseMatchers(text: string): Matcher[] | null {
  const matchers: Matcher[] = [];
  let rest = text.trim().replace(/^\{\s*(.*)\}$/, '$1');
  while (rest !== '') {
    const found = TERM.exec(rest);
    if (!found) return null;
    const [term, name = 'alertname', operator = '=', value = ''] = found;
    // `service:cart` is the syntax of a search. As the name of an alert, it would silence nothing.
    if (!found[1] && /^[^"]*:/.test(value)) return null;
    matchers.push({
      name,
      value: value.startsWith('"') ? unquote(value) : value,
      isRegex: operator.endsWith('~'),
      isEqual: operator.startsWith('='),
    });
    rest = rest.slice(term.length);
  }
  return matchers.length > 0 ? matchers : null;
}

/** Backslashes that escape neither a quote nor a backslash stay, for regular expressions. */
function unquote(value: string): string {
  return value.slice(1, -1).replace(/\\(["\\])/g, '$1');
}

export function matchersText(matchers: Matcher[]): string {
  return matchers.map((matcher) => `${matcher.name}${operatorOf(matcher)}${JSON.stringify(matcher.value)}`).join(', ');
}

function operatorOf({ isRegex, isEqual }: Matcher): string {
  if (isRegex) return isEqual === false ? '!~' : '=~';
  return isEqual === false ? '!=' : '=';
}

/** The next 09:00 in a zone. */
export function nextMorning(now: number, zone: string): number {
  const on = (time: number) => parse(`${written(time, zone).slice(0, 10)} 09:00`, zone) ?? now;
  return on(now) > now ? on(now) : on(on(now) + 864e5);
}

/** The value of a `datetime-local` input in a zone, in RFC 3339. */
export function fromInput(value: string, zone: string): string | undefined {
  const time = parse(value, zone);
  return time === null ? undefined : new Date(time).toISOString();
}

/** A time as the value of a `datetime-local` input. */
export function toInput(time: number, zone: string): string {
  return written(time, zone).slice(0, 16).replace(' ', 'T');
}
