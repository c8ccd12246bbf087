// The collectors whose data the latest incomplete response lacks. That is a state of the server, not of one query, so it is kept
// once for all notices.
import { signal } from '@preact/signals';

export interface Missing {
  collector: string;
  since: string | null;
}

export const missing = signal<Missing[]>([]);

/** True when a response ends early or has gaps of its own; false when it is whole, or lacks only what another collector has. */
export const isCut = (reason: string | null | undefined): boolean => Boolean(reason) && reason !== 'missing';

export function noteMissing(response: unknown): void {
  const { missing: own, traces } = (response ?? {}) as { missing?: unknown; traces?: unknown };
  // A journey has the list in each of its traces.
  const named =
    own ??
    (Array.isArray(traces) ? (traces as { missing?: unknown }[]).find((trace) => trace.missing)?.missing : undefined);
  if (Array.isArray(named) && JSON.stringify(named) !== JSON.stringify(missing.peek()))
    missing.value = named as Missing[];
}
