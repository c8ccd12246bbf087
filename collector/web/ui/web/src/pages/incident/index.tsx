// One incident at one address: its facts, its time line, a trace with its log lines, and the same as text for a chat.
// The address names the service, the fault and absolute times; everything else is computed from the stored data again.
import { isFile } from '../../frame/file';
import { useKeys } from '../../frame/keys';
import { useLoad } from '../../frame/load';
import { now, range, rangeParams, refresh, toMoments, useAutoRefresh, type Range } from '../../frame/range';
import { go, href, hrefWith, named, param } from '../../frame/router';
import { dateTime, zone } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { QueryBox } from '../../components/query-box';
import { CopyText } from '../../components/copy-text';
import {
  countsRestarts,
  findings,
  findingsOf,
  hasBadSpans,
  isFault,
  type Fault,
  type Findings,
} from '../../lib/findings';
import { FindingBanner } from '../../components/finding-banner';
import { isProblemKind, objectText, readDetails, subjectOf } from '../../lib/infrastructure';
import { isSame, type IncidentRow } from '../../lib/incidents';
import { fleetOf } from '../../lib/instances';
import { condition } from '../../lib/query-syntax';
import { PartialNotice, ErrorNotice } from '../../components/error-notice';
import { CreateAlert } from '../../components/create-alert';
import { destination, lookOf, summarise, toService, whatOf, workOf } from '../../components/finding-text';
import { IncidentTable, useIncidents } from '../../components/incident-table';
import { IncidentActions, IncidentTimeline } from '../../components/incident-work';
import { RecentRecords } from '../../components/recent';
import { TimePicker } from '../../components/time-picker';
import { alertsOf } from './alerts';
import { changesOf, faultIn, lanesOf, lastTime, messagesOf, ratesOf, readingsOf, servicesOf, tollOf } from './calls';
import { chatText, factsOf, restartedIn, toCommon, type Known } from './facts';
import { Lanes } from './lanes';
import { Pending } from './pending';
import { Sample } from './sample';
import { SaveFile } from './save';
import { text } from './texts';
import './incident.css';

export default function IncidentPage() {
  const service = named();
  const within = range();
  const of = JSON.stringify([within, now.value, zone()]);
  const { value, error, again, isLate, isLoading } = useLoad(of, async (signal) => ({
    found: await findings(within, signal),
    range: within,
    of,
    chosen: JSON.stringify(['since', 'start', 'end', 'tz'].map(param)),
  }));
  useAutoRefresh({ isLoading });
  const at = Date.parse(param('at'));
  const fault = value && faultIn(value.found, service, param('id'), at);
  // An id begins with the kind of its fault.
  const isInfrastructure = isProblemKind(fault?.kind ?? param('id').split(':')[0] ?? '');
  useTitle(fault ? `${service}: ${whatOf(fault)}` : text().incident(service));
  return (
    <>
      <QueryBox
        query={isInfrastructure ? '' : condition('service', service)}
        label={text().label}
        hint={text().hint}
        run={(requested) => {
          refresh();
          go(destination(requested));
        }}
      >
        <TimePicker />
      </QueryBox>
      {error && <ErrorNotice error={error} again={again} />}
      {value && fault && (
        <div class={isLate ? 'incident late' : 'incident'}>
          <Incident key={`${fault.id} ${at} ${value.chosen}`} fault={fault} {...value} />
        </div>
      )}
      {!value && isLate && (
        <>
          <Pending service={service} within={within} />
          <FromHistory service={service} within={within} />
        </>
      )}
      {value && !fault && (
        <>
          <div class="finding">
            <h1>
              {text().incident(service)} {!Number.isNaN(at) && text().around(dateTime(at))}
            </h1>
          </div>
          {value.found.cut_short ? (
            <PartialNotice reason={value.found.cut_short} onward={again} />
          ) : isInfrastructure ? (
            <p class="cut">
              {text().absentMetrics} <a href={href('/infrastructure', { q: service })}>{text().infrastructure}</a>
            </p>
          ) : (
            <p class="cut">
              {text().absent} <a href={toService(service)}>{text().service}</a>
            </p>
          )}
          <FromHistory service={service} within={within} />
        </>
      )}
    </>
  );
}

/** What the history has of the fault that the address names. It is all that is left once the telemetry has expired. */
function FromHistory({ service, within }: { service: string; within: Range }) {
  const { value: list, rows } = useIncidents({ service, ...rangeParams(within) });
  const named = rows.filter((row) => row.findings.some(({ id }) => id === param('id')));
  const distance = (row: IncidentRow) => Math.abs(Date.parse(row.since) - Date.parse(param('at')));
  const [nearest] = named.toSorted((left, right) => distance(left) - distance(right));
  if (!list || !nearest?.tracked) return null;
  return (
    <>
      <IncidentTable rows={[nearest]} list={list} />
      <IncidentTimeline incident={nearest.tracked} list={list} />
    </>
  );
}

