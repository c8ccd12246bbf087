import { expect, test } from 'vitest';
import { nameOf, opensFinder } from './keys';

const press = (init: KeyboardEventInit & { isComposing?: boolean }) => nameOf(new KeyboardEvent('keydown', init));

test('a key means the same with a Korean keyboard', () => {
  expect(press({ key: 'j', code: 'KeyJ' })).toBe('j');
  expect(press({ key: 'ㅓ', code: 'KeyJ' })).toBe('j');
  expect(press({ key: 'ㅊ', code: 'KeyC', shiftKey: true })).toBe('C');
  // Another layout says itself what its keys mean.
  expect(press({ key: 'j', code: 'KeyC' })).toBe('j');
});

test('what belongs to the browser or to a syllable is no command', () => {
  expect(press({ key: 'f', code: 'KeyF', ctrlKey: true })).toBeNull();
  expect(press({ key: 'ㅓ', code: 'KeyJ', isComposing: true })).toBeNull();
});

test('Ctrl K and Cmd K open the finder in any keyboard layout', () => {
  const opens = (init: KeyboardEventInit) => opensFinder(new KeyboardEvent('keydown', init));
  expect(
    [
      { key: 'k', ctrlKey: true },
      { key: 'k', metaKey: true },
      { key: 'ㅏ', code: 'KeyK', ctrlKey: true },
    ].map(opens),
  ).toEqual([true, true, true]);
  expect(
    [{ key: 'k' }, { key: 't', code: 'KeyK', ctrlKey: true }, { key: 'K', ctrlKey: true, shiftKey: true }].map(opens),
  ).toEqual([false, false, false]);
});
