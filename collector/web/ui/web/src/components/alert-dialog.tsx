// Saves an alerting rule on what a chart shows, and tells beforehand whether it would have fired.
import { useMemo, useRef, useState } from 'preact/hooks';
import { environment, get, getJson, post, type ApiError, type Schemas } from '../api/client';
import { readJson } from '../api/json';
import { inEnvironment } from '../frame/environment';
import { bytes, count, duration, share } from '../frame/figures';
import { useLoad } from '../frame/load';
import { href } from '../frame/router';
import { texts } from '../frame/texts';
import { table } from '../lib/counts';
import { writerOf } from '../lib/limit';
import { measuresOf, suggested, type Measure, type MeasureUnit } from '../lib/measures';
import { asName, NAME_MAX } from '../lib/panels';
import { servicesIn } from '../lib/query-syntax';
import { amountOf } from '../lib/statistics';
import type { ChartAlertProps } from './create-alert';
import { FormDialog, FormError } from './form-dialog';
import { Would } from './would';

const text = texts({
  en: {
    name: 'Alert name',
    measure: 'Value',
    condition: 'Fires when the value is',
    directions: { above: 'above', below: 'below' },
    threshold: 'Threshold',
    unit: 'Unit',
    noUnit: 'no unit',
    within: 'Window',
    pending: 'For at least',
    atOnce: 'fire at once',
    minutes: (count: number) => `${count} min`,
    all: { logs: 'all log records', spans: 'all spans', promql: '' },
    of: { logs: 'Log records matching', spans: 'Spans matching', promql: 'PromQL:' },
    rates: (during: string, before: string) =>
      `Matches per window: about ${during} during the incident, ${before} before.`,
    now: (value: string) => `Current value: ${value}.`,
    nowSeveral: (least: string, most: string, series: string) =>
      `Current values: ${least} to ${most} in ${series} series. Each series has its own alert, up to 1,000 at a time.`,
    nowNone: 'The query has no value at the moment.',
    sentTo: 'Notifications go to',
    nowhere:
      'No receiver (chat, webhook or Alertmanager) is configured, so this alert will appear only on the Alerts page.',
    preview: 'Would it have fired?',
    save: 'Save alert',
    saved: 'Alert saved.',
    show: 'View alert',
  },
  ko: {
    name: '알림 이름',
    measure: '측정값',
    condition: '발생 조건',
    directions: { above: '초과', below: '미만' },
    threshold: '임계값',
    unit: '단위',
    noUnit: '단위 없음',
    within: '집계 구간',
    pending: '최소 지속 시간',
    atOnce: '즉시 발생',
    minutes: (count: number) => `${count}분`,
    all: { logs: '모든 로그 레코드', spans: '모든 스팬', promql: '' },
    of: { logs: '대상 로그 레코드:', spans: '대상 스팬:', promql: 'PromQL:' },
    rates: (during: string, before: string) => `구간당 건수: 인시던트 중 약 ${during}건, 이전 약 ${before}건.`,
    now: (value: string) => `현재 값: ${value}.`,
    nowSeveral: (least: string, most: string, series: string) =>
      `현재 값: 시계열 ${series}개에서 ${least} ~ ${most}. 알림은 시계열마다 발생하며, 동시에 최대 1,000건입니다.`,
    nowNone: '현재 이 쿼리에는 값이 없습니다.',
    sentTo: '알림 수신처:',
    nowhere: '알림을 보낼 채팅, 웹훅, Alertmanager가 설정되어 있지 않아 알림 페이지에만 표시됩니다.',
    preview: '과거 데이터로 확인',
    save: '알림 저장',
    saved: '알림을 저장했습니다.',
    show: '알림 보기',
  },
});

const WINDOWS = [1, 5, 15, 60];
const PENDING_PERIODS = [0, 1, 5, 15, 30, 60];
const DIRECTIONS = ['above', 'below'] as const;
/** The default of `collector.rules.interval`. */
const INTERVAL_SECONDS = 60;

type Unit = Exclude<MeasureUnit, 'unknown'>;

/** The units in which a threshold can be typed. */
const SCALES: { symbol: string; unit: Unit; factor: number }[] = [
  { symbol: '', unit: 'number', factor: 1 },
  { symbol: 'ms', unit: 'seconds', factor: 1e-3 },
  { symbol: 's', unit: 'seconds', factor: 1 },
  { symbol: 'MiB', unit: 'bytes', factor: 2 ** 20 },
  { symbol: 'GiB', unit: 'bytes', factor: 2 ** 30 },
  { symbol: 'KiB', unit: 'bytes', factor: 2 ** 10 },
  { symbol: 'B', unit: 'bytes', factor: 1 },
  { symbol: '%', unit: 'ratio', factor: 0.01 },
];
const FIGURES: Record<Unit, (value: number) => string> = {
  number: writerOf(null),
  seconds: (value) => duration(value * 1e9),
  bytes,
  ratio: share,
};

