// Pins a chart or a table to a new or existing dashboard.
import { useState } from 'preact/hooks';
import { environment } from '../api/client';
import { environmentName } from '../frame/environment';
import { useLoad } from '../frame/load';
import { range, since } from '../frame/range';
import { texts } from '../frame/texts';
import { alterDashboard, asSince, dashboardHref, listDashboards, type Dashboard } from '../lib/dashboards';
import { asName, NAME_MAX, panelOf, type ChartDescription, type Kind } from '../lib/panels';
import { useChange } from './change';
import { FormDialog, FormError } from './form-dialog';

const text = texts({
  en: {
    heading: 'Pin to a dashboard',
    title: 'Panel title',
    kind: 'Show as',
    kinds: {
      chart: 'Chart',
      heatmap: 'Heatmap',
      volume: 'Volume over time',
      table: 'Table',
      records: 'Log records',
      patterns: 'Patterns',
      traces: 'List of traces',
    },
    dashboard: 'Dashboard',
    create: 'New dashboard…',
    name: 'Name of the new dashboard',
    otherEnvironment: (name: string) => `This dashboard opens with the environment ${name}.`,
    pin: 'Pin',
    pinned: 'Pinned.',
    show: (name: string) => `Open ${name}`,
  },
  ko: {
    heading: '대시보드에 고정',
    title: '패널 제목',
    kind: '표시 방식',
    kinds: {
      chart: '차트',
      heatmap: '히트맵',
      volume: '시간대별 건수',
      table: '표',
      records: '로그 레코드',
      patterns: '패턴',
      traces: '트레이스 목록',
    },
    dashboard: '대시보드',
    create: '새 대시보드…',
    name: '새 대시보드 이름',
    otherEnvironment: (name: string) => `이 대시보드는 ${name} 환경으로 열립니다.`,
    pin: '고정',
    pinned: '고정했습니다.',
    show: (name: string) => `${name} 열기`,
  },
});

/** Lists need the width of the page. */
const WIDE_KINDS: Kind[] = ['records', 'traces'];

interface PinDialogProps {
  chart: ChartDescription;
  otherKinds: Kind[];
  close: () => void;
}

export function PinDialog({ chart, otherKinds, close }: PinDialogProps) {
  const list = useLoad('dashboards', listDashboards);
  const writable = list.value?.dashboards.filter(({ file }) => !file) ?? [];
  const [title, setTitle] = useState(asName(chart.title));
  const [kind, setKind] = useState(chart.kind);
  // Null until the user chooses, and empty for a new dashboard.
  const [chosen, choose] = useState<string | null>(null);
  const [newName, setNewName] = useState('');
  const change = useChange();
  const [pinned, setPinned] = useState<Dashboard>();
  // The one that was changed last is probably the one that is being built.
  const usual = writable.toSorted((a, b) => Date.parse(b.changed_at ?? '') - Date.parse(a.changed_at ?? ''))[0];
  const target = chosen === null ? usual : writable.find(({ name }) => name === chosen);
  const kinds = [...new Set([chart.kind, ...otherKinds])];
  const pin = (event: Event) => {
    event.preventDefault();
    const name = target?.name ?? asName(newName);
    const { start, end } = range();
    const request = {
      name,
      target: target ? 'existing' : 'new',
      panel: { ...panelOf({ ...chart, title }, kind), width: WIDE_KINDS.includes(kind) ? 12 : 6 },
      // Two fixed moments say nothing about the range that the dashboard needs tomorrow.
      since: since() ? asSince(end - start) : null,
      environment: environment.value,
    };
    change.run(async () => setPinned((await alterDashboard('pin', request)).dashboard));
  };
  return (
    <FormDialog title={text().heading} close={close}>
      {pinned ? (
        <p role="status">
          <b>{text().pinned}</b>{' '}
          <a href={dashboardHref(pinned)} ref={focus}>
            {text().show(pinned.name)}
          </a>
        </p>
      ) : (
        <form onSubmit={pin}>
          <label class="whole">
            {text().title}
            <input
              required
              maxLength={NAME_MAX}
              value={title}
              onInput={(event) => setTitle(event.currentTarget.value)}
            />
          </label>
          {kinds.length > 1 && (
            <label class="whole">
              {text().kind}
              <select value={kind} onChange={(event) => setKind(event.currentTarget.value as Kind)}>
                {kinds.map((one) => (
                  <option key={one} value={one}>
                    {text().kinds[one]}
                  </option>
                ))}
              </select>
            </label>
          )}
          {writable.length > 0 && (
            <label class="whole">
              {text().dashboard}
              <select value={target?.name ?? ''} onChange={(event) => choose(event.currentTarget.value)}>
                {writable.map(({ name }) => (
                  <option key={name} value={name}>
                    {name}
                  </option>
                ))}
                <option value="">{text().create}</option>
              </select>
            </label>
          )}
          {!target && !list.isLoading && (
            <label class="whole">
              {text().name}
              <input
                required
                maxLength={NAME_MAX}
                value={newName}
                onInput={(event) => setNewName(event.currentTarget.value)}
              />
            </label>
          )}
          {target?.environment && target.environment !== environment.value && (
            <p class="whole">{text().otherEnvironment(environmentName(target.environment))}</p>
          )}
          <FormError error={change.error ?? list.error} />
          <button type="submit" class="act" disabled={change.isBusy || list.isLoading}>
            {text().pin}
          </button>
        </form>
      )}
    </FormDialog>
  );
}

/** The form with the focus is gone, so its successor takes the focus. */
const focus = (link: HTMLElement | null) => link?.focus();
