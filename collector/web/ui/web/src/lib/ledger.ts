// The loss ledger, with the forms that the API's description leaves open.
import { get, type Schemas } from '../api/client';
import type { Wording } from '../api/wording';

export interface Account extends Omit<Schemas['Ingest']['accounts'][number], 'refused' | 'signal'> {
  signal: string;
  /** Whole requests turned away, by reason; their senders still have them. */
  refused: Record<string, { requests: number; bytes: number }>;
}

/** What one signal takes on disk: of all tenants where the token sees them, else of its own. */
export interface Stored {
  parts: {
    parts: number;
    records: number;
    bytes: number;
    quarantined: number;
    damaged_indexes: number;
    hidden_records: number;
    bytes_per_day: number | null;
    days_left: number | null;
  };
}

/** What stands here itself is of log records. */
export interface Ledger extends Stored {
  accounts: Account[];
  spans?: Stored;
  /** The write-ahead log of all signals; only for an admin. */
  wal?: { used_bytes: number; limit_bytes: number };
  replay: { is_replaying: boolean };
  /** Why the file of ingestion rules cannot be loaded; only for an admin. */
  rules_error_wording?: Wording;
}

export async function ledger(signal?: AbortSignal): Promise<Ledger> {
  return (await get('/api/v1/ingest', {}, signal)) as unknown as Ledger;
}

export interface Refused {
  signal: string;
  reason: string;
  requests: number;
  bytes: number;
}

/** All refused requests, the most frequent reason first. */
export function refusedOf(accounts: Account[]): Refused[] {
  const all = accounts.flatMap((account) =>
    Object.entries(account.refused).map(([reason, one]) => ({ signal: account.signal, reason, ...one })),
  );
  return all.sort((a, b) => b.requests - a.requests);
}

/** The records that were rejected or dropped, by reason, the most frequent first. Those that a rule dropped are not lost. */
export function rejectedOf(accounts: Account[]): [reason: string, records: number][] {
  const reasons = new Map<string, number>();
  for (const { rejected, dropped } of accounts) {
    for (const [reason, records] of [...Object.entries(rejected), ...Object.entries(dropped)])
      reasons.set(reason, (reasons.get(reason) ?? 0) + records);
  }
  reasons.delete('rule');
  return [...reasons].sort((a, b) => b[1] - a[1]);
}

/** The stored records of each signal. What the process tells of itself is no arrival. */
export function storedOf({ accounts, parts, spans }: Ledger): Map<string, number> {
  const sums = new Map<string, number>([['logs', 0]]);
  for (const account of accounts) {
    if (account.tenant !== '_self') sums.set(account.signal, (sums.get(account.signal) ?? 0) + account.stored);
  }
  // The ledger begins anew with the process; what is on disk came before.
  for (const [signal, records] of [
    ['logs', parts.records],
    ['spans', spans?.parts.records ?? 0],
  ] as const) {
    if (records > 0 && !sums.get(signal)) sums.set(signal, records);
  }
  return sums;
}
