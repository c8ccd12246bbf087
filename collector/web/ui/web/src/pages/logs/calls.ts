// The API calls of the Logs page.
import { get } from '../../api/client';
import { params, type Query } from '../../lib/counts';

export type { Query };

/** Records in the first response, and in each that follows. */
const PAGE = 200;

export function search(query: Query, signal: AbortSignal, cursor?: string) {
  return get(
    '/api/v1/logs/search',
    { ...params(query), limit: cursor ? 5 * PAGE : PAGE, cursor, why: cursor ? undefined : true },
    signal,
  );
}
