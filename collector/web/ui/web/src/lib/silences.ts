// The matchers of a silence as text, and the times of a silence as the API takes them.
import type { Schemas } from '../api/client';
import { parse, written } from '../frame/time';

export type Matcher = Schemas['SilenceMatcher'];

/** As the API names them, from Monday. */
export const DAYS = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] as const;
export type Day = (typeof DAYS)[number];

/** One matcher or alert name, and the separator after it. */
const TERM = /^(?:([^\s,=!~"]+)\s*(=~|!~|!=|=)\s*)?("(?:[^"\\]|\\.)*"|[^\s,="]+)(?:[\s,]+|$)/;

/**
 * Reads `Disk full instance=db-1, job=~"c.*"`. Words without an operator are the name of an alert. Null if it is malformed.
 * A text that is one of `ruleNames` is that name, whatever characters it has.
 */
export function parseMatchers(text: string, ruleNames: string[] = []): Matcher[] | null {
  if (ruleNames.includes(text.trim()))
    return [{ name: 'alertname', value: text.trim(), isRegex: false, isEqual: true }];
  const matchers: Matcher[] = [];
  // The name that a further word would continue.
  let unfinished: Matcher | undefined;
  let rest = text.trim().replace(/^\{\s*(.*)\}$/, '$1');
  while (rest !== '') {
    const found = TERM.exec(rest);
    if (!found) return null;
    const [term, name = 'alertname', operator = '=', value = ''] = found;
    // `service:cart` is the syntax of a search. As the name of an alert, it would silence nothing.
    if (!found[1] && /^[^"]*:/.test(value)) return null;
    const isWord = !found[1] && !value.startsWith('"');
    if (isWord && unfinished) {
      unfinished.value += ` ${value}`;
    } else {
      matchers.push({
        name,
        value: value.startsWith('"') ? unquote(value) : value,
        isRegex: operator.endsWith('~'),
        isEqual: operator.startsWith('='),
      });
    }
    unfinished = isWord && !term.includes(',') ? matchers.at(-1) : undefined;
    rest = rest.slice(term.length);
  }
  return matchers.length > 0 ? matchers : null;
}

/** The alerts that Outrigger raises without a rule. */
const BUILT_IN_ALERTS = ['Incident', 'IncidentsMayBeMissed'];

/** The name that matchers require of an alert, if no rule has it. */
export function unknownName(matchers: Matcher[], ruleNames: string[]): string | undefined {
  const names = matchers.filter((matcher) => matcher.name === 'alertname' && operatorOf(matcher) === '=');
  return names.map(({ value }) => value).find((name) => !ruleNames.includes(name) && !BUILT_IN_ALERTS.includes(name));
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
