import { expect, test } from 'vitest';
import { bodyText, legible, pieces } from './message';

const dark = (text: string) =>
  pieces(text)
    .filter((piece) => piece.varies)
    .map((piece) => piece.text);

test('the variables of a message are separated from its fixed words', () => {
  expect(dark('POST /checkout answered 502 after 2,204 ms to 203.0.113.24')).toEqual(['502', '2,204', '203.0.113.24']);
  expect(dark('주문 88421: 상품 3개 예약됨')).toEqual(['88421', '3']);
  expect(dark('job 3f2a-77 done')).toEqual(['3f2a-77']);
  expect(dark('nothing varies')).toEqual([]);
});

test('the pieces of a message are the whole message', () => {
  for (const text of ['', 'a1b2 c', '7', 'x-1-y-2 끝3', '\u202Eabc 12'])
    expect(
      pieces(text)
        .map((piece) => piece.text)
        .join(''),
    ).toBe(text);
});

test('colour codes are no part of a text, and other bodies are JSON', () => {
  expect(bodyText('\u001b[31mERROR\u001b[0m disk')).toBe('ERROR disk');
  expect(bodyText('\u001b[<_>\u001b[1;<_>: disk \u001b[mfull\u001b[…')).toBe(': disk full');
  expect(bodyText({ a: 1 })).toBe('{"a":1}');
  expect(bodyText(null)).toBe('');
});

test('a text of any form is parted in time that grows with its length', () => {
  const hostile = ['a', '1', 'a.', 'a1.', '1-a', ' ', 'é', '가', 'a\u0301', '.:', '\u001b[', '1,a:', '\n', '<_>…'];
  for (const part of hostile) {
    const text = part.repeat(Math.ceil(1_000_000 / part.length));
    const out = pieces(text);
    expect(out.length).toBeLessThan(30_000);
    expect(out.map((piece) => piece.text).join('').length).toBe(text.length);
  }
  // In time that grows with its square each of them would take minutes.
}, 20_000);

test('a name without a visible character is spelled out', () => {
  expect(['', ' cart', '결제'].map(legible)).toEqual(['', ' cart', '결제']);
  expect([' '.repeat(500), '\u2066\0'].map(legible)).toEqual(['"␣␣␣␣…"', '"\\u{2066}\\u{0}"']);
});
