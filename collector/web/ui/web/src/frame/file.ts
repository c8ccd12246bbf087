// Whether this page shows an incident file instead of a running collector. `outrigger incident open` says so in the header `Server-Timing`
// of the page itself, so it is known before anything is drawn.
const [loaded] = (globalThis.performance?.getEntriesByType?.('navigation') ??
  []) as Partial<PerformanceNavigationTiming>[];
const end = Number(loaded?.serverTiming?.find(({ name }) => name === 'incident')?.description);

export const isFile = end > 0;

/** The present for the data, in milliseconds. In a file it is the file's end. */
export function present(): number {
  return isFile ? end : Date.now();
}
