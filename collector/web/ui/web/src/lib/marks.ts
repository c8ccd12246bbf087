// What people and their tools have marked, such as deployments: to be drawn on a chart.
import { get } from '../api/client';
import { toMoments, type Range } from '../frame/range';
import type { Mark } from './scale';

/** More of them are no marks. */
const MOST = 50;

export async function marked(range: Range, signal: AbortSignal): Promise<Mark[]> {
  const { records } = await get(
    '/api/v1/logs/search',
    { ...toMoments(range.start, range.end), q: 'event_name=mark', limit: MOST },
    signal,
  );
  return records.map(({ time, body }) => ({
    time: Date.parse(time),
    text: typeof body === 'string' ? body : JSON.stringify(body),
  }));
}
