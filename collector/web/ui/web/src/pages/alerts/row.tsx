// One line of the list: an alert, or a rule that has none.
import { useEffect, useRef } from 'preact/hooks';
import { useLoad } from '../../frame/load';
import { range } from '../../frame/range';
import { go, hrefWith } from '../../frame/router';
import { dateTime } from '../../frame/time';
import { curves, type Alert, type Alerting, type Curves, type Rule } from './calls';
import { Detail } from './detail';
import { describeAlert, groupOf } from '../../lib/alerts';
import { isBeyond, limitOf, writerOf, type Limit } from '../../lib/limit';
import { when, Why } from './silence';
import { text } from './texts';

interface Listed {
  alert?: Alert | undefined;
  rule: Rule;
  all: Alerting;
  isOpen: boolean;
  /** Each small chart is a query, so only the first rows have one. */
  hasCurve?: boolean;
}

export function Row({ alert, rule, all, isOpen, hasCurve }: Listed) {
  const within = range();
  const isCharted = isOpen || hasCurve;
  const shown = useLoad(isCharted && rule.query ? JSON.stringify([rule.query, alert?.id, within]) : null, (signal) =>
    curves(rule, alert, within, signal),
  );
  const item = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (isOpen) item.current?.scrollIntoView({ block: 'nearest' });
  }, [isOpen]);
  const limit = limitOf(rule);
  const figure = writerOf(limit);
  const silence = alert?.silence ? all.silences.find(({ id }) => id === alert.silence) : undefined;
  const { slo } = rule.labels;
  const own = isOpen ? { open: null, rule: null, slo: null } : { open: alert?.id, rule: rule.name, slo };
  const address = hrefWith({ ...own, in: null, q: null });
  const group = alert ? groupOf(alert) : '';
  const summary = alert ? alert.annotations.summary || group : (rule.error ?? (slo ? `SLO ${slo}` : rule.query));
  const { silences: ids = [] } = alert ?? rule;
  const others = all.silences.filter((other) => other !== silence && ids.includes(other.id));
  const time = silence
    ? text().until(when(silence.period.end))
    : alert &&
      (alert.fires_at
        ? text().firesAt(dateTime(Date.parse(alert.fires_at)))
        : text().since(dateTime(Date.parse(alert.since))));
  const toggle = (event: MouseEvent) => {
    if (!(event.target as Element).closest('a') && getSelection()?.isCollapsed !== false) go(address);
  };
  return (
    <li ref={item} class={`${alert?.state ?? 'quiet'}${isOpen ? ' open' : ''}`}>
      <div class="alert-row" onClick={toggle}>
        <a href={address} aria-expanded={isOpen} title={rule.name}>
          {rule.name}
        </a>
        <p title={alert ? describeAlert(alert) : summary}>
          {/* A long summary is cut, which must not hide the group. */}
          {alert?.annotations.summary && group && <small>{group} </small>}
          {summary}
        </p>
        {alert && shown.value ? <Spark curves={shown.value} limit={limit} /> : <i />}
        <span>
          {typeof alert?.value === 'number' && (
            <>
              <b>{figure(alert.value)}</b>
              {limit && ', '}
            </>
          )}
          {limit && text().limit(figure(limit.value))}
        </span>
        <span class="at">{time}</span>
      </div>
      {silence && <Why silence={silence} all={all} />}
      {others.map((other) => (
        <Why key={other.id} silence={other} all={all} hasTimes />
      ))}
      {isOpen && <Detail alert={alert} rule={rule} all={all} curves={shown} />}
    </li>
  );
}

function Spark({ curves: { lines }, limit }: { curves: Curves; limit: Limit | null }) {
  const values = lines[0]?.values ?? [];
  const known = [0, limit?.value ?? 0, ...values.filter((value) => value !== null)];
  const [least, most] = [Math.min(...known), Math.max(...known)];
  const y = (value: number) => (26 - (23 * (value - least)) / (most - least || 1)).toFixed(1);
  const path = (isDrawn: (value: number) => boolean) =>
    values
      .map((value, index) =>
        value === null || !isDrawn(value) ? '' : `M${index - 1} ${y(values[index - 1] ?? value)}L${index} ${y(value)}`,
      )
      .join('');
  return (
    <svg viewBox={`0 0 ${Math.max(values.length, 1)} 28`} preserveAspectRatio="none" aria-hidden="true">
      {limit && <path class="lim" d={`M0 ${y(limit.value)}h${values.length}`} />}
      <path d={path(() => true)} />
      <path class="beyond" d={path((value) => !limit || isBeyond(limit, value))} />
    </svg>
  );
}
