import { expect, test } from 'vitest';
import { go } from '../frame/router';
import { daysOf } from './row-day';

test('a list shows days unless all its rows are of today in its zone', () => {
  const now = Date.parse('2027-01-05T16:00:00Z');
  expect(daysOf([now - 2 * 36e5], 'UTC', now)).toBeUndefined();
  expect(daysOf([now - 2 * 36e5], 'Asia/Seoul', now)).toBeDefined();
  expect(daysOf([now - 365 * 864e5], 'UTC', now)).toBeDefined();
});

test('a list over three days shows days from its first row on', () => {
  go('/ui/logs?since=3d');
  expect(daysOf([Date.now()])).toBeDefined();
});
