// The button that turns a search or a chart into an alerting rule. Its dialog is loaded when it is first opened.
import { useState } from 'preact/hooks';
import { isFile } from '../frame/file';
import { useLoad } from '../frame/load';
import { texts } from '../frame/texts';
import type { ChartDescription } from '../lib/panels';
import { pipes } from '../lib/query-syntax';
import { LoadFailure } from './load-failure';
import './create-alert.css';

const text = texts({ en: { open: 'Create alert' }, ko: { open: '알림 만들기' } });

/** Matches a minute during an incident, and before it. */
export interface IncidentRates {
  perMinute?: number | undefined;
  beforePerMinute?: number | undefined;
}

export interface CreateAlertProps extends IncidentRates {
  signal: 'spans' | 'logs';
  /** A search. Its pipes are left out. */
  q: string;
  /** Suggested as the name of the alert. */
  name: string;
  /** Becomes the alert's label `service`, unless it is empty. */
  service: string;
}

/** For the matches of a search. */
export function CreateAlert({ signal, q, name, ...rest }: CreateAlertProps) {
  return (
    <CreateChartAlert chart={{ language: signal, query: pipes(q).query, kind: 'volume', title: name }} {...rest} />
  );
}

export interface ChartAlertProps extends IncidentRates {
  chart: ChartDescription;
  /** Becomes the alert's label `service`. By default it is the one service that a search is limited to. */
  service?: string | undefined;
  /** Of the button, where "Create alert" would not say on what. */
  label?: string | undefined;
}

export function CreateChartAlert({ label = text().open, ...props }: ChartAlertProps) {
  const [isOpen, setOpen] = useState(false);
  const { value: dialog, error } = useLoad(isOpen ? 'alert' : null, () => import('./alert-dialog'));
  if (isFile) return null;
  return (
    <>
      <button type="button" class="act tell-me" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {label}
      </button>
      {isOpen && dialog && <dialog.AlertDialog {...props} heading={label} close={() => setOpen(false)} />}
      {error && <LoadFailure />}
    </>
  );
}
