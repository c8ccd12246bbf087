// The banner at the top of a page. It shows the most urgent finding, and links to the others.
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { language, texts } from '../frame/texts';
import { clock, day, dateTime } from '../frame/time';

const text = texts({
  en: {
    since: (time: string) => `since ${time}`,
    between: (from: string, to: string) => `from ${from} to ${to}`,
    more: (count: number, who: string) => `${count} more${who && `: ${who}`}`,
    fewer: 'Show less',
    looking: 'Checking for new problems…',
  },
  ko: {
    since: (time: string) => `${time}부터`,
    between: (from: string, to: string) => `${from} ~ ${to}`,
    more: (count: number, who: string) => `${count}건 더${who && `: ${who}`}`,
    fewer: '접기',
    looking: '새로운 문제 확인 중…',
  },
});

export interface FindingSummary {
  /** Where it leads: its incident or its records. Empty on the page of that incident. */
  href: string;
  /** Says in words where it leads. */
  onward?: string;
  service: string;
  what: ComponentChildren;
  isWarning?: boolean;
  since: string;
  until: string | null;
  /** Counted facts. */
  facts: string[];
}

function when({ since, until }: FindingSummary): string {
  const [from, to] = [Date.parse(since), until === null ? null : Date.parse(until)];
  if (to === null) return text().since(dateTime(from));
  // The day is shown once.
  return text().between(dateTime(from), day(from) === day(to) ? clock(to) : dateTime(to));
}

/** Korean puts the time first. */
function Headline({ what, time }: { what: ComponentChildren; time: ComponentChildren }) {
  const [first, second] = language.value === 'ko' ? [time, what] : [what, time];
  return (
    <>
      {first} {second}
    </>
  );
}

/** The services that the others are about, when there are few. */
function whoOf(first: FindingSummary, others: FindingSummary[]): string {
  const names = [...new Set(others.map((other) => other.service))].filter((name) => name && name !== first.service);
  return names.length <= 4 ? names.join(', ') : '';
}

export interface Findings {
  /** Undefined while loading: their space is reserved, so that nothing below moves when they arrive. Null when they never will. */
  all: FindingSummary[] | undefined | null;
  /** The text to show when there are no findings. */
  none: string;
}

/** What takes longer than a moment says so. */
function Looking() {
  const [isLong, setLong] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setLong(true), 1000);
    return () => clearTimeout(timer);
  }, []);
  return (
    <div class="finding calmly unknown">
      <p>{isLong ? text().looking : '\u00a0'}</p>
    </div>
  );
}

export function FindingBanner({ all, none }: Findings) {
  const [isWhole, setWhole] = useState(false);
  const [first, ...others] = all ?? [];
  if (all === null) return null;
  if (!all) return <Looking />;
  if (!first)
    return (
      <div class="finding calmly">
        <p>{none}</p>
      </div>
    );
  const head = (
    <>
      <b>{first.service}</b>
      {first.service && ': '}
      <Headline what={first.what} time={<b>{when(first)}</b>} />
    </>
  );
  return (
    <>
      <div class="finding">
        <h1 class={first.isWarning ? 'warn' : undefined}>{first.href ? <a href={first.href}>{head}</a> : head}</h1>
        <p>
          {first.facts.join(', ')}
          {first.onward && (
            <>
              {' '}
              <a class="act" href={first.href}>
                {first.onward}
              </a>
            </>
          )}
          {others.length > 0 && (
            <>
              {' '}
              <button type="button" class="act" aria-expanded={isWhole} onClick={() => setWhole(!isWhole)}>
                {isWhole ? text().fewer : text().more(others.length, whoOf(first, others))}
              </button>
            </>
          )}
        </p>
      </div>
      {isWhole && (
        <ul class="others">
          {others.map((other) => (
            <li key={other.href}>
              <a href={other.href}>
                <b class={other.isWarning ? 'warn' : undefined}>{other.service}</b>
                {other.service && ': '}
                <Headline what={other.what} time={when(other)} />
              </a>
              {other.facts.length > 0 && <span> · {other.facts.join(', ')}</span>}
            </li>
          ))}
        </ul>
      )}
    </>
  );
}
