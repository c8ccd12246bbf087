// One service: its findings, its requests over time, its operations, instances and runtime, its neighbours and what it logs.
import { useKeys } from '../../frame/keys';
import { useLoad } from '../../frame/load';
import { isAutoRefresh, now, range, refresh, toSince, useAutoRefresh } from '../../frame/range';
import { go, href, hrefWith, named, param } from '../../frame/router';
import { zone } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { Alerts } from '../../components/alerts';
import { QueryBox } from '../../components/query-box';
import { toComparison, toFaultComparison } from '../../lib/compare-link';
import { findings, hasBadSpans } from '../../lib/findings';
import { FindingBanner } from '../../components/finding-banner';
import { toWorkload } from '../../lib/infrastructure';
import { readRuntime } from '../../lib/instances';
import { PatternsOf } from '../../components/patterns';
import { condition } from '../../lib/query-syntax';
import { PartialNotice, ErrorNotice } from '../../components/error-notice';
import { destination, summarise, toStatements } from '../../components/finding-text';
import { ServiceSlos } from '../../components/slos';
import { TimePicker } from '../../components/time-picker';
import { faultsOf, portraitOf } from './calls';
import { Gateway } from './gateway';
import { Instances, recordsOf } from './instances';
import { Neighbours, Sidecar } from './neighbours';
import { RuntimeCharts } from './runtime';
import { Operations } from './tables';
import { text } from './texts';
import { Timeline, Versions } from './timeline';
import './service.css';

/** Workloads that the bar links to. A service has several with a canary, or in several clusters. */
const WORKLOADS_MAX = 3;

export default function ServicePage() {
  // Nothing of one service is shown under the name of the next.
  return <Service key={named()} service={named()} />;
}

