import { expect, test } from 'vitest';
import { csvOf, forSpreadsheet } from './csv';

test('fields are quoted where they must be, and no text becomes a formula', () => {
  expect(csvOf([['a,b', 'say "hi"', null, -1.5, '=1+1', '＝1', '-1-1', { a: 1 }]])).toContain(
    '"a,b","say ""hi""",,-1.5,\'=1+1,\'＝1,\'-1-1,"{""a"":1}"\r\n',
  );
});

test('a file begins with a byte order mark, and a negative number in a text stays a number', () => {
  expect(csvOf([['결제', '-5']])).toBe('\ufeff결제,-5\r\n');
});

test('a column has one unit, and times are those of the zone', () => {
  const rows = [
    ['2027-01-04T15:00:00Z', '60s', '2KiB', '5m'],
    ['2027-01-05T15:00:00.25Z', '1.64s', null, 'soon'],
    ['2027-01-06T15:00:00Z', '-75ms', '1MB', '5m'],
  ];
  expect(forSpreadsheet(['time', 'p95(duration)', 'size', 'note'], rows, 'Asia/Seoul')).toEqual([
    ['time (Asia/Seoul)', 'p95(duration) (seconds)', 'size (bytes)', 'note'],
    ['2027-01-05 00:00:00', 60, 2048, '5m'],
    ['2027-01-06 00:00:00.250', 1.64, null, 'soon'],
    ['2027-01-07 00:00:00', -0.075, 1_000_000, '5m'],
  ]);
});
