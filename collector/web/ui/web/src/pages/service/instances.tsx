// The instances of a service, each with its own requests and what it uses. A click on one narrows the page to it.
import { present } from '../../frame/file';
import { bytes, count, duration, share } from '../../frame/figures';
import { toMoments, type Range } from '../../frame/range';
import { href, hrefWith } from '../../frame/router';
import { dateMinute, dateTime, period } from '../../frame/time';
import { rateText, took } from '../../components/finding-text';
import { reasonText } from '../../lib/infrastructure';
import type { Runtime, ServiceInstance } from '../../lib/instances';
import { condition } from '../../lib/query-syntax';
import { FIGURES } from './runtime';
import { useFold } from './tables';
import { text } from './texts';

/** From this share of its limit on, a heap or a container is nearly full. */
const FULL = 0.9;
/** The time before a restart whose log records are linked. */
const BEFORE_RESTART_MS = 300_000;

/** The search for the records of an instance. */
export const recordsOf = (service: string, { q }: ServiceInstance) => `${condition('service', service)} ${q}`.trim();

export function Instances({ service, runtime, range }: { service: string; runtime: Runtime; range: Range }) {
  const { instances, chosen } = runtime;
  const [rows, more] = useFold(instances);
  if (instances.length === 0) return null;
  const has = {
    requests: instances.some(({ requests }) => requests > 0),
    heap: instances.some(({ heap }) => heap.used !== null),
    memory: instances.some(({ memory }) => memory.used !== null),
  };
  const heads = {
    version: text().version,
    up: text().up,
    ...(has.requests && { rate: text().rate, errors: text().fail, p95: 'p95' }),
    ...(has.heap && { heap: text().charts.heap }),
    ...(has.memory && { [has.heap ? 'memory second' : 'memory']: text().charts.memory }),
    cpu: text().charts.cpu,
    restarts: text().restarts,
  };
  const newest = instances
    .flatMap((instance) => (instance.restarts ?? []).map(({ time }) => ({ instance, time: Date.parse(time) })))
    .sort((a, b) => b.time - a.time)[0];
  return (
    <section>
      <table class="instances">
        <thead>
          <tr>
            <th scope="col">
              {text().instances} <small>{period(range)}</small>
            </th>
            {Object.entries(heads).map(([name, head]) => (
              <th key={name} scope="col" class={name}>
                {head}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((instance) => {
            const { id, name, version, heap, memory, cpu } = instance;
            const isChosen = id === chosen;
            return (
              <tr key={name} class={isChosen ? 'chosen' : undefined}>
                <th scope="row">
                  {id ? (
                    <a href={hrefWith({ instance: isChosen ? null : id })} aria-current={isChosen} title={name}>
                      {name}
                    </a>
                  ) : (
                    text().unnamed
                  )}
                </th>
                <td class="version" title={version}>
                  {version}
                </td>
                <td class="up">{uptime(instance, range)}</td>
                {has.requests && <Requests service={service} instance={instance} />}
                {has.heap && <Usage name="heap" usage={heap} />}
                {has.memory && <Usage name={has.heap ? 'memory second' : 'memory'} usage={memory} />}
                <td class="cpu">{cpu === null ? '–' : FIGURES.cores(cpu)}</td>
                <Restarts restarts={instance.restarts} />
              </tr>
            );
          })}
        </tbody>
      </table>
      {more}
      {runtime.instance_count > instances.length && (
        <p class="remark">{text().unlisted(count(runtime.instance_count - instances.length))}</p>
      )}
      {newest && (
        <p class="cut">
          {text().restarted(newest.instance.name || service, dateTime(newest.time))}{' '}
          <a
            href={href('/logs', {
              ...toMoments(newest.time - BEFORE_RESTART_MS, newest.time),
              q: recordsOf(service, newest.instance),
            })}
          >
            {text().lastLines}
          </a>
        </p>
      )}
    </section>
  );
}

function Requests({ service, instance }: { service: string; instance: ServiceInstance }) {
  const { requests, errors, rate_per_s, p95_nano } = instance;
  const traces = (and: string, order = '') => href('/traces', { q: recordsOf(service, instance) + and, order });
  return (
    <>
      <td class="rate" title={count(requests)}>
        {rateText(rate_per_s)}
      </td>
      <td class="errors">
        {errors > 0 ? (
          <a href={traces(' status:error')}>
            <b>{share(errors / requests)}</b>
          </a>
        ) : (
          '0'
        )}
      </td>
      <td class="p95">{requests > 0 ? <a href={traces('', 'slowest')}>{took(p95_nano)}</a> : '–'}</td>
    </>
  );
}

function Usage({ name, usage: { used, limit } }: { name: string; usage: ServiceInstance['heap'] }) {
  if (used === null) return <td class={name}>–</td>;
  return (
    <td class={name}>
      {limit && used >= FULL * limit ? <b class="slow">{bytes(used)}</b> : bytes(used)}{' '}
      {limit && <small>{text().of(bytes(limit))}</small>}
    </td>
  );
}

function Restarts({ restarts }: Pick<ServiceInstance, 'restarts'>) {
  const last = restarts?.at(-1);
  if (!restarts || !last) return <td class="restarts">{restarts ? '0' : '–'}</td>;
  return (
    <td class="restarts">
      <b>
        {restarts.length}
        <span>
          {last.reason && `, ${reasonText(last.reason)}`} {dateTime(Date.parse(last.time))}
        </span>
      </b>
    </td>
  );
}

/** Whole minutes, and whole hours from two hours on. */
function uptime({ is_running, start_time, last_time }: ServiceInstance, range: Range): string {
  if (!is_running) return text().gone(dateMinute(Date.parse(last_time)));
  if (start_time === null) return '–';
  const milliseconds = Math.min(range.end, present()) - Date.parse(start_time);
  const unit = milliseconds >= 7_200_000 ? 3_600_000 : milliseconds >= 120_000 ? 60_000 : 1000;
  return duration(Math.max(1, Math.floor(milliseconds / unit)) * unit * 1e6);
}
