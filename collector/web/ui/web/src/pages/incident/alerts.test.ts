import { expect, test, vi } from 'vitest';
import type { Params } from '../../api/client';
import type { Fault } from '../../lib/findings';
import { alertsOf } from './alerts';

const ACTIVE = Date.parse('2027-01-05T08:00:07Z') / 1000;
const FIRED = ACTIVE + 600;

/** Answers for one alert, whose rule writes a sample each minute. */
function answer({ query, start, end, step }: Params): object[] {
  if (String(query).includes('ALERTS_FOR_STATE')) return [{ value: [0, String(ACTIVE)] }];
  const values: [number, string][] = [];
  for (let time = Number(start); time <= Number(end); time += Number(step))
    if (time >= FIRED) values.push([time, String(time - ((time - FIRED) % 60))]);
  return values.length > 0 ? [{ metric: { alertname: 'Slow', alertstate: 'firing', service: 'pay' }, values }] : [];
}

vi.mock('../../api/client', async (original) => ({
  ...(await original<object>()),
  getJson: async (_path: string, params: Params) => ({ data: { result: answer(params) } }),
}));

test.each([-5, 30, 3 * 1440])(
  'an alert has its own time in a range that begins %s minutes after it',
  async (minutes) => {
    const start = (FIRED + minutes * 60) * 1000;
    const fault = { service: 'pay', since: new Date(start).toISOString(), until: null, passed_on_by: [] };
    const alerts = await alertsOf(
      fault as unknown as Fault,
      { start, end: start + 3_600_000 },
      new AbortController().signal,
    );
    expect(alerts.map(({ fired }) => fired)).toEqual([FIRED * 1000]);
  },
);
