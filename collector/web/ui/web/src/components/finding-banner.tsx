// The banner at the top of a page. It shows the most urgent finding, and lists the others on demand.
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { environmentName } from '../frame/environment';
import { language, plural, texts } from '../frame/texts';
import { clock, day, dateTime } from '../frame/time';

const text = texts({
  en: {
    since: (time: string) => `since ${time}`,
    between: (from: string, to: string) => `from ${from} to ${to}`,
    more: (count: number, who: string) => `${count} more${who && `: ${who}`}`,
    related: (count: number) => plural(count, 'related finding'),
    fewer: 'Show less',
    looking: 'Checking for new problems…',
  },
  ko: {
    since: (time: string) => `${time}부터`,
    between: (from: string, to: string) => `${from} ~ ${to}`,
    more: (count: number, who: string) => `${count}건 더${who && `: ${who}`}`,
    related: (count: number) => `관련 항목 ${count}건`,
    fewer: '접기',
    looking: '새로운 문제 확인 중…',
  },
});

export interface FindingSummary {
  /** Stays the same when the findings are loaded again. */
  id: string;
  /** Where it leads: its incident or its records. Empty on the page of that incident. */
  href: string;
  /** Says in words where it leads. */
  onward?: string;
  /** The link to its host or workload. */
  place?: { href: string; text: string } | undefined;
  service: string;
  /** Shown beside the service. */
  environment?: string | undefined;
  what: ComponentChildren;
  isWarning?: boolean;
  /** Its incident has the severity `info`. */
  isMinor?: boolean;
  since: string;
  until: string | null;
  /** Counted facts. */
  facts: string[];
  /** The other findings of its incident. */
  related?: FindingSummary[];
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

function Where({ of: { service, environment } }: { of: FindingSummary }) {
  return (
    <>
      <b>{service}</b>
      {environment && ` (${environmentName(environment)})`}
      {(service || environment) && ': '}
    </>
  );
}

function Place({ of: { place } }: { of: FindingSummary }) {
  if (!place) return null;
  return (
    <>
      {' '}
      <a class="act place" href={place.href}>
        {place.text}
      </a>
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
  /** Whether the others are listed until the user folds them. */
  isUnfolded?: boolean;
}

/** What takes longer than a moment says so. */
export function Looking() {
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

export function FindingBanner({ all, none, isUnfolded = false }: Findings) {
  const [chosen, setWhole] = useState<boolean | null>(null);
  const isWhole = chosen ?? isUnfolded;
  const [first, ...others] = all ?? [];
  if (all === null) return null;
  if (!all) return <Looking />;
  if (!first)
    return (
      <div class="finding calmly">
        <p>{none}</p>
      </div>
    );
  const related = first.related ?? [];
  const more = others.length > 0 ? text().more(others.length, whoOf(first, others)) : text().related(related.length);
  const head = (
    <>
      <Where of={first} />
      <Headline what={first.what} time={<b>{when(first)}</b>} />
    </>
  );
  return (
    <>
      <div class="finding">
        <h1 class={toneOf(first)}>{first.href ? <a href={first.href}>{head}</a> : head}</h1>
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
          <Place of={first} />
          {others.length + related.length > 0 && (
            <>
              {' '}
              <button type="button" class="act" aria-expanded={isWhole} onClick={() => setWhole(!isWhole)}>
                {isWhole ? text().fewer : more}
              </button>
            </>
          )}
        </p>
      </div>
      {isWhole && <FindingList all={related} kind="related" />}
      {isWhole && <FindingList all={others} kind="others" />}
    </>
  );
}

const toneOf = ({ isMinor, isWarning }: FindingSummary) => (isMinor ? 'minor' : isWarning ? 'warn' : undefined);

export function FindingList({ all, kind }: { all: FindingSummary[]; kind: 'others' | 'related' }) {
  if (all.length === 0) return null;
  return (
    <ul class={kind}>
      {all.map((one) => (
        <li key={one.id}>
          <a href={one.href} class={toneOf(one)}>
            <Where of={one} />
            <Headline what={one.what} time={when(one)} />
          </a>
          {one.facts.length > 0 && <span> · {one.facts.join(', ')}</span>}
          <Place of={one} />
          <FindingList all={one.related ?? []} kind="related" />
        </li>
      ))}
    </ul>
  );
}
