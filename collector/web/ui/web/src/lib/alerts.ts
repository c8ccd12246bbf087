// What an alert is about, and how urgent it is.
import type { Schemas } from '../api/client';

type Alert = Pick<Schemas['Alerting']['alerts'][number], 'labels' | 'annotations'>;

/** These say nothing about which series or group an alert belongs to. */
const GENERAL_LABELS = ['alertname', 'severity', 'outrigger_tenant'];
/** The values of the label `severity` that commonly wake someone, and those that do not. */
const CRITICAL = ['critical', 'page', 'error', 'fatal'];
const MILD = ['warning', 'ticket', 'info', 'none'];

/** The labels that tell an alert from the others of its rule, unless its summary names their values. */
export function groupOf({ labels, annotations: { summary = '' } }: Alert): string {
  const words = ` ${summary.replace(/[,;()"“”]|[.:](?=\s|$)/g, ' ')} `;
  return Object.entries(labels)
    .filter(
      ([name, value]) => !GENERAL_LABELS.includes(name) && (!words.includes(` ${value} `) || /^[\d.]+$/.test(value)),
    )
    .map(([name, value]) => `${name}=${value}`)
    .join(', ');
}

export const describeAlert = (alert: Alert): string =>
  [alert.annotations.summary, groupOf(alert)].filter(Boolean).join(' · ');

/** Ranks the severity of an alert or an incident; lower is worse. An alert without one lies between critical and a warning. */
export function rankOf(severity = ''): number {
  if (CRITICAL.includes(severity.toLowerCase())) return 0;
  return MILD.includes(severity.toLowerCase()) ? 2 : 1;
}

/** The alert that heads the page: the oldest of the most severe ones. Undefined if an open incident is as severe. */
export function leadingAlert<A extends Alert>(firing: A[], incidents: { severity: string }[]): A | undefined {
  const [worst] = firing.toSorted((left, right) => rankOf(left.labels.severity) - rankOf(right.labels.severity));
  const isOutranked = incidents.some(({ severity }) => rankOf(severity) <= rankOf(worst?.labels.severity));
  return isOutranked ? undefined : worst;
}
