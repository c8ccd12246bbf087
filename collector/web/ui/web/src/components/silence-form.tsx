// The form that creates a silence: from now on, at a later time, or every week.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, get, post, type Schemas } from '../api/client';
import { readJson } from '../api/json';
import { keep, kept } from '../frame/kept';
import { plural, texts } from '../frame/texts';
import { dateTime, zone } from '../frame/time';
import {
  DAYS,
  fromInput,
  nextMorning,
  parseMatchers,
  toInput,
  unknownName,
  type Day,
  type Matcher,
} from '../lib/silences';
import { alertChanges } from './alerts';
import { AuthorInput } from './author';
import { ChangeError, useChange } from './change';
import { Confirm } from './confirm';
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
    create: 'Create silence',
    unknown: (name: string) => `No rule is named “${name}”, so this silence would mute nothing until one is.`,
    createAnyway: 'Create it anyway',
    active: (end: string) => `Silenced until ${end}.`,
    scheduled: (start: string, end: string) => `Silence scheduled from ${start} to ${end}.`,
    matched: (count: number) => `It matches ${plural(count, 'alert')} at the moment.`,
    mayNot: 'You need the alerts scope to silence alerts.',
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
    create: '음소거',
    unknown: (name: string) =>
      `“${name}” 이름의 규칙이 없어, 해당 규칙이 생기기 전에는 아무 알림도 음소거되지 않습니다.`,
    createAnyway: '그래도 만들기',
    active: (end: string) => `${end}까지 음소거했습니다.`,
    scheduled: (start: string, end: string) => `${start}부터 ${end}까지 음소거를 예약했습니다.`,
    matched: (count: number) => `현재 일치하는 알림은 ${count}건입니다.`,
    mayNot: '알림을 음소거하려면 alerts 권한이 필요합니다.',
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
  // Matchers that name no rule, which the user has to confirm.
  const [doubtful, setDoubtful] = useState<{ matchers: Matcher[]; name: string }>();
  const [added, setAdded] = useState<Schemas['AddedSilence']>();
  const change = useChange();
  if (!mayChange) return <p class="hush">{text().mayNot}</p>;
  const create = async (matchers: Pick<Matcher, 'name' | 'value'>[]) => {
    if (!caller) keep('author', by.trim());
    const response = await post('/api/v1/silences/add', { matchers, ...timesOf(timing, schedule), reason, by });
    setAdded((await readJson(response)) as Schemas['AddedSilence']);
    // Without a reason, another click makes no duplicate.
    setReason('');
    alertChanges.value += 1;
    onCreated?.();
  };
  const createTyped = async () => {
    const { rules } = await get('/api/v1/alerting', { limit: 0 });
    const ruleNames = rules.map(({ name }) => name);
    const matchers = parseMatchers(typed, ruleNames);
    if (!matchers) throw new ApiError(0, text().malformed);
    const name = unknownName(matchers, ruleNames);
    if (name === undefined) await create(matchers);
    else setDoubtful({ matchers, name });
  };
  const submit = (event: Event) => {
    event.preventDefault();
    setAdded(undefined);
    setDoubtful(undefined);
    change.run(() =>
      labels ? create(Object.entries(labels).map(([name, value]) => ({ name, value }))) : createTyped(),
    );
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
            onInput={(event) => {
              setTyped(event.currentTarget.value);
              setDoubtful(undefined);
            }}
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
      {!caller && <AuthorInput value={by} set={setBy} />}
      {children}
      <button type="submit" disabled={change.isBusy}>
        {text().create}
      </button>
      <ChangeError error={change.error} />
      {doubtful && (
        <Confirm
          question={text().unknown(doubtful.name)}
          yes={text().createAnyway}
          run={() => create(doubtful.matchers)}
          close={() => setDoubtful(undefined)}
        />
      )}
      <span class="added" role="status">
        {added && confirmationOf(added)}
      </span>
    </form>
  );
}

function confirmationOf({ period, alerts }: Schemas['AddedSilence']): string {
  const minute = (time: string) => dateTime(Date.parse(time)).slice(0, -3);
  const times = period.is_active
    ? text().active(minute(period.end))
    : text().scheduled(minute(period.start), minute(period.end));
  return `${times} ${text().matched(alerts)}`;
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
