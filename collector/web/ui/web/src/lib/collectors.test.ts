import { expect, test } from 'vitest';
import { firstPage } from '../frame/arrival';
import { withOthers, type Collectors } from './collectors';

function pageFor(is_self: boolean): string {
  const collectors: Collectors['collectors'] = [{ name: 'b', is_self, state: 'live', stored_until: null }];
  return firstPage(withOthers(new Map([['logs', 0]]), { collectors }));
}

test('the page greets with "nothing has arrived" only when no other collector may have anything', () => {
  expect(pageFor(true)).toBe('/welcome');
  expect(pageFor(false)).toBe('/services');
});
