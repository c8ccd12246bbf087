// The instances of a service, and the charts of their runtimes. The server knows their metrics.
import { get, type Schemas } from '../api/client';
import { rangeParams, type Range } from '../frame/range';
import type { Subject } from './infrastructure';

export type Runtime = Schemas['ServiceRuntime'];
export type ServiceInstance = Runtime['instances'][number];

/** The most instances that the server lists. */
const INSTANCES_MAX = 1000;

/** `instance` names the only instance to chart. `workload` names the pods, where those may have no service. */
export function readRuntime(
  service: string,
  range: Range,
  signal: AbortSignal,
  only: { instance?: string } | Subject = {},
): Promise<Runtime> {
  return get('/api/v1/services/runtime', { ...only, service, ...rangeParams(range), limit: INSTANCES_MAX }, signal);
}

/** What an incident shows of an instance. */
export interface Instance {
  name: string;
  /** Bytes over time: of its container or process, or else of its heap. */
  memory: (number | null)[];
  limit: number | null;
  /** `reason` is as Kubernetes says it, such as `OOMKilled`; empty if it is unknown. */
  restarts: { time: number; reason: string }[];
}

export async function fleetOf(service: string, range: Range, signal: AbortSignal, workload: Subject = {}) {
  const runtime = await readRuntime(service, range, signal, workload);
  const instances = runtime.instances.map(({ name, memory, heap, restarts }): Instance => {
    const { values, limit } = memory.values.length > 0 ? memory : heap;
    return {
      name,
      memory: values,
      limit,
      restarts: (restarts ?? []).map(({ time, reason }) => ({ time: Date.parse(time), reason })),
    };
  });
  return { instances, cutShort: runtime.cut_short };
}

/** The highest share of its limit that an instance used; 0 when either is unknown. */
export const fullest = ({ memory, limit }: Instance) =>
  limit ? Math.max(0, ...memory.map((bytes) => bytes ?? 0)) / limit : 0;
