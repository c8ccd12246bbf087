import { expect, test } from 'vitest';
import { achievedText, remainingText } from './slos';

test('a missed objective never looks met, and a spent budget never looks whole', () => {
  expect([99.89999, 99.9, 100].map((achieved) => achievedText(achieved, 99.9))).toEqual(['99.899%', '99.9%', '100%']);
  expect([100, 99.99, -0.01, -13233.3].map(remainingText)).toEqual(['100%', '99.9%', '-0.1%', '-13,234%']);
});
