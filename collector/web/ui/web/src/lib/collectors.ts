// The collectors that share a ClickHouse.
import { get, type Schemas } from '../api/client';

export type Collectors = Schemas['CollectorList'];

export function collectors(signal?: AbortSignal): Promise<Collectors> {
  return get('/api/v1/collectors', {}, signal);
}

/** The ledger counts only what this process has received. Other collectors are taken to have spans. */
export function withOthers(received: Map<string, number>, { collectors: all }: Collectors): Map<string, number> {
  if (all.every((one) => one.is_self)) return received;
  return new Map([...received, ['spans', received.get('spans') || 1]]);
}
