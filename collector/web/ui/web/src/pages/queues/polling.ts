// Keeps a response of a queue-bridge current.
import { useEffect } from 'preact/hooks';
import type { Loaded } from '../../frame/load';

/** Loads again a while after each response, if there is an interval. A hidden tab does not poll. */
export function usePolling({ value, error, isLoading, again }: Loaded<unknown>, intervalMs: number | undefined): void {
  useEffect(() => {
    if (isLoading || intervalMs === undefined) return undefined;
    const timer = setInterval(() => document.hidden || again(), intervalMs);
    return () => clearInterval(timer);
  }, [value, error, isLoading, intervalMs]);
}
