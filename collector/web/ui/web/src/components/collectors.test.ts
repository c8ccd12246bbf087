import { expect, test } from 'vitest';
import { firstPage } from '../frame/start';
import { withOthers, type Collectors } from './collectors';

type One = Collectors['collectors'][number];

function pageFor(other: Partial<One>, is_read_only = false): string {
  const one: One = {
    name: 'b',
    is_self: false,
    state: 'live',
    is_missing: false,
    last_heard: null,
    parts: 0,
    bytes: 0,
    records: 9,
    signals: [],
    ...other,
  };
  return firstPage(withOthers(new Map([['logs', 0]]), { has_bucket: true, is_read_only, collectors: [one] }));
}

test('the page greets with "nothing has arrived" only when no collector has anything', () => {
  expect(pageFor({})).toBe('/welcome');
  expect(pageFor({ signals: ['logs'] })).toBe('/logs');
  expect(pageFor({ signals: ['logs', 'spans'] })).toBe('/services');
  expect(pageFor({ state: 'behind' })).toBe('/logs');
  expect(pageFor({}, true)).toBe('/logs');
});
