import { expect, test } from 'vitest';
import { excerptOf } from './stack-trace';

const stack = (first: string, length: number) => [first, ...Array.from({ length: length - 1 }, () => '  frame')];
const PYTHON = 'Traceback (most recent call last):';

test('a Python traceback opens at its end, and other stack traces at their start', () => {
  expect(excerptOf(stack(PYTHON, 40))).toEqual({ from: 32, to: 40 });
  expect(excerptOf(['Internal Server Error', ...stack(PYTHON, 39)])).toEqual({ from: 32, to: 40 });
  expect(excerptOf(stack('java.lang.IllegalStateException', 40))).toEqual({ from: 0, to: 8 });
});

test('the marked line is always shown', () => {
  for (let marked = 0; marked < 40; marked += 1) {
    const { from, to } = excerptOf(stack(PYTHON, 40), marked);
    expect([from <= marked, marked < to, to - from <= 10]).toEqual([true, true, true]);
  }
});

test('one or two lines are not folded', () => {
  expect(excerptOf(stack(PYTHON, 10))).toEqual({ from: 0, to: 10 });
  expect(excerptOf(stack('Error', 10))).toEqual({ from: 0, to: 10 });
});