/** The values that a rule would compare now, and their unit if the result tells it. */
async function currentValues(
  measure: Measure,
  minutes: number,
  signal: AbortSignal,
): Promise<{ values: number[]; unit?: Unit }> {
  if (measure.language === 'promql') {
    const { data } = (await getJson('/api/v1/query', { query: measure.q }, signal)) as {
      data: { result: { value?: [number, string] }[] };
    };
    return { values: data.result.map(({ value }) => Number(value?.[1])).filter(Number.isFinite) };
  }
  const q = measure.isCount ? `${measure.q || '*'} | stats count()` : measure.q;
  const end = Date.now();
  const response = await table(measure.language, { q, range: { start: end - minutes * 60_000, end } }, signal);
  const amounts = ('rows' in response ? (response.rows as unknown[][]) : []).flatMap(
    (row) => amountOf(row.at(-1)) ?? [],
  );
  const unit = amounts[0]?.unit;
  const values = amounts.map(({ value }) => (unit === 'duration' ? value / 1e9 : value));
  return unit ? { values, unit: unit === 'duration' ? 'seconds' : unit } : { values };
}

function describe(values: number[], unit: Unit): string {
  if (values.length === 0) return text().nowNone;
  const least = FIGURES[unit](values.reduce((a, b) => Math.min(a, b)));
  const most = FIGURES[unit](values.reduce((a, b) => Math.max(a, b)));
  return values.length === 1 ? text().now(most) : text().nowSeveral(least, most, count(values.length));
}

