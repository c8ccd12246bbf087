import { expect, test } from 'vitest';
import { bytes, count, duration, share, short, spelled } from './figures';
import { setLanguage } from './texts';

test('figures have three digits that count, and their unit', () => {
  setLanguage('en');
  expect([0, 900, 1500, 480e6, 2.2e9, 12.34e9, 24.01e9, 200e9, 7320e9].map(duration)).toEqual([
    '0 ns',
    '900 ns',
    '1.5 µs',
    '480 ms',
    '2.20 s',
    '12.3 s',
    '24 s',
    '3 min 20 s',
    '2 h 2 min',
  ]);
  expect([0, 0.00001, 0.156, 0.94, 0.99999, 1].map(share)).toEqual(['0%', '< 0.1%', '15.6%', '94%', '> 99.9%', '100%']);
  expect([0, 0.333, 7.9, 14.23, 2310.4].map(short)).toEqual(['0', '0.333', '7.90', '14.2', '2,310']);
  expect(bytes(1.5 * 1024 ** 3)).toBe('1.50 GiB');
  expect(count(47660)).toBe('47,660');
  setLanguage('ko');
  expect([200e9, 7320e9].map(duration)).toEqual(['3분 20초', '2시간 2분']);
  setLanguage('en');
});

test('a small figure keeps its significant digits', () => {
  expect([0.0035, 0.0004, -0.00001234, 1.5e-9, 2e21].map(short)).toEqual([
    '0.0035',
    '0.0004',
    '-0.0000123',
    '1.5E-9',
    '2E21',
  ]);
  expect(duration(0.25)).toBe('0.25 ns');
  expect(bytes(-2048)).toBe('-2 KiB');
});

test('a range has the units of the language', () => {
  expect(['3h', '1h30m', '1d'].map(spelled)).toEqual(['3 hours', '1 hour 30 min', '1 day']);
  setLanguage('ko');
  expect([spelled('3h'), spelled('1h30m'), duration(2.2e9)]).toEqual(['3시간', '1시간 30분', '2.20초']);
  setLanguage('en');
});
