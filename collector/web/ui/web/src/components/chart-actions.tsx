// "Pin" and "Create alert" for any chart or table.
import type { ChartDescription } from '../lib/panels';
import { CreateAlert } from './create-alert';

export interface ChartActionsProps extends ChartDescription {
  /** Becomes the label `service` of an alert. */
  service?: string | undefined;
}

export function ChartActions({ language, query, title, service = '' }: ChartActionsProps) {
  return (
    <span class="chart-actions">
      {language !== 'promql' && <CreateAlert signal={language} q={query} name={title} service={service} />}
    </span>
  );
}
