import { expect, test } from 'vitest';
import { setLanguage } from '../frame/texts';
import { korean, translated } from './error-messages';

test('a server message is translated, and keeps its variable parts', () => {
  const english = 'expected a condition after OR; quote it to search for the word';
  expect(korean(english)).toBe('OR 뒤에 조건이 없습니다. 단어로 찾으려면 따옴표로 묶으세요');
  expect(korean('a query must be at most 16384 bytes long, got 20000')).toBe(
    '검색식은 16384바이트 이하여야 합니다(현재 20000바이트)',
  );
  expect(korean('time needs a comparison or a range, as in time>=-1h or time:[-1h TO now]')).toBe(
    '시간은 time>=-1h 또는 time:[-1h TO now]처럼 비교합니다',
  );
  setLanguage('ko');
  expect(translated(english)).toContain('뒤에 조건이 없습니다');
  setLanguage('en');
  expect(translated(english)).toBe(english);
});

test('the note about an unreachable collector follows the message', () => {
  setLanguage('ko');
  expect(
    translated(
      'empty quotes; data from collector b since 2026-01-01T00:00:00Z and data from collector c may be missing',
    ),
  ).toBe('따옴표 안이 비어 있습니다. 컬렉터 b, c의 데이터가 빠져 있을 수 있습니다');
  setLanguage('en');
});

test('an error in the query of an ingestion rule is translated with its position and its suggestion', () => {
  setLanguage('ko');
  expect(translated('at character 7: empty quotes')).toBe('7번째 문자: 따옴표 안이 비어 있습니다');
  expect(translated('at character 1: unclosed quote; did you mean `"a"`?')).toBe(
    '1번째 문자: 따옴표가 닫히지 않았습니다. 수정 제안: "a"',
  );
  setLanguage('en');
});

test('an untranslated message is shown unchanged', () => {
  setLanguage('ko');
  expect(translated('the moon is in the way')).toBe('the moon is in the way');
  setLanguage('en');
});
