// What the logs page asks of the API.
import { get } from '../../api/client';
import { params, type Question } from '../../components/counts';

export type { Question };

/** Records in the first answer, and in each that follows. */
const PAGE = 200;

export function search(question: Question, signal: AbortSignal, cursor?: string) {
  return get(
    '/api/v1/logs/search',
    { ...params(question), limit: cursor ? 5 * PAGE : PAGE, cursor, why: cursor ? undefined : true },
    signal,
  );
}
