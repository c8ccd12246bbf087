import { expect, test } from 'vitest';
import { distance } from './range';

test('a duration may combine units', () => {
  expect(['30m', '1h30m', '1d1s'].map(distance)).toEqual([1_800_000, 5_400_000, 86_401_000]);
  expect(['', '1h30', 'h', '-1h'].map(distance)).toEqual([null, null, null, null]);
});
