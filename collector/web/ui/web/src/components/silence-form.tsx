// The form that creates a silence: from now on, at a later time, or every week.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { post, type ApiError } from '../api/client';
import { keep, kept } from '../frame/kept';
import { texts } from '../frame/texts';
import { zone } from '../frame/time';
import { translated } from '../lib/error-messages';
import { DAYS, fromInput, nextMorning, parseMatchers, toInput, type Day } from '../lib/silences';
import { alertChanges } from './alerts';
import './silence-form.css';

export const silenceText = texts({
  en: {
    matchers: 'Alerts matching',
    matchersHint: 'DiskFull service=cart',
    malformed: 'Enter an alert name or matchers, such as service=cart. Quote values that contain spaces.',
    silenceFor: 'Silence for',
    hours: (count: number) => `${count} h`,
    morning: 'until 09:00',
    later: 'later',
    weekly: 'weekly',
    start: 'Start',
    end: 'End',
    onDays: 'Days',
    days: { mon: 'Mon', tue: 'Tue', wed: 'Wed', thu: 'Thu', fri: 'Fri', sat: 'Sat', sun: 'Sun' },
    nextDay: 'the next day',
    zone: 'Time zone',
    repeatUntil: 'Repeat until',
    reason: 'Reason',
    reasonHint: 'Add a note for your team',
    name: 'Your name',
    create: 'Create silence',
    mayNot: 'You need the alerts scope to silence alerts.',
    silent: 'The server is not responding. Try again.',
  },
  ko: {
    matchers: '대상 알림',
    matchersHint: 'DiskFull service=cart',
    malformed: '알림 이름이나 service=cart 같은 조건을 입력하세요. 공백이 있는 값은 따옴표로 묶으세요.',
    silenceFor: '음소거 기간',
    hours: (count: number) => `${count}시간`,
    morning: '09:00까지',
    later: '예약',
    weekly: '매주 반복',
    start: '시작',
    end: '종료',
    onDays: '요일',
    days: { mon: '월', tue: '화', wed: '수', thu: '목', fri: '금', sat: '토', sun: '일' },
    nextDay: '다음 날',
    zone: '시간대',
    repeatUntil: '반복 종료',
    reason: '사유',
    reasonHint: '팀에 공유할 메모',
    name: '이름',
    create: '음소거',
    mayNot: '알림을 음소거하려면 alerts 권한이 필요합니다.',
    silent: '서버가 응답하지 않습니다. 다시 시도하세요.',
  },
});
const text = silenceText;

const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;

/** A number is a duration in hours, from now on. */
type Timing = number | 'morning' | 'later' | 'weekly';
const TIMINGS: Timing[] = [1, 4, 24, 'morning', 'later', 'weekly'];

/** The inputs of `later` and `weekly`. */
interface Schedule {
  start: string;
  end: string;
  days: Day[];
  from: string;
  to: string;
  zone: string;
  repeatUntil: string;
}

export interface SilenceFormProps {
  /** The labels of the alerts to silence. Without them, the form asks for matchers. */
  labels?: Record<string, string>;
  /** The name of the caller's credential. Without one, the form asks for a name. */
  caller: string | null | undefined;
  /** Whether the caller has the scope `alerts`. */
  mayChange: boolean;
  /** Called once the silence is saved. */
  onCreated?: () => void;
  /** Further controls, shown before the button. */
  children?: ComponentChildren;
}

