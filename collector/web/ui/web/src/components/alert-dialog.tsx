// Saves an alerting rule on what a chart shows, or changes a saved one, and tells beforehand whether it would have fired.
import { useMemo, useRef, useState } from 'preact/hooks';
import { environment, get, getJson, post, UNLIMITED, type Schemas } from '../api/client';
import { readJson } from '../api/json';
import { inEnvironment } from '../frame/environment';
import { count } from '../frame/figures';
import { useLoad } from '../frame/load';
import { rangeParams } from '../frame/range';
import { href } from '../frame/router';
import { texts } from '../frame/texts';
import { measuresOf, suggested, type Measure } from '../lib/measures';
import { asName, NAME_MAX } from '../lib/panels';
import { pipes, servicesIn } from '../lib/query-syntax';
import { amountOf } from '../lib/statistics';
import { FIGURES, scaleName, scalesOf, thresholdOf, typedOf, type Unit } from '../lib/thresholds';
import { noteRuleChange } from './alerts';
import { useChange } from './change';
import type { ChartAlertProps, IncidentRates } from './create-alert';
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
    query: 'Query',
    renamed: 'Receivers know an alert by its name. If it is firing, it ends and fires again under the new name.',
    regrouped: 'If you change the groups or the environment of the query, a firing alert ends and starts again.',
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
    query: '쿼리',
    renamed: '수신처는 알림을 이름으로 구분합니다. 발생 중인 알림은 종료된 뒤 새 이름으로 다시 발생합니다.',
    regrouped: '쿼리의 그룹이나 환경을 바꾸면 발생 중인 알림은 종료된 뒤 다시 발생합니다.',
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
/** A saved rule has at most this many alerts. */
const ALERTS_MAX = 1000;
/** The default of `collector.rules.interval`. */
const INTERVAL_SECONDS = 60;

export type SavedRule = Schemas['SavedRuleDefinition'];

