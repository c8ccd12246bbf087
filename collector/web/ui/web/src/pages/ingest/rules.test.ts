import { expect, test } from 'vitest';
import { changedFields, fitsInAddress, indexAt, parseErrors, parseProblem } from './rules';

test.each(['\n', '; '])('errors that are separated by %j each keep their position and their advice', (separator) => {
  const errors = ['line 2, column 5: unknown key "step"; allowed: name, steps', 'line 12, column 11: expected a list'];
  expect(parseErrors(errors.join(separator))).toEqual([
    { position: { line: 2, column: 5 }, message: 'unknown key "step"; allowed: name, steps' },
    { position: { line: 12, column: 11 }, message: 'expected a list' },
  ]);
});

test('an error of the whole file has no position', () => {
  expect(parseErrors('Permission denied')).toEqual([{ position: null, message: 'Permission denied' }]);
});

test.each([
  [1, 1, 'rules:\n𠮷한 x\nend'],
  [2, 4, 'x\nend'],
  [2, 99, '\nend'],
  [9, 1, ''],
])('line %i, column %i is found in a draft with wide characters', (line, column, rest) => {
  const draft = 'rules:\n𠮷한 x\nend';
  expect(draft.slice(indexAt(draft, { line, column }))).toBe(rest);
});

test('the encoded length decides whether a draft fits in the address', () => {
  expect(fitsInAddress('a'.repeat(1000))).toBe(true);
  expect(fitsInAddress('한'.repeat(1000))).toBe(false);
});

test('the reason of a problem may contain a colon', () => {
  expect(parseProblem('orders: the time does not have the format HH: mm')).toEqual({
    rule: 'orders',
    reason: 'the time does not have the format HH: mm',
  });
});

test('added, changed and removed fields are changes, unless the record is dropped', () => {
  const fields = [
    { name: 'same', before: 'a', after: 'a' },
    { name: 'added', before: null, after: '' },
    { name: 'changed', before: 'a', after: 'b' },
    { name: 'removed', before: 'a', after: null },
  ];
  expect(changedFields({ dropped_by: null, problems: [], fields })).toEqual(fields.slice(1));
  expect(changedFields({ dropped_by: 'noise', problems: [], fields })).toEqual([]);
});
