import { render } from 'preact';
import { expect, test } from 'vitest';
import { JsonTree, structureOf, valueAt } from './json-tree';

test('a text of JSON is read with its escapes, and long numbers keep their digits', () => {
  const rest = '"id":12345678901234567891,"note":"12345678901234567891 \\" 1","n":1.5}';
  expect(JSON.stringify(structureOf(`{"city":"\\uc11c\\uc6b8",${rest}`))).toBe(`{"city":"서울",${rest}`);
  for (const other of ['{broken', '[INFO] started', '{}', '5', null, `{"a":"${'"a'.repeat(100_000)}`])
    expect(structureOf(other)).toBeUndefined();
});

test('a path leads through objects, lists and keys with dots, as in a query', () => {
  expect(valueAt({ http: { request: { id: 8 } }, 'http.request.id': 9 }, 'http.request.id')).toBe(9);
  expect(valueAt({ 'http.request': { id: 7 } }, 'http.request.id')).toBe(7);
  expect(valueAt({ errors: [{ code: 'E1' }, { code: 'E2' }] }, 'errors.code')).toEqual(['E1', 'E2']);
  expect(valueAt({ a: 1 }, 'constructor')).toBeUndefined();
});

test('a huge or deep value opens with few lines', () => {
  const deep = JSON.parse(`${'{"a":'.repeat(2000)}1${'}'.repeat(2000)}`) as object;
  for (const value of [deep, Array.from({ length: 20_000 }, () => ({ a: [1, 2] }))]) {
    const root = document.createElement('div');
    render(<JsonTree value={value} />, root);
    expect(root.querySelectorAll('li').length).toBeLessThan(60);
  }
});