export function AlertDialog({
  chart,
  service: given,
  perMinute,
  beforePerMinute,
  heading,
  close,
}: ChartAlertProps & { heading: string; close: () => void }) {
  // The chart may be refreshed behind the dialog.
  const measures = useMemo(() => measuresOf(chart), []);
  const [measured, setMeasured] = useState(0);
  const measure = measures[measured] as Measure;
  const isPromql = measure.language === 'promql';
  const services = isPromql ? [] : servicesIn(chart.query);
  const service = given ?? (services.length === 1 ? services.join('') : '');
  // The same query may get an alert in each environment, and names are unique.
  const [name, setName] = useState(asName(environment.value ? `[${environment.value}] ${chart.title}` : chart.title));
  const [direction, setDirection] = useState<(typeof DIRECTIONS)[number]>('above');
  const [typed, setTyped] = useState<string | null>(null);
  const [symbol, setSymbol] = useState<string | null>(null);
  const [minutes, setMinutes] = useState(5);
  const [pending, setPending] = useState(isPromql ? 5 : 0);
  const [previewed, setPreviewed] = useState('');
  const [state, setState] = useState<'new' | 'saving' | 'saved' | ApiError>('new');

  const current = useLoad(`${measure.q} ${minutes}`, (signal) => currentValues(measure, minutes, signal));
  const found = current.isLoading || current.error ? undefined : current.value;
  // A window without values must not take the unit away from a threshold that has been typed.
  const seenUnits = useRef(new Map<Measure, Unit>()).current;
  if (found?.unit) seenUnits.set(measure, found.unit);
  const known = measure.unit === 'unknown' ? seenUnits.get(measure) : measure.unit;
  const scales = SCALES.filter(({ unit }) => (known ? unit === known : unit !== 'ratio'));
  const scale = scales.find((one) => one.symbol === symbol) ?? (scales[0] as (typeof SCALES)[number]);
  const threshold = typed ?? (measure.isCount ? String(suggested(minutes, perMinute, beforePerMinute)) : '');
  const q = isPromql ? measure.q : inEnvironment(measure.q);
  const signal = measure.language === 'promql' ? 'metrics' : measure.language;
  const condition = {
    signal,
    q,
    [direction]: Number((Number(threshold) * scale.factor).toPrecision(15)),
    unit: scale.unit,
    for_minutes: pending,
    ...(isPromql ? { environment: environment.value } : { window_minutes: minutes }),
  };
  const conditionKey = JSON.stringify(condition);
  const preview = useLoad(previewed === conditionKey ? conditionKey : null, async (stop) => {
    const response = await post('/api/v1/rules/saved/preview', { ...condition, name: 'preview' }, stop);
    return (await readJson(response)) as Schemas['RulePreview'];
  });
  const receivers = useLoad(
    `receivers ${name}`,
    async (stop) => (await get('/api/v1/rules/saved', { name, service }, stop)).receivers,
  ).value;
  const save = (event: Event) => {
    event.preventDefault();
    setState('saving');
    post('/api/v1/rules/saved/add', { ...condition, name, service }).then(() => setState('saved'), setState);
  };
  const about = (rate = 0) => String(Math.round(rate * minutes));
  return (
    <FormDialog title={heading} close={close}>
      <p>
        {text().of[measure.language]} {q ? <code>{q}</code> : text().all[measure.language]}
      </p>
      {state === 'saved' ? (
        <p role="status">
          <b>{text().saved}</b> <a href={href('/alerts', { rule: name.trim() })}>{text().show}</a>
        </p>
      ) : (
        <form onSubmit={save}>
          <label class="whole">
            {text().name}
            <input required maxLength={NAME_MAX} value={name} onInput={(event) => setName(event.currentTarget.value)} />
          </label>
          {measures.length > 1 && (
            <Choice
              isWhole
              label={text().measure}
              values={measures.map((_, index) => index)}
              value={measured}
              nameOf={(index) => measures[index]?.name ?? ''}
              choose={setMeasured}
            />
          )}
          <Choice
            label={text().condition}
            values={DIRECTIONS}
            value={direction}
            nameOf={(one) => text().directions[one]}
            choose={setDirection}
          />
          <div class="threshold">
            <label>
              {text().threshold}
              <input
                required
                type="number"
                step="any"
                value={threshold}
                onInput={(event) => setTyped(event.currentTarget.value)}
              />
            </label>
            {known !== 'number' && (
              <Choice
                label={text().unit}
                values={scales.map((one) => one.symbol)}
                value={scale.symbol}
                nameOf={(one) => one || text().noUnit}
                choose={setSymbol}
              />
            )}
          </div>
          {!isPromql && (
            <Choice
              label={text().within}
              values={WINDOWS}
              value={minutes}
              nameOf={text().minutes}
              choose={setMinutes}
            />
          )}
          <Choice
            label={text().pending}
            values={PENDING_PERIODS}
            value={pending}
            nameOf={(one) => (one ? text().minutes(one) : text().atOnce)}
            choose={setPending}
          />
          <p class="whole">
            {measure.isCount && perMinute !== undefined && beforePerMinute !== undefined
              ? text().rates(about(perMinute), about(beforePerMinute))
              : found
                ? describe(found.values, known ?? 'number')
                : '\u00a0'}
          </p>
          <p class="whole">
            {receivers && (receivers.length > 0 ? `${text().sentTo} ${receivers.join(', ')}` : text().nowhere)}
          </p>
          <p class="whole">
            <button type="button" class="act" disabled={threshold === ''} onClick={() => setPreviewed(conditionKey)}>
              {text().preview}
            </button>
          </p>
          <div class="whole" role="status">
            {preview.value && preview.of === conditionKey && (
              <Would
                alert={undefined}
                rule={{
                  file: 'preview',
                  query: preview.value.query,
                  signal,
                  window_seconds: minutes * 60,
                  interval_seconds: INTERVAL_SECONDS,
                  for_seconds: pending * 60,
                  keep_firing_seconds: 0,
                  labels: {},
                  annotations: { summary: preview.value.summary },
                }}
              />
            )}
          </div>
          <FormError state={preview.error ?? (state === 'new' ? current.error : state)} />
          <button type="submit" class="act" disabled={state === 'saving'}>
            {text().save}
          </button>
        </form>
      )}
    </FormDialog>
  );
}

interface ChoiceProps<T> {
  label: string;
  values: readonly T[];
  value: T;
  nameOf: (value: T) => string;
  choose: (value: T) => void;
  /** It takes the whole width of the form. */
  isWhole?: boolean;
}

function Choice<T extends string | number>({ label, values, value, nameOf, choose, isWhole }: ChoiceProps<T>) {
  return (
    <label class={isWhole ? 'whole' : undefined}>
      {label}
      <select value={value} onChange={(event) => choose(values[event.currentTarget.selectedIndex] ?? value)}>
        {values.map((one) => (
          <option key={one} value={one}>
            {nameOf(one)}
          </option>
        ))}
      </select>
    </label>
  );
}