export function SilenceForm({ labels, caller, mayChange, onCreated, children }: SilenceFormProps) {
  const [typed, setTyped] = useState('');
  const [timing, setTiming] = useState<Timing>(4);
  const [schedule, setSchedule] = useState(defaultSchedule);
  const [reason, setReason] = useState('');
  const [by, setBy] = useState(kept('author'));
  const [state, setState] = useState<'idle' | 'busy' | 'malformed' | ApiError>('idle');
  if (!mayChange) return <p class="hush">{text().mayNot}</p>;
  const submit = (event: Event) => {
    event.preventDefault();
    const matchers = labels ? Object.entries(labels).map(([name, value]) => ({ name, value })) : parseMatchers(typed);
    if (!matchers) return setState('malformed');
    if (!caller) keep('author', by);
    setState('busy');
    post('/api/v1/silences/add', { matchers, ...timesOf(timing, schedule), reason, by }).then(() => {
      setState('idle');
      alertChanges.value += 1;
      onCreated?.();
    }, setState);
  };
  const alter = (changes: Partial<Schedule>) => setSchedule({ ...schedule, ...changes });
  return (
    <form class="hush" onSubmit={submit}>
      {!labels && (
        <label class="line">
          {text().matchers}
          <input
            class="matchers"
            required
            spellcheck={false}
            autocapitalize="off"
            placeholder={text().matchersHint}
            value={typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        </label>
      )}
      <span>
        {text().silenceFor}{' '}
        {TIMINGS.map((choice) => (
          <button key={choice} type="button" aria-pressed={timing === choice} onClick={() => setTiming(choice)}>
            {typeof choice === 'number' ? text().hours(choice) : text()[choice]}
          </button>
        ))}
      </span>
      {timing === 'later' && <Later schedule={schedule} alter={alter} />}
      {timing === 'weekly' && <Weekly schedule={schedule} alter={alter} />}
      <label>
        {text().reason}{' '}
        <input
          required
          maxLength={500}
          placeholder={text().reasonHint}
          value={reason}
          onInput={(event) => setReason(event.currentTarget.value)}
        />
      </label>
      {!caller && (
        <input
          class="author"
          required
          maxLength={100}
          aria-label={text().name}
          placeholder={text().name}
          value={by}
          onInput={(event) => setBy(event.currentTarget.value)}
        />
      )}
      {children}
      <button type="submit" disabled={state === 'busy'}>
        {text().create}
      </button>
      {state !== 'idle' && state !== 'busy' && (
        <span class="error-text" role="alert">
          <b>{state === 'malformed' ? text().malformed : translated(state.message) || text().silent}</b>
        </span>
      )}
    </form>
  );
}

/** Two hours from the next full hour, or the night to Sunday for a year. */
function defaultSchedule(): Schedule {
  const start = Math.ceil(Date.now() / HOUR_MS) * HOUR_MS;
  return {
    start: toInput(start, zone()),
    end: toInput(start + 2 * HOUR_MS, zone()),
    days: ['sun'],
    from: '02:00',
    to: '04:00',
    zone: zone(),
    repeatUntil: toInput(Date.now() + YEAR_MS, zone()).slice(0, 10),
  };
}

/** The fields of the request that say when the silence applies. */
function timesOf(timing: Timing, schedule: Schedule): object {
  switch (timing) {
    case 'morning':
      return { until: new Date(nextMorning(Date.now(), zone())).toISOString() };
    case 'later':
      return { start: fromInput(schedule.start, zone()), until: fromInput(schedule.end, zone()) };
    case 'weekly':
      return {
        repeat: { days: schedule.days, from: schedule.from, to: schedule.to, time_zone: schedule.zone },
        until: fromInput(`${schedule.repeatUntil} 23:59`, schedule.zone),
      };
    default:
      return { for: `${timing}h` };
  }
}

interface ScheduleProps {
  schedule: Schedule;
  alter: (changes: Partial<Schedule>) => void;
}

function Later({ schedule, alter }: ScheduleProps) {
  return (
    <div class="line">
      <TimeInput label={text().start} type="datetime-local" value={schedule.start} set={(start) => alter({ start })} />
      <TimeInput
        label={text().end}
        type="datetime-local"
        value={schedule.end}
        min={schedule.start}
        set={(end) => alter({ end })}
      />
      <span>{zone()}</span>
    </div>
  );
}

function Weekly({ schedule, alter }: ScheduleProps) {
  const { days, from, to, repeatUntil } = schedule;
  const toggle = (day: Day) => alter({ days: days.includes(day) ? days.filter((one) => one !== day) : [...days, day] });
  const zones = [...new Set([zone(), 'UTC', ...Intl.supportedValuesOf('timeZone')])];
  return (
    <div class="line">
      <span role="group" aria-label={text().onDays}>
        {DAYS.map((day) => (
          <button key={day} type="button" aria-pressed={days.includes(day)} onClick={() => toggle(day)}>
            {text().days[day]}
          </button>
        ))}
      </span>
      <TimeInput label={text().start} type="time" value={from} set={(time) => alter({ from: time })} />
      <span>
        <TimeInput label={text().end} type="time" value={to} set={(time) => alter({ to: time })} />{' '}
        {to <= from && text().nextDay}
      </span>
      <select
        aria-label={text().zone}
        value={schedule.zone}
        onChange={(event) => alter({ zone: event.currentTarget.value })}
      >
        {zones.map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
      <TimeInput
        label={text().repeatUntil}
        type="date"
        value={repeatUntil}
        set={(day) => alter({ repeatUntil: day })}
      />
    </div>
  );
}

interface TimeInputProps {
  /** The earliest value that the form accepts. */
  min?: string;
  label: string;
  type: 'datetime-local' | 'date' | 'time';
  value: string;
  set: (value: string) => void;
}

function TimeInput({ label, type, value, min, set }: TimeInputProps) {
  return (
    <label>
      {label} <input required type={type} value={value} min={min} onInput={(event) => set(event.currentTarget.value)} />
    </label>
  );
}
