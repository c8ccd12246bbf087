// A selection in a chart. It takes the finding's place, says what is inside, and offers what can be done with it.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { count, duration } from '../frame/figures';
import { useKeys } from '../frame/keys';
import { toMoments, type Range } from '../frame/range';
import { go, hrefWith, param } from '../frame/router';
import { plural, texts } from '../frame/texts';
import { clock, day, dateTime } from '../frame/time';
import { toComparison, type Compared, type Signal } from '../lib/compare-link';
import type { Query } from '../lib/counts';
import { and } from '../lib/query-syntax';
import './selection.css';

const text = texts({
  en: {
    logs: (count: string) => `${plural(count, 'record')} selected`,
    spans: (count: string) => `${plural(count, 'span')} selected`,
    between: (from: string, to: string) => `${from} to ${to}`,
    atLeast: (from: string) => `${from} or more`,
    under: (to: string) => `under ${to}`,
    label: 'Selection actions',
    only: 'Filter to selection',
    letGo: 'Clear selection',
    matches: 'Find common attributes',
    slowest: 'Analyse slow spans',
    failed: 'Analyse failed spans',
    errors: 'Analyse errors',
  },
  ko: {
    logs: (count: string) => `레코드 ${count}건 선택`,
    spans: (count: string) => `스팬 ${count}개 선택`,
    between: (from: string, to: string) => `${from} ~ ${to}`,
    atLeast: (from: string) => `${from} 이상`,
    under: (to: string) => `${to} 미만`,
    label: '선택 영역 작업',
    only: '선택 영역만 보기',
    letGo: '선택 해제',
    matches: '공통 속성 찾기',
    slowest: '느린 스팬 분석',
    failed: '실패한 스팬 분석',
    errors: '오류 분석',
  },
});

/** A stretch of time, and for spans perhaps bounds of their duration in nanoseconds. */
export interface Picked extends Range {
  atLeast?: number | undefined;
  below?: number | undefined;
}

/** The selection of a page. It ends when the query, the range or the chart changes. */
export function usePicked(): [Picked | null, (picked: Picked | null) => void] {
  const of = JSON.stringify(['q', 'since', 'start', 'end', 'order', 'errors'].map(param));
  const [state, setState] = useState<{ of: string; picked: Picked | null }>({ of, picked: null });
  if (state.of !== of) setState({ of, picked: null });
  return [state.of === of ? state.picked : null, (picked) => setState({ of, picked })];
}

const UNITS: [string, number][] = [
  ['s', 1e9],
  ['ms', 1e6],
  ['µs', 1e3],
  ['ns', 1],
];

/** The bounds of duration as a query; empty without any. */
export function ofDurations({ atLeast, below }: Picked): string {
  const written = (nanoseconds: number) =>
    UNITS.filter(([, size]) => nanoseconds >= size).map(([unit, size]) => `${nanoseconds / size}${unit}`)[0];
  return [atLeast && `duration>=${written(atLeast)}`, below && `duration<${written(below)}`].filter(Boolean).join(' ');
}

/** The bounds of a query that `ofDurations` wrote; null for any other. */
export function durationsIn(query: string): Pick<Picked, 'atLeast' | 'below'> | null {
  const found = /^(?:duration>=([\d.]+)(s|ms|µs|ns) ?)?(?:duration<([\d.]+)(s|ms|µs|ns))?$/.exec(query);
  const read = (at: number) =>
    found?.[at]
      ? Math.round(Number(found[at]) * (UNITS.find(([unit]) => unit === found[at + 1])?.[1] ?? 1))
      : undefined;
  return found && { atLeast: read(1), below: read(3) };
}

export function timesText({ start, end }: Range): string {
  return text().between(dateTime(start), day(start) === day(end) ? clock(end) : dateTime(end));
}

function durationsText({ atLeast, below }: Picked): string {
  if (atLeast) return below ? text().between(duration(atLeast), duration(below)) : text().atLeast(duration(atLeast));
  return below ? text().under(duration(below)) : '';
}

/** The link to a comparison; the key `c` follows it. */
export function CompareLink({ of, ...compared }: Compared & { of: 'matches' | 'slowest' | 'failed' | 'errors' }) {
  const address = toComparison(compared);
  useKeys({ c: () => go(address) });
  return (
    <a class="act compare" href={address}>
      {text()[of]} <kbd>c</kbd>
    </a>
  );
}

interface Selected {
  signal: Signal;
  query: Query;
  picked: Picked | null;
  pick: (picked: null) => void;
  /** How many records are inside. */
  size: number | null;
  /** The finding. It keeps its space, so that the chart does not move. */
  children: ComponentChildren;
}

export function Selection({ children, picked, ...rest }: Selected) {
  return (
    <div class="finding-place">
      <div class={picked ? 'hidden' : undefined}>{children}</div>
      {picked && <Offers picked={picked} {...rest} />}
    </div>
  );
}

function Offers({ signal, query, picked, pick, size }: Omit<Selected, 'children'> & { picked: Picked }) {
  const selected = ofDurations(picked);
  const only = hrefWith({
    ...toMoments(picked.start, picked.end),
    q: selected ? and(param('q'), selected) : param('q'),
    open: null,
    follow: null,
  });
  // Enter belongs to a link or a button that has the focus.
  const enter = ({ target }: KeyboardEvent) =>
    target instanceof HTMLElement && target.matches('a, button, summary') ? target.click() : go(only);
  useKeys({ Enter: enter, Escape: () => pick(null) });
  return (
    <div class="finding held" role="status">
      <h1>{[text()[signal](count(size ?? 0)), durationsText(picked), timesText(picked)].filter(Boolean).join(', ')}</h1>
      <nav aria-label={text().label}>
        <CompareLink
          of="matches"
          signal={signal}
          among={query.q}
          selected={selected}
          range={query.range}
          during={picked}
        />
        <a href={only}>
          {text().only} <kbd>Enter</kbd>
        </a>
        <button type="button" onClick={() => pick(null)}>
          {text().letGo} <kbd>Esc</kbd>
        </button>
      </nav>
    </div>
  );
}