function Service({ service }: { service: string }) {
  const within = range();
  const of = JSON.stringify([within, now.value, zone()]);
  const instance = param('instance');
  const runtimeKey = `${of} ${instance}`;
  const runtime = useLoad(runtimeKey, (signal) => readRuntime(service, within, signal, instance ? { instance } : {}));
  const chosen = instance ? runtime.value?.instances.find(({ id }) => id === runtime.value?.chosen) : undefined;
  const own = chosen ? recordsOf(service, chosen) : condition('service', service);
  const found = useLoad(of, (signal) => findings(within, signal));
  const faults = found.value ? faultsOf(found.value, service) : [];
  // The figures load at once, and again if the findings bring faults. An automatic refresh keeps the old figures until then, to avoid flicker.
  const currentFaults = found.of === of ? faults : [];
  const keepsFigures = isAutoRefresh() && found.isLoading;
  // Only the list of instances says which spans are those of the chosen one.
  const awaitsInstance = instance !== '' && runtime.of !== runtimeKey && !runtime.error;
  const portrait = useLoad(
    keepsFigures || awaitsInstance ? undefined : `${of} ${currentFaults.length} ${own}`,
    (signal) => portraitOf(service, chosen?.q, within, currentFaults, signal),
  );
  const loads = [found, portrait, runtime];
  useAutoRefresh({ isLoading: loads.some((load) => load.isLoading) });
  const error = loads.find((load) => load.error)?.error;
  const again = () => loads.forEach((load) => load.again());
  const fault = portrait.value?.fault ?? faults[0];
  const common =
    fault?.service === service && hasBadSpans(fault)
      ? toFaultComparison(fault, within)
      : toComparison({ signal: 'spans', selected: '', slowest: true, among: own, range: within });
  useTitle(service);
  useKeys({ c: () => go(common) });

  const series = portrait.value?.course.services.get(service);
  const {
    versions = [],
    namespaces = [],
    workloads = [],
    instance_count: all = 0,
    running_count: running = 0,
  } = runtime.value ?? {};
  const patterns = found.value?.patterns.filter((pattern) => pattern.service === service) ?? [];
  const summaries = found.value?.incidents.flatMap(({ id, severity }) =>
    [...faults, ...patterns]
      .filter(({ incident }) => incident === id)
      .map((finding) => ({ ...summarise(finding, within), isMinor: severity === 'info' })),
  );
  const facts = [
    versions.length > 0 && text().versionCount(versions.length),
    namespaces.length > 0 && text().namespace(namespaces.join(', ')),
  ].filter(Boolean);
  const cutShort = portrait.value?.cutShort ?? runtime.value?.cut_short ?? found.value?.cut_short;
  const isAbsent = !cutShort && portrait.value && runtime.value?.is_silent && !series && !portrait.value.node;
  return (
    <>
      <QueryBox
        query={own}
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
      {!summaries?.length && <h1 class="unseen">{service}</h1>}
      {isAbsent ? (
        <p class="remark">
          <b>{text().absent(service)}</b> <a href={hrefWith(toSince('24h'))}>{text().day}</a> ·{' '}
          <a href={href('/services')}>{text().all}</a>
        </p>
      ) : (
        <div class={[portrait, runtime].some((load) => load.isLate && load.value) ? 'service late' : 'service'}>
          <FindingBanner
            all={summaries ?? (found.error ? null : undefined)}
            none={found.value?.cut_short ? '' : text().calm(service)}
          />
          <Alerts service={service} />
          <div class="bar">
            <span>
              <b>{running > 0 ? text().instanceCount(running) : all > 0 ? text().noInstances : service}</b>
              {running < all && ` (${text().ended(all - running)})`}
              {facts.map((fact) => `, ${fact}`)}
            </span>
            <a href={href('/logs', { q: own })}>{text().logs}</a>
            {series && <a href={href('/traces', { q: own, order: 'slowest' })}>{text().slowest}</a>}
            {series && (
              <a href={common}>
                {text().common} <kbd>c</kbd>
              </a>
            )}
            <a href={href('/exceptions', { service })}>{text().exceptions}</a>
            <a href={toStatements({ service })}>{text().statements}</a>
            {workloads.slice(0, WORKLOADS_MAX).map((workload) => (
              <a key={toWorkload(workload)} href={toWorkload(workload)}>
                {workloads.length > 1 ? `${workload.kind} ${workload.namespace}/${workload.name}` : text().workload}
              </a>
            ))}
            <a href={href('/alerts', { service })}>{text().alerts}</a>
            {runtime.value && <a href={href('/metrics', { of: runtime.value.q_metrics })}>{text().metrics}</a>}
          </div>
          {instance && runtime.of?.endsWith(` ${instance}`) && (
            <p class="remark narrowed" role="status">
              <b>{chosen ? text().onlyInstance(chosen.name) : text().noSuchInstance(instance)}</b>{' '}
              <a href={hrefWith({ instance: null })}>{text().allInstances}</a>
            </p>
          )}
          {portrait.value && (
            <>
              {series ? (
                <Timeline
                  service={service}
                  course={portrait.value.course}
                  series={series}
                  range={within}
                  releases={found.value?.releases.filter((release) => release.service === service) ?? []}
                  isLate={portrait.isLate}
                />
              ) : (
                portrait.value.operations.length === 0 && <p class="remark">{text().noSpans}</p>
              )}
              {series && <Versions versions={versions} range={within} />}
              {isGateway(portrait.value.operations) && (
                <Gateway service={service} q={chosen?.q} range={within} of={of} />
              )}
              {cutShort && <PartialNotice reason={cutShort} onward={again} />}
            </>
          )}
          {/* The runtime comes from metrics, so it is shown even if the spans cannot be read. */}
          {(portrait.value || portrait.error) && (
            <div class="book">
              <div>
                {portrait.value && <Operations own={own} portrait={portrait.value} />}
                <ServiceSlos service={service} />
                {runtime.value && (
                  <>
                    <Instances service={service} runtime={runtime.value} range={within} />
                    <RuntimeCharts
                      service={service}
                      runtime={runtime.value}
                      hasDatabase={portrait.value?.callees.some(({ kind }) => kind === 'database') ?? false}
                    />
                  </>
                )}
              </div>
              {portrait.value && (
                <aside class="notes">
                  <Neighbours
                    title={text().callers}
                    service={service}
                    all={portrait.value.callers}
                    shown={portrait.value.shown}
                  />
                  <Neighbours
                    title={text().callees}
                    service={service}
                    all={portrait.value.callees}
                    shown={portrait.value.shown}
                  />
                  {portrait.value.node?.proxy && (
                    <Sidecar
                      service={service}
                      isGateway={isGateway(portrait.value.operations)}
                      proxy={portrait.value.node.proxy}
                    />
                  )}
                  <PatternsOf q={own} range={within} of={of} />
                </aside>
              )}
            </div>
          )}
        </div>
      )}
    </>
  );
}

function isGateway(operations: { is_route?: boolean }[]) {
  return operations.some(({ is_route }) => is_route);
}
