// Would it have fired? One line for each limit; each mark is a time that it fired, higher when it lasted longer.
import { useMemo } from 'preact/hooks';
import { count, duration } from '../frame/figures';
import { useLoad } from '../frame/load';
import { texts } from '../frame/texts';
import { day, dateTime } from '../frame/time';
import { ErrorNotice } from './error-notice';
import { at } from '../lib/scale';
import { past, PAST_DAYS, type Alert, type Past, type Rule } from '../lib/backtest';
import { alternatives, limitOf, writerOf } from '../lib/limit';
import './would.css';

const text = texts({
  en: {
    would: 'Backtest',
    wouldOver: (days: number, hold: string) => `Last ${days} days${hold && `, pending period ${hold}`}`,
    checking: 'checking…',
    asNow: (limit: string) => (limit ? `${limit} (current)` : 'current rule'),
    beyond: (comparison: string, value: string) =>
      `${{ '>': 'more than', '>=': 'at least', '<': 'less than', '<=': 'at most', '==': 'exactly' }[comparison] ?? 'other than'} ${value}`,
    never: 'never',
    times: (count: string, long: string) => `${count === '1' ? 'once' : `${count} times`}, ${long}`,
    incomplete: 'incomplete',
  },
  ko: {
    would: '백테스트',
    wouldOver: (days: number, hold: string) => `최근 ${days}일${hold && `, ${hold} 이상 지속된 경우`}`,
    checking: '확인 중',
    asNow: (limit: string) => (limit ? `${limit}(현재)` : '현재 규칙'),
    beyond: (comparison: string, value: string) =>
      `${value} ${{ '>': '초과', '>=': '이상', '<': '미만', '<=': '이하', '==': '일치' }[comparison] ?? '불일치'}`,
    never: '없음',
    times: (count: string, long: string) => `${count}회, ${long}`,
    incomplete: '불완전',
  },
});

const DAY_MS = 864e5;
const lasting = (ms: number) => duration(Math.max(Math.round(ms / 6e4), 1) * 6e10);

export function Would({ rule, alert }: { rule: Rule; alert: Alert | undefined }) {
  const range = useMemo(() => ({ start: Date.now() - PAST_DAYS * DAY_MS, end: Date.now() }), []);
  const limit = limitOf(rule);
  const tried = limit
    ? alternatives(limit).map((value) => ({
        query: limit.withValue(value),
        name: text().beyond(limit.comparison, writerOf(limit)(value)),
        isNow: value === limit.value,
      }))
    : [{ query: rule.query, name: '', isNow: true }];
  const { value, error, again } = useLoad(
    `${rule.query} ${rule.window_seconds} ${rule.for_seconds} ${alert?.id}`,
    (signal) =>
      past(
        rule,
        alert,
        tried.map(({ query }) => query),
        range,
        signal,
      ),
  );
  const summary = (one: Past | undefined) => {
    if (!one) return error ? '' : text().checking;
    if (one.spells.length === 0) return one.error || one.isCut ? text().incomplete : text().never;
    const label = text().times(
      count(one.spells.length),
      lasting(one.spells.reduce((sum, { start, end }) => sum + end - start, 0)),
    );
    return one.error || one.isCut ? `${label} (${text().incomplete})` : label;
  };
  const problem = value?.find((one) => one.error)?.error;
  return (
    <div class="would">
      <p>
        <b>{text().would}</b> {text().wouldOver(PAST_DAYS, rule.for_seconds ? duration(rule.for_seconds * 1e9) : '')}
      </p>
      <ol>
        {tried.map(({ query, name, isNow }, index) => (
          <li key={query} class={isNow ? 'now' : undefined}>
            <span>{isNow ? text().asNow(name) : name}</span>
            <div class="days">
              {value?.[index]?.spells.map(({ start, end }, place) => (
                <i
                  key={place}
                  title={`${dateTime(start)}, ${lasting(end - start)}`}
                  style={{
                    left: `${at(start, range) * 99.4}%`,
                    height: `${Math.min(18, 4 + 1.5 * Math.log2(1 + (end - start) / 6e4))}px`,
                  }}
                />
              ))}
            </div>
            <span>{summary(value?.[index])}</span>
          </li>
        ))}
      </ol>
      <p class="dates" aria-hidden="true">
        {[28, 21, 14, 7]
          .map((back) => range.end - back * DAY_MS)
          .map((time) => (
            <small key={time} style={{ left: `${at(time, range) * 100}%` }}>
              {day(time)}
            </small>
          ))}
      </p>
      {problem && <p class="cut">{problem}</p>}
      {error && <ErrorNotice error={error} again={again} />}
    </div>
  );
}
