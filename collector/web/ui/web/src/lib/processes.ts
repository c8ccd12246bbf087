// Which processes replaced which. Many SDKs make a new `service.instance.id` at each start and send no uptime, so a restart shows only as
// one process whose metrics end and another whose metrics begin.

/** The export interval of SDKs, assumed for a process with a single sample. */
const INTERVAL = 60_000;
/** How long after the end of a process its successor may begin. Kubernetes waits up to five minutes. */
const PAUSE_MAX = 600_000;

/** Times are milliseconds. */
export interface Life {
  id: string;
  first: number;
  last: number;
  /** Its next sample is overdue. */
  isOver: boolean;
}

/** A life by the times of its samples, which repeat as long as a query looks back. */
export function lifeOf(id: string, sampled: number[], end: number): Life {
  const times = [...new Set(sampled)].sort((a, b) => a - b);
  const [first = 0, last = 0] = [times[0], times.at(-1)];
  // The last gap is left out where there are others: a process that exits sends once more, early.
  const gaps = times.slice(1, times.length > 2 ? -1 : undefined).map((time, index) => time - (times[index] ?? 0));
  const interval = gaps.length > 0 ? Math.min(...gaps) : INTERVAL;
  return { id, first, last, isOver: end - last > Math.min(300_000, 1.5 * interval + 10_000) };
}

/**
 * Chains the processes of one place, each behind the one that ended last before it. `step` is the time between two looks at them.
 * Where the place is unknown, only a process that ran alone has a successor.
 */
export function chainsOf<T extends Life>(lives: T[], step: number, isPlaceKnown: boolean): T[][] {
  const chains: { lives: T[]; newest: T }[] = [];
  for (const life of lives.toSorted((a, b) => a.first - b.first)) {
    const near = chains.filter(({ newest }) => !newest.isOver || newest.last > life.first - PAUSE_MAX - step);
    const ended = near.filter(({ newest }) => newest.isOver && newest.last < life.first);
    const chain =
      isPlaceKnown || near.length === 1 ? ended.sort((a, b) => b.newest.last - a.newest.last)[0] : undefined;
    if (chain) Object.assign(chain, { newest: life }).lives.push(life);
    else chains.push({ lives: [life], newest: life });
  }
  return chains.map((chain) => chain.lives);
}
