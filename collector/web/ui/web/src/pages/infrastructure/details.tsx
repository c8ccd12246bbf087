// One host, workload or pod: its problems, figures and charts, its pods or containers, and its events, logs and traces.
import type { ComponentChildren } from 'preact';
import { worded } from '../../api/wording';
import { count } from '../../frame/figures';
import { listKeys, useKeys } from '../../frame/keys';
import { useLoad } from '../../frame/load';
import { now, range, toSince, useAutoRefresh, type Range } from '../../frame/range';
import { change, href, hrefWith, named, param, path } from '../../frame/router';
import { dateTime } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { ErrorNotice, PartialNotice } from '../../components/error-notice';
import { legible } from '../../components/message';
import { RecentRecords, RecentTraces } from '../../components/recent';
import { TimePicker } from '../../components/time-picker';
import { readDetails, toHost, toWorkload, type Details, type Problem, type Subject } from '../../lib/infrastructure';
import { condition } from '../../lib/query-syntax';
import { Age, HOST_COLUMNS, Unmeasured, workloadColumns } from './advice';
import { Charts } from './charts';
import { HostState, Meter, PodState, Ready, Restarts, Services, toneOf, Usage } from './figures';
import { Containers, Disks, Pods } from './tables';
import { text } from './texts';
import conventions from '../../lib/conventions.json';
import './infrastructure.css';

type Kind = 'host' | 'workload' | 'pod';

/** Pods that are listed at first, and the most that the server gives. */
const [LISTED, LISTED_MAX] = [12, 1000];

export default function DetailsPage() {
  const kind = path.value.split('/')[2] as Kind;
  const name = named(2);
  const subject = { [kind]: name, namespace: param('namespace'), kind: param('kind'), cluster: param('cluster') };
  // Nothing of one object is shown under the name of the next.
  return <Page key={JSON.stringify(subject)} kind={kind} name={name} subject={subject} />;
}

function Page({ kind, name, subject }: { kind: Kind; name: string; subject: Subject }) {
  const within = range();
  const limit = param('pods') === 'all' ? LISTED_MAX : LISTED;
  const { value, error, again, isLate, isLoading } = useLoad(
    JSON.stringify([within, now.value, limit]),
    async (signal) => ({
      details: await readDetails(subject, within, limit, signal),
      range: within,
    }),
  );
  useAutoRefresh({ isLoading });
  useTitle(name);
  useKeys(listKeys('.machines tbody th a, .recent li a'));
  const isAbsent = error?.status === 404;
  const { host, workload, pods } = value?.details ?? {};
  const about = [
    kind === 'workload'
      ? (workload?.kind ?? text().workload)
      : kind === 'host' && host?.is_ready != null
        ? text().node
        : text()[kind],
    kind !== 'host' && (workload?.namespace ?? pods?.[0]?.namespace ?? subject.namespace),
    (host ?? workload)?.cluster,
  ];
  return (
    <>
      <div class="query-bar">
        <p class="q crumbs">
          <a class="act" href={href('/infrastructure')}>
            {text().title}
          </a>{' '}
          / {legible(name)}
        </p>
        <TimePicker />
      </div>
      <div class={isLate && !isAbsent ? 'infrastructure late' : 'infrastructure'}>
        <div class="finding">
          <h1>{legible(name) || text()[kind]}</h1>
          <p>{about.filter(Boolean).join(' · ')}</p>
        </div>
        {isAbsent ? (
          <Absent kind={kind} name={name} />
        ) : (
          <>
            {error && <ErrorNotice error={error} again={again} />}
            {value && <Body kind={kind} {...value} again={again} />}
          </>
        )}
      </div>
    </>
  );
}

/** Records may name a pod or a host that sends no metrics. */
function Absent({ kind, name }: { kind: Kind; name: string }) {
  const fields = {
    host: [...conventions.node, 'host.name'],
    workload: [`k8s.${(param('kind') || 'Deployment').toLowerCase().replace(/[^a-z]/g, '')}.name`],
    pod: conventions.pod,
  };
  const q = fields[kind].map((field) => condition(field, name)).join(' OR ');
  return (
    <p class="remark">
      <b>{text().absent[kind]}</b>{' '}
      {kind !== 'host' && (
        <>
          <a href={hrefWith(toSince('24h'))}>{text().day}</a> ·{' '}
        </>
      )}
      <a href={href('/logs', { q })}>{text().itsLogs}</a>
    </p>
  );
}

