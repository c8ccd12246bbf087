// The patterns of the log records that match a query, new ones first.
import { useEffect, useState } from 'preact/hooks';
import { get } from '../api/client';
import { isCut } from '../api/missing';
import { count } from '../frame/figures';
import { useLoad } from '../frame/load';
import { isAutoRefresh, type Range } from '../frame/range';
import { href } from '../frame/router';
import { texts } from '../frame/texts';
import { dateMinute } from '../frame/time';
import { within } from '../lib/request-series';
import { bodyText, plain } from './message';
import { firstOf, newSince, wasAbsent } from '../lib/newness';
import { and, ofPattern } from '../lib/query-syntax';
import { width } from '../lib/scale';
import { PartialNotice } from './error-notice';
import { Line } from './sparkline';

const text = texts({
  en: {
    patterns: 'Patterns',
    newAt: (time: string) => `first seen ${time}`,
    asBefore: 'seen before',
    rare: 'rare',
    shapes: (count: string) => `${count} shapes`,
    moreShapes: (count: string) => `and ${count} more`,
    more: (more: string, fresh: number) => `${more} more, ${fresh || 'none'} new`,
    mostFrequent: (count: string) => `Only the ${count} most frequent are shown.`,
    fewer: 'Show less',
  },
  ko: {
    patterns: '패턴',
    newAt: (time: string) => `${time} 첫 발생`,
    asBefore: '기존 패턴',
    rare: '드묾',
    shapes: (count: string) => `세부 패턴 ${count}개`,
    moreShapes: (count: string) => `외 ${count}개`,
    more: (more: string, fresh: number) => `${more}개 더, 새 패턴 ${fresh}개`,
    mostFrequent: (count: string) => `가장 많이 나온 ${count}개만 표시합니다.`,
    fewer: '접기',
  },
});

const SHOWN = 5;
/** Most patterns of one response that are looked up in the time before its range. */
const CHECKED = 8;

interface Listed {
  q: string;
  range: Range;
  /** What is counted; undefined while something else comes first. */
  of: string | undefined;
  /** When the first record of the range came; its end until that is known, so that nothing is called new too early. */
  begun: number;
  /** The address of the records that match a query. */
  to: (q: string) => string;
  /** Hears whether a warning or an error is new. */
  onNewPatterns?: (hasNews: boolean) => void;
}

/** Patterns on a page that lists no records; each leads to Logs. */
export function PatternsOf({ q, range, of }: Pick<Listed, 'q' | 'range' | 'of'>) {
  const begun = useLoad(of, (signal) => firstOf(range, signal)).value ?? range.end;
  return <Patterns q={q} range={range} of={of} begun={begun} to={(narrowed) => href('/logs', { q: narrowed })} />;
}

export function Patterns({ q, range, of, begun, to, onNewPatterns }: Listed) {
  const [isWhole, setWhole] = useState(false);
  const {
    value,
    isLate,
    of: loaded,
  } = useLoad(of && `patterns ${of}`, (signal) =>
    get('/api/v1/logs/patterns', { q, ...within(range), limit: 100, interval: width(range, 60) }, signal),
  );
  const starts = value?.bucket_starts.map(Date.parse) ?? [];
  const listed = (value?.patterns ?? []).map((pattern) => ({
    ...pattern,
    since: newSince(pattern.trend, starts, begun),
  }));
  // What begins within the range may have come before it too.
  const beginners = listed
    .filter(({ since }) => since !== null)
    .map(({ pattern }) => pattern)
    .slice(0, CHECKED);
  const key = beginners.length > 0 && loaded === `patterns ${of}` ? JSON.stringify([loaded, beginners]) : null;
  const checked = useLoad(key, async (signal) => {
    const absent = new Set<string>();
    for (const pattern of beginners)
      if (await wasAbsent(and(q, ofPattern(pattern)), range, signal)) absent.add(pattern);
    return absent;
  });
  const absent = checked.of === key || isAutoRefresh() ? checked.value : undefined;
  const all = listed.map((one) => ({
    ...one,
    since: absent?.has(one.pattern) ? one.since : null,
    // Where the records begin within the range, a pattern that is there from their start may have no past.
    isUnknown: one.since === null ? one.count > 2 && begun > range.start : !(absent && beginners.includes(one.pattern)),
  }));
  const hasNews = all.some(
    ({ since, record }) => since !== null && ['warn', 'error', 'fatal'].includes(record?.level ?? ''),
  );
  useEffect(() => onNewPatterns?.(hasNews), [hasNews]);
  if (!value?.patterns.length) return null;
  all.sort((a, b) => Number(b.since !== null) - Number(a.since !== null) || b.count - a.count);
  const rest = all.slice(SHOWN);
  return (
    <section class={`patterns${isLate ? ' late' : ''}`}>
      <h2>{text().patterns}</h2>
      <ul>
        {(isWhole ? all : all.slice(0, SHOWN)).map((pattern) => (
          <li
            key={pattern.pattern}
            class={
              pattern.since === null
                ? undefined
                : pattern.record?.level === 'error' || pattern.record?.level === 'fatal'
                  ? 'new bad'
                  : pattern.record?.level === 'warn'
                    ? 'new odd'
                    : 'new'
            }
          >
            <a href={to(and(q, pattern.q))} title={plain(pattern.example).slice(0, 400)}>
              {patternText(pattern.pattern)}
            </a>
            <span>
              <Line values={pattern.trend} />
              <b>{count(pattern.count)}</b>
              {pattern.isUnknown
                ? ''
                : pattern.since === null
                  ? pattern.count > 2
                    ? text().asBefore
                    : text().rare
                  : text().newAt(dateMinute(pattern.since))}
            </span>
            {pattern.shapes.length > 0 && (
              <details>
                <summary>{text().shapes(count(pattern.shape_count))}</summary>
                {pattern.shapes.map((one) => (
                  <p key={one.shape}>
                    <a href={to(and(q, ofPattern(one.shape)))}>{patternText(one.shape)}</a>
                    <b>{count(one.count)}</b>
                  </p>
                ))}
                {pattern.shape_count > pattern.shapes.length &&
                  text().moreShapes(count(pattern.shape_count - pattern.shapes.length))}
              </details>
            )}
          </li>
        ))}
      </ul>
      {isWhole && value.has_more && <p class="cut">{text().mostFrequent(count(all.length))}</p>}
      {value.cut_short && isCut(value.cut_short) && <PartialNotice reason={value.cut_short} />}
      {rest.length > 0 && (
        <button type="button" onClick={() => setWhole(!isWhole)}>
          {isWhole
            ? text().fewer
            : text().more(
                value.has_more ? `${rest.length}+` : String(rest.length),
                rest.filter((pattern) => pattern.since !== null).length,
              )}
        </button>
      )}
    </section>
  );
}

/** A pattern for people: what varies is an ellipsis, and neighbours are one. */
export function patternText(pattern: string): string {
  return (
    bodyText(pattern)
      .replace(/<_>(?:[.,:_/-]?<_>)*/g, '…')
      .replace(/\s+/g, ' ') || '…'
  );
}
