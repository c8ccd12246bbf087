import { expect, test } from 'vitest';
import { colourOf, coloursAmong } from './services';

test('a service has its colour whatever was seen before it, and neighbours in a trace differ', () => {
  const names = ['gateway', 'checkout', 'cart', 'payment', 'stock'];
  const first = names.map(colourOf);
  expect(new Set(first).size).toBe(5);
  for (let other = 0; other < 100; other += 1) expect(colourOf(`service-${other}`)).toMatch(/^s[1-5]$/);
  expect(names.toReversed().map(colourOf)).toEqual(first.toReversed());
  expect(colourOf(undefined)).toBe('s6');
});

test('services of one trace share a colour only when all five are taken, and then not with a neighbour', () => {
  const names = Array.from({ length: 40 }, (_, index) => `service-${index}`);
  for (let first = 0; first < 30; first += 1) {
    const [five, six] = [5, 6].map((count) => names.slice(first, first + count)) as [string[], string[]];
    expect(new Set(five.map(coloursAmong(five))).size).toBe(5);
    const colours = six.map(coloursAmong(six));
    expect(colours.filter((colour, index) => colour === colours[index - 1])).toEqual([]);
    expect(colours[0]).toBe(colourOf(six[0]));
  }
});
