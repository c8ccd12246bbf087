// Alerts: what fires, what is about to, what is silenced and why, and the rules behind them.
import { useEffect, useState } from 'preact/hooks';
import { get } from '../../api/client';
import { worded } from '../../api/wording';
import { count } from '../../frame/figures';
import { listKeys, useKeys } from '../../frame/keys';
import { useLoad } from '../../frame/load';
import { refresh, since } from '../../frame/range';
import { change, href, hrefWith, param } from '../../frame/router';
import { dateTime } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { useAlertsKey } from '../../components/alerts';
import { IncidentHeading, IncidentTable, useIncidents } from '../../components/incident-table';
import { QueryBox } from '../../components/query-box';
import { CopyText } from '../../components/copy-text';
import { describeAlert, leadingAlert } from '../../lib/alerts';
import { ErrorNotice } from '../../components/error-notice';
import { TimePicker } from '../../components/time-picker';
import type { Alert, Alerting, Rule } from './calls';
import { Receivers } from './receivers';
import { Row } from './row';
import { Silences } from './silence';
import { text } from './texts';
import './alerts.css';

/** Rows of each kind at first; each "show more" lists four times as many, up to the last number. */
const LISTED = [50, 200, 800, 3200];
const OPEN_INCIDENTS_MAX = 100;
const WITH_CURVE = 8;
const CHART_REFRESH_MS = 60_000;
/** A rule that was just saved is listed after its first evaluation. The page waits for it this often, a second each time. */
const NEW_RULE_TRIES = 5;
/** The pages that the link in a notification may name. */
const EVIDENCE = new Map<string, Rule['signal']>([
  ['metrics', 'metrics'],
  ['logs', 'logs'],
  ['traces', 'spans'],
]);

export default function Alerts() {
  const [service, find, open] = [param('service'), param('find'), param('open')];
  const [step, setStep] = useState(0);
  const limit = LISTED[step] ?? 0;
  const requested = JSON.stringify([service, find, open]);
  const [tries, setTries] = useState(0);
  const loaded = useLoad(`${useAlertsKey()} ${requested} ${limit} ${tries}`, async (signal) => ({
    open,
    all: await get('/api/v1/alerting', { service, find, open, limit }, signal),
  }));
  useEffect(() => {
    const timer = setInterval(() => !document.hidden && since() && refresh(), CHART_REFRESH_MS);
    return () => clearInterval(timer);
  }, []);
  const all = loaded.value?.all;
  const isAwaited =
    all !== undefined &&
    param('rule') !== '' &&
    tries < NEW_RULE_TRIES &&
    !all.rules.some(({ name }) => name === param('rule'));
  useEffect(() => {
    const timer = isAwaited ? setTimeout(() => setTries(tries + 1), 1000) : undefined;
    return () => clearTimeout(timer);
  }, [isAwaited, tries]);
  // Receivers get the open incidents as alerts too.
  const incidents = useIncidents({ state: 'open', service, find, limit: OPEN_INCIDENTS_MAX });
  const openIncidents = incidents.value?.open ?? loaded.value?.all.open_incidents ?? 0;
  const first = leadingAlert(all?.alerts.filter(({ state }) => state === 'firing') ?? [], incidents.rows);
  useTitle(first ? `${first.name} ${text().isFiring}` : text().title);
  const run = (words: string) => {
    refresh();
    change({ find: words, open: null, rule: null });
  };
  useKeys(listKeys('.alert-row > a'));
  return (
    <>
      <QueryBox query={find} label={text().label} hint={text().hint} run={run}>
        <TimePicker />
      </QueryBox>
      {loaded.error && <ErrorNotice error={loaded.error} again={loaded.again} />}
      {all && (incidents.value || incidents.error) && !(isAwaited && all.rules.length === 0) && (
        <div class={loaded.isLate && loaded.error ? 'alerts late' : 'alerts'}>
          <div class="finding">
            {first ? (
              <h1>
                <b>{first.name}</b> {text().beforeSince}
                <b>{text().since(dateTime(Date.parse(first.since)))}</b>
                {text().afterSince}
              </h1>
            ) : openIncidents > 0 ? (
              <IncidentHeading rows={incidents.rows} open={openIncidents} calm="" />
            ) : (
              <h1>{text().calm}</h1>
            )}
            {first && (
              <p>
                {[describeAlert(first), all.counts.firing > 1 && text().others(count(all.counts.firing - 1))]
                  .filter(Boolean)
                  .join(' · ')}
              </p>
            )}
          </div>
          <IncidentTable rows={incidents.rows} list={incidents.value} />
          {incidents.error && !loaded.error && <ErrorNotice error={incidents.error} again={incidents.again} />}
          {all.problem_wordings.map(worded).map((problem) => (
            <p key={problem} class="error-text" role="alert">
              <b>{problem}</b>
            </p>
          ))}
          {service && (
            <p class="remark">
              {text().ofService(service)} <a href={hrefWith({ service: null })}>{text().allServices}</a>
            </p>
          )}
          {open && loaded.value?.open === open && !all.alerts.some(({ id }) => id === open) && <Over />}
          <Lists all={all} limit={limit} more={step + 1 < LISTED.length ? () => setStep(step + 1) : undefined} />
        </div>
      )}
    </>
  );
}

/** For the link of a notification whose alert has ended. */
function Over() {
  const signal = EVIDENCE.get(param('in'));
  return (
    <p class="remark">
      <b>{text().over}</b>{' '}
      {signal && <a href={href(`/${param('in')}`, { q: param('q') })}>{text().evidence[signal]}</a>}
    </p>
  );
}

