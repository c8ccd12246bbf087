// The figures that the tables and the page of one host, workload or pod share.
import { worded } from '../../api/wording';
import { bytes, count, short } from '../../frame/figures';
import { reasonText, type Host, type Pod, type Problem, type Workload } from '../../lib/infrastructure';
import { ServiceLink } from '../../components/service-link';
import { text } from './texts';

/** From this share on, a resource is nearly used up. */
const FULL = 0.9;

/** Cores as Kubernetes writes them: `250m`, `1.5 cores`. */
export function cores(used: number): string {
  if (used >= 0.9995) return text().cores(String(Number(used.toFixed(used < 10 ? 2 : 1))));
  return used > 0 && used < 0.001 ? `${short(used * 1000)}m` : `${count(used * 1000)}m`;
}

/** A share as a bar and a whole percentage. */
export function Meter({ ratio }: { ratio: number | null }) {
  if (ratio === null) return <span class="meter absent">–</span>;
  return (
    <span class={ratio >= FULL ? 'meter full' : 'meter'}>
      <i aria-hidden="true">
        <i style={{ width: `${Math.min(1, Math.max(0, ratio)) * 100}%` }} />
      </i>
      <span>{count(ratio * 100)}%</span>
    </span>
  );
}

/** What is used and the limit, as far as they are known. */
export function usageText({ used, limit }: Workload['cpu'], figure: (value: number) => string): string {
  if (used === null) return limit === null ? '' : text().limit(figure(limit));
  return limit === null ? figure(used) : text().of(figure(used), figure(limit));
}

export function Usage({ of, resource }: { of: Pick<Workload, 'cpu' | 'memory'>; resource: 'cpu' | 'memory' }) {
  const usage = of[resource];
  const amount = usageText(usage, resource === 'cpu' ? cores : bytes);
  if (usage.highest_ratio === null) return amount ? <span class="unlimited">{amount}</span> : <Meter ratio={null} />;
  return (
    <>
      <span title={text().highest}>
        <Meter ratio={usage.highest_ratio} />
      </span>{' '}
      <span class="amount">{amount}</span>
    </>
  );
}

export function Restarts({ times, reason }: { times: number | null; reason: string }) {
  if (!times) return <>{times ?? '–'}</>;
  return (
    <b class="odd">
      {count(times)}
      {reason && `, ${reasonText(reason)}`}
    </b>
  );
}

export function Ready({ workload: { ready, desired } }: { workload: Workload }) {
  if (ready === null) return <>{desired === null ? '–' : text().of('–', count(desired))}</>;
  if (desired === null) return <>{count(ready)}</>;
  const figure = text().of(count(ready), count(desired));
  return ready < desired ? <b class="odd">{figure}</b> : <>{figure}</>;
}

export const toneOf = ({ severity }: Problem) => (severity === 'critical' ? 'bad' : 'odd');

/** The worst problem, and how many others there are. */
export function Worst({ problems }: { problems: Problem[] }) {
  const [worst] = problems;
  if (!worst) return null;
  return (
    <span title={problems.map((problem) => worded(problem.wording)).join('\n')}>
      <b class={toneOf(worst)}>{worded(worst.wording)}</b>{' '}
      {problems.length > 1 && <span class="unbroken">{text().andMore(count(problems.length - 1))}</span>}
    </span>
  );
}

export function HostState({ host: { problems, is_ready: isReady, is_silent: isSilent } }: { host: Host }) {
  if (problems.length > 0) return <Worst problems={problems} />;
  if (isSilent && isReady !== false) return <b class="odd">{text().silent}</b>;
  if (isReady === null) return null;
  return isReady ? <>{text().states.ready}</> : <b class="odd">{text().states.not_ready}</b>;
}

export function PodState({ state, waiting_reason: reason }: Pick<Pod, 'state' | 'waiting_reason'>) {
  const words = text().states[state] + (reason && state !== 'gone' ? `: ${reasonText(reason)}` : '');
  if (state === 'node_lost' || state === 'failed') return <b class="bad">{words}</b>;
  return state === 'not_ready' || state === 'pending' ? <b class="odd">{words}</b> : <>{words}</>;
}

export function Services({ services, most }: { services: string[]; most: number }) {
  return (
    <>
      {services.slice(0, most).map((service) => (
        <>
          <ServiceLink key={service} service={service} />{' '}
        </>
      ))}
      {services.length > most && text().andMore(count(services.length - most))}
    </>
  );
}
