// "Pin" and "Create alert" for any chart or table. Their dialogs are loaded when they are first opened.
import { useState } from 'preact/hooks';
import { isFile } from '../frame/file';
import { useLoad } from '../frame/load';
import { texts } from '../frame/texts';
import type { ChartDescription, Kind } from '../lib/panels';
import { CreateChartAlert } from './create-alert';
import { LoadFailure } from './load-failure';

const text = texts({
  en: { pin: 'Pin', pinning: (title: string) => `Pin “${title}” to a dashboard` },
  ko: { pin: '고정', pinning: (title: string) => `“${title}” 항목을 대시보드에 고정` },
});

export interface ChartActionsProps extends ChartDescription {
  /** Becomes the label `service` of an alert. By default it is the one service that a search is limited to. */
  service?: string | undefined;
  /** What else the page shows for the same query. The user chooses which of them is pinned. */
  otherKinds?: Kind[] | undefined;
}

export function ChartActions({ service, otherKinds = [], ...chart }: ChartActionsProps) {
  const [isOpen, setOpen] = useState(false);
  const { value: dialog, error } = useLoad(isOpen ? 'pin' : null, () => import('./pin-dialog'));
  if (isFile) return null;
  return (
    <span class="chart-actions">
      <button
        type="button"
        class="act tell-me"
        aria-haspopup="dialog"
        title={text().pinning(chart.title)}
        onClick={() => setOpen(true)}
      >
        {text().pin}
      </button>
      {isOpen && dialog && <dialog.PinDialog chart={chart} otherKinds={otherKinds} close={() => setOpen(false)} />}
      {error && <LoadFailure />}
      <CreateChartAlert chart={chart} service={service} />
    </span>
  );
}
