import { expect, test } from 'vitest';
import { csvOf } from './csv';

test('fields are quoted where they must be, and no text becomes a formula', () => {
  expect(csvOf([['a,b', 'say "hi"', null, -1.5, '=1+1', { a: 1 }]])).toBe(
    '"a,b","say ""hi""",,-1.5,\'=1+1,"{""a"":1}"\r\n',
  );
});
