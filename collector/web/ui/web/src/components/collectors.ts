// The collectors that share a bucket.
import { get, type Schemas } from '../api/client';

export type Collectors = Schemas['Collectors'];

export function collectors(signal?: AbortSignal): Promise<Collectors> {
  return get('/api/v1/collectors', {}, signal);
}

/** Adds the signals that only other collectors have, each as one record: their figures are not by signal. */
export function withOthers(
  received: Map<string, number>,
  { collectors: all, is_read_only }: Collectors,
): Map<string, number> {
  const others = all.filter((one) => !one.is_self);
  const signals = others.flatMap((one) => one.signals);
  // Nothing can be sent to a read-only process, and a collector that is not read yet may have anything.
  if (is_read_only || others.some((one) => one.state === 'behind')) signals.push('logs');
  return new Map([...received, ...signals.map((signal): [string, number] => [signal, received.get(signal) || 1])]);
}
