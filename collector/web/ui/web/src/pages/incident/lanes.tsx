// One time line: what fails, what was deployed, what restarted, and which alerts fired. A thin alert is pending, a thick one fires.
import type { ComponentChildren } from 'preact';
import { bytes, count, share } from '../../frame/figures';
import { type Range } from '../../frame/range';
import { href } from '../../frame/router';
import { clock, dateTime, zone } from '../../frame/time';
import { countsRestarts, isOutage, type Fault, type Findings } from '../../lib/findings';
import { reasonText } from '../../lib/infrastructure';
import type { Instance } from '../../lib/instances';
import { at, ticks } from '../../lib/scale';
import { coloursAmong } from '../../lib/services';
import { lineOf, Requests } from '../../components/sparkline';
import { ServiceLink } from '../../components/service-link';
import type { Rung } from './alerts';
import type { Lane } from './calls';
import { text } from './texts';

/** The kinds of fault whose metric is a share. */
const SHARES = ['cpu', 'memory', 'heap', 'gc', 'workers', 'disk', 'volume', 'host_cpu', 'host_memory'];
/** The kinds whose metric is a state, or is bad when it is low. */
const WITHOUT_PEAK = ['down', 'rollout', 'unavailable', 'node_not_ready', 'node_pressure'];

interface Drawn {
  fault: Fault;
  lanes: Lane[];
  /** The time that the lanes cover. */
  drawn: Range;
  /** The time that the memory of instances covers. */
  range: Range;
  releases: Findings['releases'];
  restarted: Instance[];
  alerts: Rung[];
  /** The values of the fault's metric, if it is about one. */
  readings: [number, number][];
}

export function Lanes({ fault, lanes, drawn, range, releases, restarted, alerts, readings }: Drawn) {
  const colourOf = coloursAmong(lanes.map(({ service }) => service));
  const left = (time: number) => ({ left: `${at(time, drawn) * 100}%` });
  const stretch = ({ start, end }: Range) => ({ ...left(start), right: `${100 - at(end, drawn) * 100}%` });
  const restarts = restarted.flatMap((one) => one.restarts).sort((a, b) => a.time - b.time);
  // The restarts have a line of their own.
  const isCountOfRestarts = restarts.length > 0 && countsRestarts(fault);
  if ([readings, lanes, restarted, releases, alerts].every((rows) => rows.length === 0)) return null;
  return (
    <section class={isOutage(fault) ? 'lanes' : 'lanes slow'} aria-label={text().timeline}>
      <ul>
        {readings.length > 0 && !isCountOfRestarts && <Readings fault={fault} readings={readings} drawn={drawn} />}
        {lanes.map(({ service, series, part }, index) => (
          <li key={service}>
            <ServiceLink service={service} colour={colourOf(service)} />
            <Requests series={series} hasOwnScale={index === 0} />
            {part ? <b>{share(part)}</b> : <span>{part}</span>}
          </li>
        ))}
        {fault.kind !== 'memory' && <Memory instances={restarted} range={range} drawn={drawn} />}
        {restarts.length > 0 && (
          <Event name={text().restarts} end={reasonText(restarts.at(-1)?.reason ?? '')}>
            {restarts.map(({ time }, index) => (
              <i key={index} class="moment" title={clock(time)} style={left(time)} />
            ))}
          </Event>
        )}
        {releases.map(({ service, version, time: when }) => {
          const time = Date.parse(when);
          return (
            <Event key={`${service} ${version}`} name={text().deployed} end="">
              <i class="moment" style={left(time)} />
              <em style={at(time, drawn) > 0.5 ? { right: `${100 - at(time, drawn) * 100}%` } : left(time)}>
                {text().release(`${service} ${version}`, clock(time))}
              </em>
            </Event>
          );
        })}
        {alerts.map((alert) => (
          <Event
            key={alert.name}
            name={
              <a href={href('/alerts', { rule: alert.name })} title={alert.name}>
                {alert.name}
              </a>
            }
            end={alert.fired ? text().fired(dateTime(alert.fired)) : text().pending}
          >
            {alert.pending.map((run, index) => (
              <u key={index} style={stretch(run)} />
            ))}
            {alert.firing.map((run, index) => (
              <i key={index} style={stretch(run)} />
            ))}
          </Event>
        ))}
      </ul>
      <div class="over" aria-hidden="true">
        <i style={left(Date.parse(fault.since))} />
        {fault.until && <i style={left(Date.parse(fault.until))} />}
      </div>
      <ol class="axis" aria-hidden="true">
        {ticks(drawn, zone())
          .filter(({ time }) => at(time, drawn) > 0.03 && at(time, drawn) < 0.97)
          .map((tick) => (
            <li key={tick.time} style={left(tick.time)}>
              {tick.text}
            </li>
          ))}
      </ol>
    </section>
  );
}

function Event({ name, end, children }: { name: ComponentChildren; end: string; children: ComponentChildren }) {
  return (
    <li class="event">
      <span>{name}</span>
      <div>{children}</div>
      <span>{end}</span>
    </li>
  );
}

/** The metric that a fault is about. For a share of a limit, that limit is the dotted line. */
function Readings({ fault: { kind }, readings, drawn }: Pick<Drawn, 'fault' | 'readings' | 'drawn'>) {
  const values = readings.map(([, value]) => value);
  const [peak, isShare] = [Math.max(...values), SHARES.includes(kind)];
  const y = (value: number) => 29 - (value / Math.max(1, peak)) * 27;
  return (
    <li>
      <span>{text().readings[kind]}</span>
      <svg class="memory" viewBox="0 0 1000 30" preserveAspectRatio="none" aria-hidden="true">
        {isShare && <path class="limit" d={`M0 ${y(1)}H1000`} />}
        <path d={lineOf(values, (index) => at(readings[index]?.[0] ?? 0, drawn) * 1000, y)} />
      </svg>
      <span>{!WITHOUT_PEAK.includes(kind) && text().peak(isShare ? share(peak) : count(peak))}</span>
    </li>
  );
}

/** The memory of the instances that restarted; their limit is the dotted line. */
function Memory({ instances, range, drawn }: { instances: Instance[]; range: Range; drawn: Range }) {
  const measured = instances.filter(({ memory }) => memory.length > 1).slice(0, 8);
  if (measured.length === 0) return null;
  const limit = Math.max(...measured.map((one) => one.limit ?? 0));
  const top = Math.max(1, limit, ...measured.flatMap(({ memory }) => memory.map((used) => used ?? 0)));
  const y = (used: number) => 29 - (used / top) * 27;
  return (
    <li>
      <span>{text().memory}</span>
      <svg class="memory" viewBox="0 0 1000 30" preserveAspectRatio="none" aria-hidden="true">
        {limit > 0 && <path class="limit" d={`M0 ${y(limit)}H1000`} />}
        {measured.map(({ name, memory }) => (
          <path
            key={name}
            d={lineOf(
              memory,
              (index) => at(range.start + (index / (memory.length - 1)) * (range.end - range.start), drawn) * 1000,
              y,
            )}
          />
        ))}
      </svg>
      <span>{bytes(limit || top)}</span>
    </li>
  );
}
