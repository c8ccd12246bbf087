import { expect, test } from 'vitest';
import { measuresOf } from './measures';
import type { Unit as ChartUnit } from './panels';
import { FIGURES, scalesOf, thresholdOf, typedOf, type Unit } from './thresholds';

test.each<[ChartUnit, string, number, string]>([
  ['cores', 'millicores', 0.25, '250 millicores'],
  ['bytes_per_second', 'MiB/s', 250 * 2 ** 20, '250 MiB/s'],
  ['milliseconds', 'ms', 250, '250 ms'],
  ['per_second', '/s', 250, '250/s'],
])('a threshold of 250 on a chart in %s is in %s', (chartUnit, symbol, threshold, figure) => {
  const [measure] = measuresOf({ language: 'promql', kind: 'chart', title: '', query: 'used', unit: chartUnit });
  const unit = measure?.unit as Unit;
  const [scale] = scalesOf(unit);
  expect([scale.symbol, thresholdOf('250', scale), FIGURES[unit](threshold)]).toEqual([symbol, threshold, figure]);
});

test('a saved threshold is shown as it was probably typed', () => {
  expect(typedOf(0.35, 'seconds')).toEqual({ typed: '350', symbol: 'ms' });
  expect(typedOf(2 ** 31, 'bytes')).toEqual({ typed: '2', symbol: 'GiB' });
  expect(typedOf(0.07, 'ratio')).toEqual({ typed: '7', symbol: '%' });
});
