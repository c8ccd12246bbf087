// An open alert or rule: all that is needed to act on it.
import { Fragment } from 'preact';
import { useMemo } from 'preact/hooks';
import { withPrefix } from '../../api/prefix';
import { duration } from '../../frame/figures';
import { useKeys } from '../../frame/keys';
import { useLoad, type Loaded } from '../../frame/load';
import { range, toIncident } from '../../frame/range';
import { href } from '../../frame/router';
import { dateTime, written, zone } from '../../frame/time';
import { Chart } from '../../components/chart';
import { CopyText } from '../../components/copy-text';
import { findings } from '../../lib/findings';
import { pipes } from '../../lib/query-syntax';
import { ErrorNotice } from '../../components/error-notice';
import { toFault, toService } from '../../components/finding-text';
import { runbookOf, type Alert, type Alerting, type Curves, type Rule } from './calls';
import { isBeyond, limitOf, writerOf } from '../../lib/limit';
import { EditRule, RemoveRule } from './saved-rule';
import { SilenceAlert, when } from './silence';
import { text } from './texts';
import { Would } from '../../components/would';

const NONE: never[] = [];
const PAGES = { metrics: '/metrics', logql: '/logs', logs: '/logs', spans: '/traces' };

export function Detail({
  alert,
  rule,
  all,
  curves,
}: {
  alert: Alert | undefined;
  rule: Rule;
  all: Alerting;
  curves: Loaded<Curves>;
}) {
  const annotations = alert?.annotations ?? {};
  const runbook = runbookOf(alert ? annotations : rule.annotations);
  const labels = Object.entries(alert?.labels ?? {})
    .filter(([name]) => name !== 'alertname')
    .map(([name, value]) => `${name}=${value}`)
    .join(', ');
  const service = alert?.labels.service ?? alert?.labels.service_name;
  const { slo } = (alert ?? rule).labels;
  const within = range();
  const found = useLoad(service ? JSON.stringify(within) : null, (signal) => findings(within, signal));
  const fault = found.value?.faults.find((one) => one.service === service && one.until === null);
  const query = rule.signal === 'metrics' ? (limitOf(rule)?.measured ?? rule.query) : pipes(rule.query).query;
  // The Logs page does not take LogQL.
  const evidence = alert?.link
    ? withPrefix(alert.link)
    : href(PAGES[rule.signal], { q: rule.signal === 'logql' ? '' : query.trim() });
  const minutes = alert ? toIncident({ since: alert.since, until: null }, { start: 0, end: Date.now() }) : {};
  const head = alert ? `${rule.name}, ${text().since(`${written(Date.parse(alert.since))} (${zone()})`)}` : rule.name;
  const copied = [
    head,
    annotations.summary,
    labels,
    runbook,
    location.origin + href('/alerts', { open: alert?.id, rule: rule.name, ...minutes }),
  ]
    .filter(Boolean)
    .join('\n');
  useKeys(runbook ? { r: () => window.open(runbook, '_blank', 'noopener,noreferrer') } : {});
  return (
    <div class="opened">
      <div>
        {rule.error && (
          <p class="error-text">
            <b>{rule.error}</b>
          </p>
        )}
        {curves.error && !rule.error && <ErrorNotice error={curves.error} again={curves.again} />}
        {curves.value ? (
          <Plot rule={rule} curves={curves.value} />
        ) : (
          !curves.error && !rule.error && <div class="unplotted" />
        )}
        {!alert?.silence && (alert || !rule.error) && <SilenceAlert alert={alert} rule={rule} all={all} />}
        {!rule.error && <Would rule={rule} alert={alert} />}
      </div>
      <div class="about">
        <ul class="acts">
          {runbook && (
            <li>
              <a href={runbook} target="_blank" rel="noopener noreferrer">
                {text().runbook}: {new URL(runbook).host}
              </a>
              <kbd>r</kbd>
            </li>
          )}
          {rule.query && (
            <li>
              <a href={evidence}>{text().evidence[rule.signal]}</a>
            </li>
          )}
          {slo && (
            <li>
              <a href={href('/slos', { id: slo })}>SLO {slo}</a>
            </li>
          )}
          {service && (
            <li>
              <a href={toService(service)}>{text().service(service)}</a>
            </li>
          )}
          <li>
            <CopyText value={copied} hint="y" hasKey label={text().copy} />
          </li>
          {fault && (
            <li>
              <a href={toFault(fault, within)}>{text().incident}</a>
            </li>
          )}
          {rule.saved && all.may_change && (
            <>
              <li>
                <EditRule name={rule.name} />
              </li>
              <li>
                <RemoveRule name={rule.name} />
              </li>
            </>
          )}
        </ul>
        {Object.entries(annotations)
          .filter(([name]) => name !== 'summary' && !(runbook && name === 'runbook_url'))
          .map(([name, value]) => (
            <p key={name}>{name === 'description' ? value : `${name}: ${value}`}</p>
          ))}
        <pre>
          {rule.query.trim()}
          {rule.window_seconds ? `\nwindow: ${duration(rule.window_seconds * 1e9)}` : ''}
          {rule.for_seconds ? `\nfor: ${duration(rule.for_seconds * 1e9)}` : ''}
        </pre>
        {labels && <pre>{labels}</pre>}
        <p>{rule.saved ? text().savedBy(rule.saved.by, when(rule.saved.at)) : text().from(rule.file, rule.group)}</p>
        <p>
          {alert?.sent_by && text().sentBy(alert.sent_by)}
          {alert?.deliveries?.length === 0 && text().nowhere}
          {alert?.deliveries?.map(({ receiver, state, sent_at, reason }) => (
            <Fragment key={receiver}>
              <span class={state === 'failing' || state === 'refused' ? 'wrong' : undefined}>
                {text().delivery[state](receiver, sent_at ? dateTime(Date.parse(sent_at)) : '')}
              </span>{' '}
              {reason && `(${reason}) `}
            </Fragment>
          ))}
        </p>
      </div>
    </div>
  );
}

/** Grey within the limit, red beyond it. */
function Plot({ rule, curves: { times, lines } }: { rule: Rule; curves: Curves }) {
  const limit = useMemo(() => limitOf(rule), [rule.query]);
  const drawn = useMemo(() => {
    // The point before a crossing belongs to the red line, so that a single value beyond the limit is seen.
    const isRed = (value: number | null | undefined) => typeof value === 'number' && (!limit || isBeyond(limit, value));
    return [
      ...lines,
      ...lines.map(({ labels, values }) => ({
        labels,
        values: values.map((value, index) => (isRed(value) || isRed(values[index + 1]) ? value : null)),
      })),
    ];
  }, [lines, limit]);
  if (lines.length === 0) return <p class="remark">{text().noValues}</p>;
  const figure = writerOf(limit);
  return (
    <Chart
      times={times}
      lines={drawn}
      examples={NONE}
      made={NONE}
      chosen={null}
      figure={figure}
      high={160}
      label={text().chart(rule.name)}
      dashes={drawn.map(() => NONE)}
      colours={drawn.map((_, index) => (index < lines.length ? 'calm-cap' : 'error-fill'))}
      limit={limit ? { value: limit.value, text: text().limit(figure(limit.value)) } : undefined}
    />
  );
}