function Incident({ fault, found, range: within, of }: { fault: Fault; found: Findings; range: Range; of: string }) {
  const isAboutSpans = hasBadSpans(fault);
  const metric = fault.detail?.kind === 'metric' ? fault.detail.q : '';
  const lanes = useLoad(of, (signal) => lanesOf(fault, within, signal));
  const toll = useLoad(isAboutSpans ? of : null, (signal) => tollOf(fault, within, signal));
  const readings = useLoad(metric && of, (signal) =>
    readingsOf(metric, fault.infrastructure?.part ?? '', within, signal),
  );
  const subject = fault.infrastructure ? subjectOf(fault.infrastructure) : undefined;
  const hasInstances = subject === undefined || subject?.workload !== undefined;
  const fleet = useLoad(hasInstances ? of : null, (signal) =>
    fleetOf(fault.service, within, signal, subject ?? undefined),
  );
  // The page is complete without events, so a failure of this request is not shown.
  const details = useLoad(subject ? of : null, (signal) => readDetails(subject ?? {}, within, 1, signal)).value;
  const alerts = useLoad(of, (signal) => alertsOf(fault, within, signal));
  const changes = useLoad(lanes.isLoading || toll.isLoading ? undefined : of, (signal) => changesOf(fault, signal));
  // Searching a week of spans is the most expensive query, so it runs last, and once. A file has no earlier spans.
  const isBusy = lanes.isLoading || toll.isLoading || changes.isLoading;
  const before = useLoad(isFile || !isAboutSpans || isBusy ? undefined : fault.id, (signal) => lastTime(fault, signal));
  const loads = [lanes, toll, readings, fleet, alerts];
  const incident = found.incidents.find(({ id }) => id === fault.incident);
  const list = useIncidents({ id: fault.incident }).value;
  // A search gives an earlier occurrence of an incident that has come back another id than the history does.
  const nearby = useIncidents({ service: fault.service, ...rangeParams(within) }).value?.incidents ?? [];
  const tracked = list?.incidents[0] ?? (incident && nearby.find((known) => isSame(known, incident)));
  const work = tracked && list && { incident: tracked, list };
  const related = (incident ? findingsOf(found, incident) : []).filter((finding) => finding !== fault);
  const error = loads.find((load) => load.error)?.error;
  const cutShort = found.cut_short ?? toll.value?.cutShort ?? fleet.value?.cutShort;
  const restarted = restartedIn(fleet.value?.instances ?? [], fault, within);
  const faults = [fault, ...related.filter(isFault)];
  const known: Known = {
    fault,
    range: within,
    messages: messagesOf(found, fault),
    located: faults.find((one) => one.infrastructure)?.infrastructure ?? undefined,
    lanes: lanes.value?.lanes,
    toll: toll.value,
    changes: changes.value,
    restarted,
    crashes: faults.find(countsRestarts)?.infrastructure ?? undefined,
    lastTime: before.value,
  };
  const services = servicesOf(fault);
  const releases = [
    ...new Map(
      [
        ...(fault.release ? [fault.release] : []),
        ...found.releases.filter(({ service }) => services.includes(service)),
      ].map((one) => [`${one.service} ${one.version}`, one]),
    ).values(),
  ].slice(0, 6);
  const address =
    location.origin +
    hrefWith({ id: fault.id, at: fault.since, ...toMoments(within.start, within.end) }).replaceAll('%3A', ':');
  const [head, ...lines] = chatText(known, address);
  const counts = [
    alerts.value?.length ? text().alerts(alerts.value.length) : '',
    releases.length > 0 ? text().deployments(releases.length) : '',
  ].filter(Boolean);
  useKeys(isAboutSpans ? { c: () => go(toCommon(known)) } : {});
  return (
    <>
      <FindingBanner
        all={[
          {
            ...summarise(fault, within),
            ...(incident && lookOf(incident)),
            href: '',
            onward: '',
            place: undefined,
            facts: [],
            related: related.map((finding) => summarise(finding, within, [])),
          },
        ]}
        none=""
        isUnfolded
      />
      <div class="bar">
        <span>
          <b>{fault.infrastructure ? objectText(fault.infrastructure) : text().services(services.length)}</b>
          {counts.map((one) => `, ${one}`)}
        </span>
        <CopyText value={address} label={text().link} hint="l" hasKey />
        <CopyText value={[head, ...lines].join('\n')} label={text().asText} hint="y" hasKey />
        {!isFile && (
          <SaveFile
            service={fault.service}
            about={`${fault.service}: ${whatOf(fault)}`}
            range={within}
            link={address}
          />
        )}
        {isAboutSpans && (
          <CreateAlert
            signal="spans"
            q={fault.q}
            name={`${fault.service}: ${workOf(fault)}`}
            service={fault.service}
            {...ratesOf(fault)}
          />
        )}
      </div>
      {work && <IncidentActions {...work} />}
      {error && <ErrorNotice error={error} again={() => loads.forEach((load) => load.again())} />}
      <dl class={known.located && isAboutSpans ? 'facts located' : 'facts'}>
        {factsOf(known).map(({ name, summary, links }) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>
              {summary}
              {links.map((link) => (
                <>
                  {' '}
                  <a href={link.href}>{link.text}</a>
                </>
              ))}
            </dd>
          </div>
        ))}
      </dl>
      {cutShort && <PartialNotice reason={cutShort} />}
      {lanes.value && (
        <Lanes
          fault={fault}
          {...lanes.value}
          range={within}
          releases={releases}
          restarted={restarted}
          alerts={alerts.value ?? []}
          readings={readings.value ?? []}
        />
      )}
      {(isAboutSpans || fault.kind === 'wait') && <Sample fault={fault} range={within} traces={toll.value?.traces} />}
      {details?.q_events && details.host?.is_ready !== null && (
        <RecentRecords kind="events" q={details.q_events} range={within} />
      )}
      {work && <IncidentTimeline {...work} />}
      <section class="chat">
        <h2>
          {text().chat} <span>{text().forChat}</span>
        </h2>
        <pre>
          <b>{head}</b>
          {lines.map((line) => `\n${line}`)}
        </pre>
      </section>
    </>
  );
}
