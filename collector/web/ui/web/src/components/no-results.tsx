// Explains why a search found nothing, and links to searches that find something.
import type { Schemas } from '../api/client';
import { count } from '../frame/figures';
import { toMoments, toSince } from '../frame/range';
import { hrefWith } from '../frame/router';
import { plural, texts } from '../frame/texts';
import { dateTime } from '../frame/time';
import { AdviceList } from './advice';
import { messageFacts, messageHref, useNames } from '../lib/names';
import { withField } from '../lib/query-syntax';
import { PartialNotice } from './error-notice';
import { patternText } from './patterns';

const SIMILAR_MESSAGES = 5;

const text = texts({
  en: {
    nothing: 'No results.',
    noneHere: 'No data in this time range.',
    without: (condition: string) => `With only “${condition}”:`,
    less: 'With one condition removed:',
    records: (count: string) => plural(count, 'record'),
    spans: (count: string) => plural(count, 'span'),
    unknown: (field: string) => `No record has the field ${field}.`,
    near: 'Did you mean',
    similar: 'Messages that say something similar:',
    nearest: 'Nearest match:',
    before: 'before the range',
    after: 'after the range',
    wider: 'Show last 24 hours',
    always: 'Show last 7 days',
  },
  ko: {
    nothing: '일치하는 결과가 없습니다.',
    noneHere: '이 범위에는 데이터가 없습니다.',
    without: (condition: string) => `“${condition}” 조건만:`,
    less: '조건을 하나 빼면:',
    records: (count: string) => `레코드 ${count}건`,
    spans: (count: string) => `스팬 ${count}개`,
    unknown: (field: string) => `${field} 필드가 있는 데이터가 없습니다.`,
    near: '추천 검색어:',
    similar: '비슷한 내용의 메시지:',
    nearest: '가장 가까운 결과:',
    before: '범위 이전',
    after: '범위 이후',
    wider: '최근 24시간 보기',
    always: '최근 7일 보기',
  },
});

export interface NoResultsProps {
  /** What the server found out about it. */
  why: Schemas['Nothing'] | null | undefined;
  q: string;
  /** What is counted. */
  of: 'records' | 'spans';
}

export function NoResults({ why, q, of }: NoResultsProps) {
  const counted = (all: Schemas['Counted'][]) => all.filter((one) => one.q !== null && one.matched > 0);
  const number = (one: Schemas['Counted']) => text()[of](count(one.matched) + (one.is_more ? '+' : ''));
  const near = (time: string, where: string) => (
    <a href={hrefWith(toMoments(Date.parse(time) - 9e5, Date.parse(time) + 9e5))}>
      {dateTime(Date.parse(time))}, {where}
    </a>
  );
  const without = why ? counted(why.without) : [];
  const alone = why && without.length === 0 && why.conditions.length > 1 ? counted(why.conditions) : [];
  return (
    <div class="remark nothing">
      <p>
        <b>{q ? text().nothing : text().noneHere}</b>
      </p>
      {why?.unknown_fields.map((field) => (
        <p key={field.name}>
          {text().unknown(field.name)}
          {field.near.length > 0 && <> {text().near}</>}
          {field.near.map((name) => (
            <>
              {' '}
              <a key={name} href={hrefWith({ q: withField(q, field.name, name) })}>
                {name}
              </a>
            </>
          ))}
        </p>
      ))}
      {why?.near.map(
        (one) =>
          one.q !== null && (
            <p key={one.q}>
              {text().near} <a href={hrefWith({ q: one.q })}>{one.q}</a>
            </p>
          ),
      )}
      {why?.words && <SimilarMessages words={why.words} />}
      {without.length > 0 && <p>{text().less}</p>}
      {without.map((one) => (
        <p key={one.q}>
          <a href={hrefWith({ q: one.q })}>{one.q}</a>, {number(one)}
        </p>
      ))}
      {alone.map((one) => (
        <p key={one.q}>
          {text().without(one.q ?? '')} <a href={hrefWith({ q: one.q })}>{number(one)}</a>
        </p>
      ))}
      {(why?.last_before || why?.first_after) && (
        <p>
          {text().nearest} {why.last_before && near(why.last_before, text().before)}
          {why.last_before && why.first_after && ' · '}
          {why.first_after && near(why.first_after, text().after)}
        </p>
      )}
      {why && why.advice.length > 0 && <AdviceList advice={why.advice} />}
      <p>
        <a href={hrefWith(toSince('24h'))}>{text().wider}</a> · <a href={hrefWith(toSince('7d'))}>{text().always}</a>
      </p>
      {why?.cut_short && <PartialNotice reason={why.cut_short} />}
    </div>
  );
}

function SimilarMessages({ words }: { words: string }) {
  const { value, error, isLoading } = useNames({ q: words, kind: 'message', limit: SIMILAR_MESSAGES });
  // The messages of an earlier search would mislead, and polling while the server indexes must not hide them.
  const isStale = error !== undefined || (isLoading && value?.cut_short !== 'indexing');
  if (!value || isStale || value.messages.length === 0) return null;
  return (
    <>
      <p>{text().similar}</p>
      {value.messages.map((message) => (
        <p key={message.query.q} class="similar">
          <a href={messageHref(message)}>{patternText(message.text)}</a>, {messageFacts(message)}
        </p>
      ))}
    </>
  );
}