/** Whether the address names this rule, or that of this alert. The rules of all SLOs have the same names. */
function isOfRule({ name, labels }: Alert | Rule): boolean {
  return name === param('rule') && (param('slo') === '' || labels.slo === param('slo'));
}

function Lists({ all, limit, more }: { all: Alerting; limit: number; more: (() => void) | undefined }) {
  const { counts, alerts, rules } = all;
  const [show, showsQuiet] = [param('show'), param('quiet') !== '' || param('find') !== ''];
  const failing = rules.filter(({ error }) => error);
  const quiet = rules.filter((rule) => !rule.error && rule.alerts === 0);
  // An address with only a rule opens its first alert, or else the rule itself.
  const opened = alerts.find((alert) => (param('open') ? alert.id === param('open') : isOfRule(alert)));
  const openedRule = opened ? undefined : rules.find(isOfRule);
  useEffect(() => {
    if (opened && !param('open')) change({ open: opened.id }, 'replace');
  }, [opened?.id, param('open')]);
  const ruleOf = new Map(rules.map((rule) => [rule.id, rule]));
  const rest = (left: number) =>
    left > 0 && (
      <p class="remark">
        {more ? (
          <button type="button" class="act" onClick={more}>
            {text().more(count(left))}
          </button>
        ) : (
          text().narrow(count(left))
        )}
      </p>
    );
  const alertRows = (state: Alert['state']) => {
    const listed = alerts.filter((alert) => alert.state === state);
    const row = (alert: Alert, index: number) => {
      const rule = ruleOf.get(alert.rule);
      return (
        rule && (
          <Row
            key={`${alert.id} ${rule.group}`}
            alert={alert}
            rule={rule}
            all={all}
            isOpen={alert === opened}
            hasCurve={index < WITH_CURVE}
          />
        )
      );
    };
    return (
      listed.length > 0 && (
        <>
          <ol class="alert-list">{listed.map(row)}</ol>
          {rest(counts[state] - listed.length)}
        </>
      )
    );
  };
  const ruleRows = (some: Rule[]) => {
    const listed = some.filter((rule, index) => index < limit || rule === openedRule);
    return (
      <>
        <ol class="alert-list">
          {listed.map((rule) => (
            <Row key={`${rule.id} ${rule.name}`} rule={rule} all={all} isOpen={rule === openedRule} />
          ))}
        </ol>
        {rest(some.length - listed.length)}
      </>
    );
  };
  const toggle = (name: string, label: string) => (
    <button
      type="button"
      aria-expanded={show === name}
      onClick={() => change({ show: show === name ? null : name }, 'replace')}
    >
      {label}
    </button>
  );
  return (
    <>
      <div class="bar">
        <span role="status">
          <b>{text().firing(count(counts.firing))}</b>, {text().pending(count(counts.pending))},{' '}
          {text().silenced(count(counts.silenced))}, {text().quiet(count(quiet.length))}
          {failing.length > 0 && (
            <>
              , <span class="wrong">{text().failing(count(failing.length))}</span>
            </>
          )}
        </span>
        {toggle('silences', text().silences)}
        {toggle('saved', text().savedRules)}
        {toggle('receivers', text().receivers)}
      </div>
      {show === 'silences' && <Silences all={all} />}
      {show === 'saved' && <Saved all={all} />}
      <Receivers all={all} isRequested={show === 'receivers'} />
      {rules.length === 0 &&
        (param('find') || param('service') ? (
          <p class="remark">
            <b>{text().noMatch}</b>
          </p>
        ) : (
          <NoRules />
        ))}
      {openedRule && !openedRule.error && (!showsQuiet || openedRule.alerts > 0) && ruleRows([openedRule])}
      {alertRows('firing')}
      {alertRows('pending')}
      {counts.silenced > 0 && (
        <>
          <h2>{text().silencedHead}</h2>
          {alertRows('silenced')}
        </>
      )}
      {failing.length > 0 && (
        <>
          <h2>{text().failingHead}</h2>
          {ruleRows(failing)}
        </>
      )}
      {quiet.length > 0 &&
        (showsQuiet ? (
          <>
            <h2>{text().quietHead}</h2>
            {ruleRows(quiet)}
          </>
        ) : (
          <p class="remark">
            {text().quiet(count(quiet.length))}. <a href={hrefWith({ quiet: '1' })}>{text().showQuiet}</a>
          </p>
        ))}
    </>
  );
}

function NoRules() {
  return (
    <>
      <p class="remark">
        <b>{text().noRules}</b> <a href={href('/logs', { q: 'level:error' })}>{text().fromSearch}</a>{' '}
        {text().fromSearchThen}
      </p>
      <pre>{'collector:\n  rules:\n    files: [rules/*.yml]'}</pre>
    </>
  );
}

function Saved({ all }: { all: Alerting }) {
  const saved = all.rules.filter((rule) => rule.saved);
  const { value, error, again } = useLoad(JSON.stringify(saved.map(({ name }) => name)), (signal) =>
    get('/api/v1/rules/saved', {}, signal),
  );
  if (error) return <ErrorNotice error={error} again={again} />;
  if (saved.length === 0) return <p class="remark">{text().noSaved}</p>;
  const yaml = value?.yaml ?? '';
  return (
    <div class="aside">
      <ul>
        {saved.map(({ name }) => (
          <li key={name}>
            <a class="act" href={hrefWith({ rule: name, open: null, show: null })}>
              {name}
            </a>
          </li>
        ))}
      </ul>
      <p class="remark">
        {text().asFile} <CopyText value={yaml} />
      </p>
      <pre>{yaml}</pre>
    </div>
  );
}