/** The values that a rule would compare now, and their unit if the result tells it. */
async function currentValues(
  measure: Measure,
  minutes: number,
  signal: AbortSignal,
  headers: object,
): Promise<{ values: number[]; unit?: Unit }> {
  if (measure.language === 'promql') {
    const { data } = (await getJson('/api/v1/query', { query: measure.q }, signal, headers)) as {
      data: { result: { value?: [number, string] }[] };
    };
    return { values: data.result.map(({ value }) => Number(value?.[1])).filter(Number.isFinite) };
  }
  const q = measure.isCount ? `${measure.q || '*'} | stats count()` : measure.q;
  const end = Date.now();
  const range = rangeParams({ start: end - minutes * 60_000, end });
  const path = `/api/v1/${measure.language}/query` as const;
  const response = await get(path, { q, ...range, limit: ALERTS_MAX }, signal, headers).catch(async (error) => {
    // An error must be about what the user typed, and not about the added pipe.
    if (measure.isCount) await get(path, { q: measure.q, ...range, limit: 1 }, signal, headers);
    throw error;
  });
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

/** For a new rule on a chart. */
export function AlertDialog({
  chart,
  service: given,
  ...rest
}: ChartAlertProps & { heading: string; close: () => void }) {
  // The chart may be refreshed behind the dialog.
  const measures = useMemo(() => measuresOf(chart), []);
  const services = chart.language === 'promql' ? [] : servicesIn(chart.query);
  const service = given ?? (services.length === 1 ? services.join('') : '');
  // The same query may get an alert in each environment, and names are unique.
  const title = asName(environment.value ? `[${environment.value}] ${chart.title}` : chart.title);
  return <RuleDialog {...rest} measures={measures} service={service} title={title} />;
}

/** For a saved rule, whose query can be changed too. */
export function EditAlertDialog({ saved, ...rest }: Pick<RuleDialogProps, 'heading' | 'close'> & { saved: SavedRule }) {
  const { name, signal, service = '', unit = 'number' } = saved.rule;
  const [q, setQuery] = useState(saved.rule.q);
  const language = signal === 'metrics' ? 'promql' : signal;
  const isCount = language !== 'promql' && pipes(q).query.trim() === q.trim();
  // Another search may measure something else.
  const keepsUnit = language === 'promql' || q === saved.rule.q;
  const measure: Measure = { name, language, q, isCount, unit: isCount ? 'number' : keepsUnit ? unit : 'unknown' };
  return <RuleDialog {...rest} measures={[measure]} service={service} title={name} saved={saved} setQuery={setQuery} />;
}

interface RuleDialogProps extends IncidentRates {
  heading: string;
  /** Gets the name of a saved rule that was changed. */
  close: (name?: string) => void;
  measures: Measure[];
  service: string;
  /** The name that the form begins with. */
  title: string;
  /** The rule to change. It has its own environment, whichever is selected. */
  saved?: SavedRule;
  setQuery?: (q: string) => void;
}

/** The usual choices, and the one of a rule that a script has saved. */
const withChoice = (usual: number[], chosen: number) => [...new Set([...usual, chosen])].sort((a, b) => a - b);

function RuleDialog({
  heading,
  close,
  measures,
  service,
  title,
  saved,
  setQuery,
  perMinute,
  beforePerMinute,
}: RuleDialogProps) {
  const old = saved?.rule;
  const written = old && typedOf(old.above ?? old.below ?? 0, old.unit ?? 'number');
  const [measured, setMeasured] = useState(0);
  const measure = measures[measured] as Measure;
  const isPromql = measure.language === 'promql';
  const [name, setName] = useState(title);
  const [direction, setDirection] = useState<(typeof DIRECTIONS)[number]>(
    typeof old?.below === 'number' ? 'below' : 'above',
  );
  const [typed, setTyped] = useState(written?.typed);
  const [symbol, setSymbol] = useState(written?.symbol);
  const [minutes, setMinutes] = useState(old?.window_minutes ?? 5);
  const [pending, setPending] = useState(old?.for_minutes ?? (isPromql ? 5 : 0));
  const [previewed, setPreviewed] = useState('');
  const [isSaved, setSaved] = useState(false);
  const change = useChange();

  const current = useLoad(`${measure.q} ${minutes}`, (signal) =>
    currentValues(measure, minutes, signal, saved ? UNLIMITED : {}),
  );
  const found = current.isLoading || current.error ? undefined : current.value;
  // A window without values must not take the unit away from a threshold that has been typed.
  const seenUnits = useRef(new Map<string, Unit>()).current;
  if (found?.unit) seenUnits.set(measure.q, found.unit);
  const known = measure.unit === 'unknown' ? seenUnits.get(measure.q) : measure.unit;
  const scales = scalesOf(known);
  const scale = scales.find((one) => one.symbol === symbol) ?? scales[0];
  // No count is below 0, and below 1 means that nothing matches.
  const suggestion = direction === 'below' ? 1 : suggested(minutes, perMinute, beforePerMinute);
  const threshold = typed ?? (measure.isCount ? String(suggestion) : '');
  const q = isPromql || saved ? measure.q : inEnvironment(measure.q);
  const signal = measure.language === 'promql' ? 'metrics' : measure.language;
  const condition = {
    signal,
    q,
    [direction]: thresholdOf(threshold, scale),
    unit: scale.unit,
    for_minutes: pending,
    ...(isPromql ? { environment: old ? old.environment : environment.value } : { window_minutes: minutes }),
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
    const rule = { ...condition, name, service };
    change.run(async () => {
      if (saved) await post('/api/v1/rules/saved/change', { name: title, saved_at: saved.saved_at, rule });
      else await post('/api/v1/rules/saved/add', rule);
      noteRuleChange();
      if (saved) close(name.trim());
      else setSaved(true);
    });
  };
  const about = (rate = 0) => String(Math.round(rate * minutes));
  return (
    <FormDialog title={heading} close={() => close()}>
      {!saved && (
        <p>
          {text().of[measure.language]} {q ? <code>{q}</code> : text().all[measure.language]}
        </p>
      )}
      {isSaved ? (
        <p role="status">
          <b>{text().saved}</b> <a href={href('/alerts', { rule: name.trim() })}>{text().show}</a>
        </p>
      ) : (
        <form onSubmit={save}>
          <label class="whole">
            {text().name}
            <input required maxLength={NAME_MAX} value={name} onInput={(event) => setName(event.currentTarget.value)} />
          </label>
          {saved && name.trim() !== title && <p class="whole">{text().renamed}</p>}
          {saved && measures[0]?.q !== saved.rule.q && <p class="whole">{text().regrouped}</p>}
          {setQuery && (
            <label class="whole">
              {text().query}
              <textarea
                required
                rows={2}
                spellcheck={false}
                defaultValue={old?.q}
                onChange={(event) => setQuery(event.currentTarget.value)}
              />
            </label>
          )}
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
                nameOf={scaleName}
                choose={setSymbol}
              />
            )}
          </div>
          {!isPromql && (
            <Choice
              label={text().within}
              values={withChoice(WINDOWS, minutes)}
              value={minutes}
              nameOf={text().minutes}
              choose={setMinutes}
            />
          )}
          <Choice
            label={text().pending}
            values={withChoice(PENDING_PERIODS, pending)}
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
          <FormError error={change.error ?? preview.error ?? current.error} />
          <button type="submit" class="act" disabled={change.isBusy}>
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
