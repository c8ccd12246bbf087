import { expect, test } from 'vitest';
import { setLanguage } from '../frame/texts';
import { korean, said } from './error-messages';

test('a sentence of the server is told in the language of the page, with what varies in it', () => {
  const english = 'nothing follows OR; in quotes it is a word to find';
  expect(korean(english)).toBe('OR 뒤에 조건이 없습니다. 단어로 찾으려면 따옴표로 묶으세요');
  expect(korean('a query is at most 16384 bytes long, this one has 20000')).toBe(
    '검색식은 16384바이트까지인데 20000바이트입니다',
  );
  expect(korean('a time is compared, as in time>=-1h or time:[-1h TO now]')).toBe(
    '시간은 time>=-1h 또는 time:[-1h TO now]처럼 비교합니다',
  );
  setLanguage('ko');
  expect(said(english)).toContain('뒤에 조건이 없습니다');
  setLanguage('en');
  expect(said(english)).toBe(english);
});

test('the note about a collector that is away is told after the sentence', () => {
  setLanguage('ko');
  expect(
    said('the quotes are empty; data of collector b since 2026-01-01T00:00:00Z and data of collector c may be missing'),
  ).toBe('따옴표 안이 비어 있습니다. 컬렉터 b, c의 데이터가 빠져 있을 수 있습니다');
  setLanguage('en');
});

test('a sentence that nobody translated is shown as it came', () => {
  setLanguage('ko');
  expect(said('the moon is in the way')).toBe('the moon is in the way');
  setLanguage('en');
});
