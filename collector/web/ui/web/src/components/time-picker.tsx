// Shows and changes the time range and the time zone, at the right end of the query box.
import { useEffect, useRef, useState } from 'preact/hooks';
import { spelled } from '../frame/figures';
import { useKeys } from '../frame/keys';
import { keep } from '../frame/kept';
import { ignoredParams, move, range, refresh, since, toMoments, toSince, widen } from '../frame/range';
import { change, param } from '../frame/router';
import { texts } from '../frame/texts';
import { day, isZone, minute, parse, written, zone, zoneName } from '../frame/time';

const BACK = ['5m', '15m', '30m', '1h', '3h', '6h', '24h', '2d', '7d'] as const;

const text = texts({
  en: {
    to: 'to',
    change: 'Change time range',
    from: 'From',
    until: 'To',
    zone: 'Time zone',
    set: 'Apply',
    local: 'Browser time',
    ignored: (given: string) => `The link has ${given}, which cannot be read. The page shows the range and zone above.`,
    close: 'Close',
    invalid:
      'Enter times that exist, as 2026-12-18 03:07, 03:07 or 2026-12-18T03:07:00Z, with the start before the end.',
    last: (back: string) => (back === '1h' ? 'last hour' : `last ${spelled(back)}`),
  },
  ko: {
    to: '~',
    change: '시간 범위 변경',
    from: '시작',
    until: '종료',
    zone: '시간대',
    set: '적용',
    local: '브라우저 시간',
    ignored: (given: string) => `링크의 ${given} 값을 읽을 수 없어 위의 범위와 시간대로 표시합니다.`,
    close: '닫기',
    invalid:
      '실제로 있는 날짜와 시각을 2026-12-18 03:07, 03:07 또는 2026-12-18T03:07:00Z 형식으로 입력하세요. 시작 시각은 종료 시각보다 빨라야 합니다.',
    last: (back: string) => `최근 ${spelled(back)}`,
  },
});

export function TimePicker() {
  const [isOpen, setOpen] = useState(false);
  const root = useRef<HTMLDivElement>(null);
  const { start, end } = range();
  const back = since();
  useKeys({ '[': () => move(-0.5), ']': () => move(0.5), '-': widen });
  useEffect(() => {
    if (!isOpen) return undefined;
    const leave = (event: Event) => {
      const isEscape = event instanceof KeyboardEvent && event.key === 'Escape';
      const isOutside = event.type === 'pointerdown' && !root.current?.contains(event.target as Node);
      if (isEscape || isOutside) setOpen(false);
    };
    addEventListener('keydown', leave);
    addEventListener('pointerdown', leave);
    return () => {
      removeEventListener('keydown', leave);
      removeEventListener('pointerdown', leave);
    };
  }, [isOpen]);
  const days = day(start) === day(end) ? '' : `${day(start)} `;
  const isToday = day(end) === day(Date.now());
  return (
    <div ref={root} class="pick">
      <button class="when" type="button" aria-expanded={isOpen} title={text().change} onClick={() => setOpen(!isOpen)}>
        <b>
          {days}
          {minute(start)} {text().to} {days && `${day(end)} `}
          {minute(end)}
        </b>{' '}
        {back ? text().last(back) : !days && !isToday ? day(end) : ''}
        {back || (!days && !isToday) ? ', ' : ' '}
        {zoneName(zone())}
      </button>
      {isOpen ? <Times close={() => setOpen(false)} /> : <IgnoredParams />}
    </div>
  );
}

function IgnoredParams() {
  const names = ignoredParams();
  if (names.length === 0) return null;
  const given = names.map((name) => `${name}=${param(name).slice(0, 40)}`);
  const remove = () => change(Object.fromEntries(names.map((name) => [name, null])), 'replace');
  return (
    <p class="under-query-bar ignored-params" role="alert">
      {text().ignored(given.join(', '))}{' '}
      <button type="button" class="act" onClick={remove}>
        {text().close}
      </button>
    </p>
  );
}

function Times({ close }: { close: () => void }) {
  const { start, end } = range();
  const [from, setFrom] = useState(written(start));
  const [until, setUntil] = useState(written(end));
  const [isInvalid, setInvalid] = useState(false);
  const show = (event: Event) => {
    event.preventDefault();
    const [first, last] = [parse(from), parse(until)];
    if (first === null || last === null || first >= last) return setInvalid(true);
    change(toMoments(first, last));
    return close();
  };
  const here = Intl.DateTimeFormat().resolvedOptions().timeZone || 'UTC';
  const zones = [...new Set([here, 'UTC', 'Asia/Seoul', zone()])].filter(isZone);
  return (
    <div class="under-query-bar times">
      <ul>
        {BACK.map((back) => (
          <li key={back}>
            <button
              type="button"
              aria-current={since() === back || undefined}
              onClick={() => {
                refresh();
                change(toSince(back));
                close();
              }}
            >
              {text().last(back)}
            </button>
          </li>
        ))}
      </ul>
      <form onSubmit={show}>
        <label>
          {text().from}
          <input value={from} onInput={(event) => setFrom(event.currentTarget.value)} />
        </label>
        <label>
          {text().until}
          <input value={until} onInput={(event) => setUntil(event.currentTarget.value)} />
        </label>
        {isInvalid && (
          <p class="error-text" role="alert">
            {text().invalid}
          </p>
        )}
        <label>
          {text().zone}
          <select
            value={zone()}
            onChange={(event) => {
              keep('zone', event.currentTarget.value);
              change({ tz: event.currentTarget.value });
              close();
            }}
          >
            {zones.map((name) => (
              <option key={name} value={name}>
                {zoneName(name)}
                {name === here ? ` (${text().local})` : ''}
              </option>
            ))}
            <optgroup label="…">
              {allZones(zones).map((name) => (
                <option key={name} value={name}>
                  {name.replaceAll('_', ' ')}
                </option>
              ))}
            </optgroup>
          </select>
        </label>
        <button class="act" type="submit">
          {text().set}
        </button>
      </form>
    </div>
  );
}

function allZones(named: string[]): string[] {
  return Intl.supportedValuesOf('timeZone').filter((name) => !named.includes(name));
}
