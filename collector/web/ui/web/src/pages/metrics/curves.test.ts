import { expect, test } from 'vitest';
import { curvesOf } from './curves';
import { DRAWN, type Shown } from '../../lib/metric-chart';

test('of more series than are drawn, the highest stay', () => {
  const lines = Array.from({ length: 100 }, (_, pod) => ({
    labels: { pod: String(pod) },
    values: [pod === 99 ? -900 : 1],
  }));
  const names = curvesOf({ times: [0], lines } as unknown as Shown, [0], false, false).map(({ name }) => name);
  expect([names.length, names[0], names.at(-1)]).toEqual([DRAWN, '{pod="0"}', '{pod="99"}']);
});
