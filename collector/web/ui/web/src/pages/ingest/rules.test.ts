import { expect, test } from 'vitest';
import { setLanguage } from '../../frame/texts';
import { changedFields, fitsInAddress, indexAt, listErrors, parseProblem } from './rules';

test('each error keeps its position, in the language of the user', () => {
  const item = {
    code: 'file.at_position',
    arguments: { line: '2', column: '5', error: 'unknown key "step"; allowed: name' },
    en: 'line 2, column 5: unknown key "step"; allowed: name',
    ko: '2행 5열: 알 수 없는 키입니다: "step". 사용 가능: name',
  };
  const list = { code: 'list', arguments: {}, items: [item, item], en: '', ko: '' };
  const position = { line: 2, column: 5 };
  expect(listErrors(list)).toEqual(Array(2).fill({ position, message: 'unknown key "step"; allowed: name' }));
  setLanguage('ko');
  expect(listErrors(item)).toEqual([{ position, message: '알 수 없는 키입니다: "step". 사용 가능: name' }]);
  setLanguage('en');
});

test('an error of the whole file has no position', () => {
  expect(listErrors('Permission denied')).toEqual([{ position: null, message: 'Permission denied' }]);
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
  expect(changedFields({ dropped_by: null, problems: [], problem_wordings: [], fields })).toEqual(fields.slice(1));
  expect(changedFields({ dropped_by: 'noise', problems: [], problem_wordings: [], fields })).toEqual([]);
});
