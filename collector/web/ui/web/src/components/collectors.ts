// The collectors that share a ClickHouse, or whose bucket a read-only process shows.
import { get, type Schemas } from '../api/client';

export type Collectors = Schemas['Collectors'];

export function collectors(signal?: AbortSignal): Promise<Collectors> {
  return get('/api/v1/collectors', {}, signal);
}

/** The ledger counts only what this process has received. Other collectors are taken to have spans, and a bucket to have logs. */
export function withOthers(
  received: Map<string, number>,
  { collectors: all, is_read_only }: Collectors,
): Map<string, number> {
  if (!is_read_only && all.every((one) => one.is_self)) return received;
  const signal = is_read_only ? 'logs' : 'spans';
  return new Map([...received, [signal, received.get(signal) || 1]]);
}
