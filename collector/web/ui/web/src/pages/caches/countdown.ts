// Counts down the time to live of a key that is shown.
import { useLayoutEffect, useState } from 'preact/hooks';

const TICK_MS = 1000;

/** Returns the milliseconds that are left, if the key expires. At zero it calls `reload`, because the key may have been renewed. */
export function useCountdown(loaded: { ttl_ms?: number } | undefined, reload: () => void): number | undefined {
  const [elapsedMs, setElapsedMs] = useState(0);
  const ttlMs = loaded?.ttl_ms;
  useLayoutEffect(() => {
    setElapsedMs(0);
    if (ttlMs === undefined) return undefined;
    const loadedAt = Date.now();
    const ticks = setInterval(() => {
      const elapsed = Date.now() - loadedAt;
      setElapsedMs(elapsed);
      if (elapsed < ttlMs) return;
      clearInterval(ticks);
      reload();
    }, TICK_MS);
    return () => clearInterval(ticks);
  }, [loaded]);
  return ttlMs === undefined ? undefined : Math.max(0, ttlMs - elapsedMs);
}
