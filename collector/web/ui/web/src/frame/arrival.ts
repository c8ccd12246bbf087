// Where the first data of a server can be seen: its page, and a range that has it. A file or a backlog may be hours old.
import { get, getJson } from '../api/client';
import { present } from './file';
import { toMoments, toSince, distance } from './range';
import { href, type Changes } from './router';

export type FirstPage = '/welcome' | '/services' | '/logs' | '/metrics';

/** The ranges that are tried, the shortest first. */
const SINCE = ['15m', '1h', '3h', '6h', '24h', '2d', '7d', '30d'];
/** Keeps the first and the last record inside a range that moves on. */
const MARGIN_MS = 60_000;

/** The page to start on, given the number of stored records of each signal. */
export function firstPage(stored: Map<string, number>): FirstPage {
  if (stored.get('spans')) return '/services';
  if (stored.get('logs')) return '/logs';
  return stored.get('metrics') ? '/metrics' : '/welcome';
}

/** The shortest usual range that covers two times. */
export function covering(first: number, last: number, now: number): Changes {
  const since = SINCE.find((length) => now - (distance(length) ?? 0) <= first - MARGIN_MS);
  if (since && last <= now) return toSince(since);
  return toMoments(Math.min(first, now) - MARGIN_MS, last + MARGIN_MS);
}

/** The address that shows what has arrived; null while no query finds it. */
export async function addressOfArrived(page: FirstPage, signal: AbortSignal): Promise<string | null> {
  if (page === '/welcome') return null;
  const range = await (page === '/metrics'
    ? ofMetrics(signal)
    : ofRecords(page === '/logs' ? 'logs' : 'spans', signal));
  return range && href(page, range);
}

async function ofRecords(source: 'logs' | 'spans', signal: AbortSignal): Promise<Changes | null> {
  const q = '* | stats min(time), max(time)';
  const response = await get(`/api/v1/${source}/query`, { q, start: new Date(0).toISOString() }, signal);
  const [first, last] = ('rows' in response && response.rows[0]) || [];
  return first ? covering(Date.parse(String(first)), Date.parse(String(last)), present()) : null;
}

async function ofMetrics(signal: AbortSignal): Promise<Changes | null> {
  for (const since of SINCE) {
    const start = (present() - (distance(since) ?? 0) + MARGIN_MS) / 1000;
    const { data } = (await getJson('/api/v1/label/__name__/values', { start, limit: 1 }, signal)) as {
      data: string[];
    };
    if (data.length > 0) return toSince(since);
  }
  return null;
}