function Body({
  kind,
  details,
  range: within,
  again,
}: {
  kind: Kind;
  details: Details;
  range: Range;
  again: () => void;
}) {
  const { pods, disks, q_events, q_logs, q_spans } = details;
  const isHost = kind === 'host';
  const pod = kind === 'pod' ? pods[0] : undefined;
  const isWhole = param('pods') === 'all';
  const left = details.pod_count - pods.length;
  const isMachine = isHost && details.host?.is_ready === null && pods.length === 0;
  return (
    <>
      <Age asOf={details.as_of} />
      <Problems kind={kind} details={details} />
      <dl class="vitals">
        {figuresOf(kind, details).map(([name, figure]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{figure}</dd>
          </div>
        ))}
      </dl>
      {details.cut_short && <PartialNotice reason={details.cut_short} onward={again} />}
      <Charts charts={details.charts} range={within} />
      {pod && pod.containers.length > 0 && (
        <Section name={text().containers}>
          <Containers pod={pod} />
        </Section>
      )}
      {!pod && pods.length > 0 && (
        <Section name={text().pods}>
          <Pods pods={pods} isOfHost={isHost} />
          {(isWhole || left > 0) && (
            <p class="more">
              {isWhole && left > 0 && `${text().unlisted(count(left))} `}
              <button
                type="button"
                class="act"
                aria-expanded={isWhole}
                onClick={() => change({ pods: isWhole ? null : 'all' }, 'replace')}
              >
                {isWhole ? text().fewer : text().more(count(left))}
              </button>
            </p>
          )}
        </Section>
      )}
      {disks.length > 0 && (
        <Section name={isHost ? text().disks : text().volumes}>
          <Disks disks={disks} isOfHost={isHost} />
        </Section>
      )}
      <Unmeasured
        all={details.unmeasured}
        columns={[...(isHost ? HOST_COLUMNS : []), ...(isMachine ? [] : workloadColumns(pods))]}
      />
      {q_events && !isMachine && <RecentRecords kind="events" q={q_events} range={within} />}
      {q_logs && <RecentRecords kind="logs" q={q_logs} range={within} />}
      {q_spans && <RecentTraces q={q_spans} range={within} />}
    </>
  );
}

function Section({ name, children }: { name: string; children: ComponentChildren }) {
  return (
    <section>
      <header>
        <h2>{name}</h2>
      </header>
      {children}
    </section>
  );
}

/** A pod has the problems of its node, and those of its workload that name it. */
export function problemsOf(kind: Kind, { host, workload, pods: [pod] }: Details): Problem[] {
  if (kind !== 'pod') return (kind === 'host' ? host : workload)?.problems ?? [];
  const own = workload?.problems.filter((problem) => problem.pods.includes(pod?.name ?? '')) ?? [];
  return [...own, ...(host?.problems ?? [])];
}

function Problems({ kind, details }: { kind: Kind; details: Details }) {
  const problems = problemsOf(kind, details);
  if (problems.length === 0) return null;
  return (
    <ul class="problems">
      {problems.map((problem, index) => (
        <li key={index}>
          <b class={toneOf(problem)}>
            {kind !== 'host' && problem.object_kind === 'Host' && `${problem.object_name}: `}
            {worded(problem.wording)}
          </b>{' '}
          {text().since(dateTime(Date.parse(problem.since)))}
        </li>
      ))}
    </ul>
  );
}

type Figure = [name: string, figure: ComponentChildren];

function figuresOf(kind: Kind, { host, workload, pods: [pod] }: Details): Figure[] {
  const services = (names: string[]): Figure[] =>
    names.length > 0
      ? [[names.length > 1 ? text().services : text().service, <Services services={names} most={Infinity} />]]
      : [];
  if (kind === 'host') {
    if (!host) return [];
    const ofNode: Figure[] = [
      [text().state, <HostState host={{ ...host, problems: [] }} />],
      [text().pods, count(host.pod_count)],
    ];
    return [
      ...(host.is_ready === null ? [] : ofNode),
      [text().cpu, <Meter ratio={host.cpu_ratio} />],
      [text().memory, <Meter ratio={host.memory_ratio} />],
      [text().fullestDisk, <Meter ratio={host.disk?.used_ratio ?? null} />],
      ...services(host.services),
    ];
  }
  const shown = kind === 'pod' ? pod : workload;
  if (!shown) return [];
  const usage: Figure[] = [
    [text().restarts, <Restarts times={shown.restarts} reason={shown.restart_reason} />],
    [text().cpu, <Usage of={shown} resource="cpu" />],
    [text().memory, <Usage of={shown} resource="memory" />],
    ...services(shown.service ? [shown.service] : []),
  ];
  if (!('state' in shown)) return [[text().ready, <Ready workload={shown} />], ...usage];
  const link = (to: string, name: string) => (
    <a class="act" href={to}>
      {legible(name)}
    </a>
  );
  const places: Figure[] = [];
  if (shown.workload_kind !== 'Pod')
    places.push([
      shown.workload_kind,
      link(toWorkload({ ...shown, name: shown.workload, kind: shown.workload_kind }), shown.workload),
    ]);
  if (shown.node) places.push([text().node, link(toHost({ name: shown.node, cluster: shown.cluster }), shown.node)]);
  return [[text().state, <PodState {...shown} />], ...usage, ...places];
}
