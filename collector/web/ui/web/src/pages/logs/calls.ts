// The API calls of the Logs page.
import { get, type Found } from '../../api/client';
import { params, type Query } from '../../lib/counts';

export type { Query };

/** Records in the first response, and in each that follows. */
const PAGE = 200;

/** What the list of records is about. */
export interface Search extends Query {
  /** A live tail continues it, so its range has no end: the tail has only what arrives later, whatever the clocks say. */
  isLive: boolean;
}

export function search(query: Search, signal: AbortSignal, cursor?: string): Promise<Found> {
  const page = cursor ? { limit: 5 * PAGE, cursor } : { limit: PAGE, why: true, count: query.isLive || undefined };
  return get('/api/v1/logs/search', { ...params(query), ...(query.isLive && { end: null }), ...page }, signal);
}
