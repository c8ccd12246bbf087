import { expect, test, vi } from 'vitest';
import type { Fault } from '../../lib/findings';
import { tableOfSpans } from '../../lib/spans';
import { lastTime, recentSide } from './calls';

vi.mock('../../lib/spans', () => ({ tableOfSpans: vi.fn() }));
vi.mock('../../api/client', async (original) => ({
  ...(await original<object>()),
  get: async () => ({ records: [{}] }),
}));
vi.mock('../../lib/request-series', async (original) => ({
  ...(await original<object>()),
  within: (range: object) => range,
}));

/** The starts of the ranges that are requested, if each has this many calls. */
async function requested(start: string, calls: number): Promise<string[]> {
  const starts: string[] = [];
  await recentSide({ start, end: '2026-12-31T00:00:00Z' }, async (time) => {
    starts.push(time.start.slice(0, 13));
    return { steps: [{ role: 'call' as const, all: [calls, calls] as [number, number] }] };
  });
  return starts;
}

test('a long baseline is compared by its last day, or by its last week if that day was quiet', async () => {
  expect(await requested('2026-12-01T00:00:00Z', 5000)).toEqual(['2026-12-30T00']);
  expect(await requested('2026-12-01T00:00:00Z', 3)).toEqual(['2026-12-30T00', '2026-12-24T00']);
  expect(await requested('2026-12-30T23:00:00Z', 3)).toEqual(['2026-12-30T23']);
});

const MINUTE = 60_000;
const SINCE = Date.parse('2026-12-30T12:00:00Z');
const REQUESTS = 'service=pay kind=server name="POST /"';

/** Looks for an earlier occurrence. The service's failures and the fault's query have peaks so many minutes before the fault. */
async function lookBack(condition: string, ofService: number[], ofFault: number[]) {
  const searchedMinutes: number[] = [];
  vi.mocked(tableOfSpans).mockImplementation(async (params) => {
    const [start, end] = [Number(params.start), Number(params.end)];
    const isOfFault = String(params.q).startsWith(REQUESTS);
    if (isOfFault) searchedMinutes.push((end - start) / MINUTE);
    const times = (isOfFault ? ofFault : ofService).map((minutes) => SINCE - minutes * MINUTE);
    const rows = times.filter((time) => start <= time && time < end).map((time) => [new Date(time).toISOString()]);
    return { columns: ['time'], rows, cut_short: null } as never;
  });
  const since = new Date(SINCE).toISOString();
  const counts = { spans: 100, affected: 10 };
  const time = { start: since, end: new Date(SINCE + 10 * MINUTE).toISOString() };
  const queries = { q: `${REQUESTS} ${condition}`, q_all: REQUESTS };
  const fault = { ...queries, since, during: counts, counted: time, before: counts, baseline: time } as Fault;
  const found = await lastTime(fault, new AbortController().signal);
  return { minutesBefore: found && (SINCE - found) / MINUTE, searchedMinutes };
}

test('earlier failures are searched only where their service had enough', async () => {
  expect(await lookBack('status:error', [], [])).toEqual({ minutesBefore: null, searchedMinutes: [] });
  expect(await lookBack('status:error', [60, 90], [60])).toEqual({ minutesBefore: 60, searchedMinutes: [35] });
  expect(await lookBack('status:error code=5', [60, 90], [90])).toEqual({ minutesBefore: 90, searchedMinutes: [35] });
});

test('earlier delays are searched in the whole week', async () => {
  expect(await lookBack('duration>=1s', [], [60])).toEqual({ minutesBefore: 60, searchedMinutes: [7 * 1440] });
});
