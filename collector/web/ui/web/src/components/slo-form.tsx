// The form that adds an SLO, or changes a saved one.
import { useId, useState } from 'preact/hooks';
import { environment, getJson } from '../api/client';
import { environmentName } from '../frame/environment';
import { duration } from '../frame/figures';
import { useLoad } from '../frame/load';
import { texts } from '../frame/texts';
import { alterSlo, type Slo } from '../lib/slos';
import { ChangeError, useChange } from './change';
import './slos.css';

const text = texts({
  en: {
    service: 'Service',
    route: 'Route',
    allRoutes: 'All routes',
    kind: 'Type',
    availability: 'Availability',
    latency: 'Latency',
    threshold: 'Threshold',
    objective: 'Objective (%)',
    name: 'Name',
    automatic: 'Automatic',
    meaning: (objective: string, latency: string | null) =>
      `Over 30 days, ${objective}% of requests must ${latency === null ? 'succeed' : `finish within ${latency}`}.`,
    allowance: (time: string) => `At steady traffic, that allows ${time} in which every request is bad.`,
    inEnvironment: (name: string) => `Only requests in the environment “${name}” count.`,
    unknownService: 'This service has had no requests in the last day. Check its name.',
    unknownRoute: 'This route has had no requests in the last day. Check its name.',
    save: 'Save SLO',
    cancel: 'Cancel',
  },
  ko: {
    service: '서비스',
    route: '경로',
    allRoutes: '모든 경로',
    kind: '유형',
    availability: '가용성',
    latency: '지연 시간',
    threshold: '임계값',
    objective: '목표(%)',
    name: '이름',
    automatic: '자동',
    meaning: (objective: string, latency: string | null) =>
      `30일 동안 요청의 ${objective}%가 ${latency === null ? '성공해야' : `${latency} 안에 끝나야`} 합니다.`,
    allowance: (time: string) => `트래픽이 일정하면 전면 장애 ${time}에 해당하는 예산입니다.`,
    inEnvironment: (name: string) => `“${name}” 환경의 요청만 집계합니다.`,
    unknownService: '최근 하루 동안 이 서비스에 요청이 없었습니다. 이름을 확인하세요.',
    unknownRoute: '최근 하루 동안 이 경로에 요청이 없었습니다. 이름을 확인하세요.',
    save: 'SLO 저장',
    cancel: '취소',
  },
});

const PERIOD_NANOS = 30 * 86_400e9;
const SUGGESTED_MAX = 500;

interface SloFormProps {
  /** The service of a new SLO. Without it, the form asks for one. */
  service?: string;
  /** The saved SLO to change. */
  changed?: Slo;
  /** Called with the name of the saved SLO, or without one on Cancel. */
  close: (name?: string) => void;
}

export function SloForm({ service: givenService, changed, close }: SloFormProps) {
  const [service, setService] = useState(changed?.service ?? givenService ?? '');
  const [route, setRoute] = useState(changed?.route ?? '');
  const [isLatency, setIsLatency] = useState(Boolean(changed?.latency));
  const [threshold, setThreshold] = useState(changed?.latency ?? '300ms');
  const [objective, setObjective] = useState(String(changed?.objective ?? 99.9));
  // A name that was derived from what the SLO measures follows a change of that.
  const [name, setName] = useState(changed && !changed.has_default_name ? changed.name : '');
  const change = useChange();
  const services = useLabelValues('service', '');
  const routes = useLabelValues('span_name', services?.includes(service) ? service : null);
  const ownEnvironment = changed ? changed.environment : environment.value;
  const latency = isLatency ? threshold : null;
  const budget = 1 - Number(objective) / 100;
  const submit = (event: Event) => {
    event.preventDefault();
    const body = { service, route, latency, objective: Number(objective), environment: ownEnvironment, name };
    change.run(() => alterSlo('add', { ...body, instead_of: changed?.name }).then(close));
  };
  return (
    <form class="slo-form" onSubmit={submit}>
      {!givenService && !changed && (
        <Field label={text().service} value={service} set={setService} suggestions={services} isRequired />
      )}
      <Field label={text().route} value={route} set={setRoute} suggestions={routes} hint={text().allRoutes} />
      <label class="short">
        {text().kind}
        <select value={String(isLatency)} onChange={(event) => setIsLatency(event.currentTarget.value === 'true')}>
          <option value="false">{text().availability}</option>
          <option value="true">{text().latency}</option>
        </select>
      </label>
      {isLatency && <Field label={text().threshold} value={threshold} set={setThreshold} isRequired isShort />}
      <label class="short">
        {text().objective}
        <input
          required
          type="number"
          min={50}
          max={99.9999}
          step="any"
          value={objective}
          onInput={(event) => setObjective(event.currentTarget.value)}
        />
      </label>
      <Field label={text().name} value={name} set={setName} hint={text().automatic} />
      <p>
        {budget > 0 && budget <= 0.5 && (
          <>
            {text().meaning(objective, latency)} {text().allowance(duration(budget * PERIOD_NANOS))}{' '}
          </>
        )}
        {ownEnvironment && `${text().inEnvironment(environmentName(ownEnvironment))} `}
        <b>{isUnknown(service, services) ? text().unknownService : isUnknown(route, routes) && text().unknownRoute}</b>
      </p>
      {change.error && (
        <p>
          <ChangeError error={change.error} />
        </p>
      )}
      <p class="buttons">
        <button type="submit" class="act" disabled={change.isBusy}>
          {text().save}
        </button>
        <button type="button" class="act" onClick={() => close()}>
          {text().cancel}
        </button>
      </p>
    </form>
  );
}

/** Whether a text can no longer become one of the known names. */
function isUnknown(typed: string, known: string[] | undefined): boolean {
  return (
    typed !== '' && known !== undefined && known.length < SUGGESTED_MAX && !known.some((one) => one.startsWith(typed))
  );
}

/** The values of a label among the requests of the last day: of one service, of all if it is empty, or none if it is null. */
function useLabelValues(label: string, service: string | null): string[] | undefined {
  const ofService = service ? `,service=${JSON.stringify(service)}` : '';
  const selector = `traces_spanmetrics_calls_total{is_request!="false"${ofService}}`;
  return useLoad(service === null ? null : selector, async (stop) => {
    const params = { 'match[]': selector, start: Math.floor(Date.now() / 1000) - 86_400, limit: SUGGESTED_MAX };
    return ((await getJson(`/api/v1/label/${label}/values`, params, stop)) as { data: string[] }).data;
  }).value;
}

interface FieldProps {
  label: string;
  value: string;
  set: (value: string) => void;
  /** What an empty field means. */
  hint?: string;
  suggestions?: string[] | undefined;
  isRequired?: boolean;
  isShort?: boolean;
}

function Field({ label, value, set, hint, suggestions, isRequired, isShort }: FieldProps) {
  const list = useId();
  return (
    <>
      <label class={isShort ? 'short' : undefined}>
        {label}
        <input
          required={isRequired}
          spellcheck={false}
          autocomplete="off"
          placeholder={hint}
          list={list}
          value={value}
          onInput={(event) => set(event.currentTarget.value)}
        />
      </label>
      <datalist id={list}>
        {suggestions?.map((suggestion) => (
          <option key={suggestion} value={suggestion} />
        ))}
      </datalist>
    </>
  );
}
