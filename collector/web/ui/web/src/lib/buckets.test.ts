import { expect, test } from 'vitest';
import { countIn, edgesOf, ofClassic, ofNative, quantile, strength, together, type Distribution } from './buckets';

type Written = [lower: number | string, upper: number | string, count: number];

const native = (...buckets: Written[]) =>
  ofNative({}, [{ buckets: buckets.map(([lower, upper, count]) => [0, `${lower}`, `${upper}`, `${count}`]) }]);
const at = (scale: number, index: number, count: number): Written => [
  2 ** ((index - 1) / 2 ** scale),
  2 ** (index / 2 ** scale),
  count,
];
const percentile = (share: number, { columns, isExponential }: Distribution) =>
  quantile(share, columns[0] ?? [], isExponential);

function rows(of: Distribution): number[] {
  const edges = edgesOf(of);
  return edges.slice(1).map((_, row) => countIn(of.columns[0] ?? [], edges, row, of.isExponential));
}

test('percentiles are those of histogram_quantile: on a log scale in exponential buckets, and else linear', () => {
  expect(percentile(0.5, native([1, 2, 10]))).toBeCloseTo(Math.SQRT2);
  expect(percentile(0.5, native([-2, -1, 10]))).toBeCloseTo(-Math.SQRT2);
  expect(percentile(0.25, native([-0.5, 0.5, 2], [1, 2, 2]))).toBeCloseTo(0.25);
  expect(percentile(0.6, native([-2, -1, 1], [0, 0, 8], [1, 2, 1]))).toBe(0);
  const custom = native(['-Inf', 0.1, 2], [0.1, 0.3, 6], [0.3, '+Inf', 2]);
  expect([0.1, 0.5, 0.99].map((share) => percentile(share, custom)?.toFixed(3))).toEqual(['0.050', '0.200', '0.300']);
  expect(percentile(0.5, native())).toBeNull();
});

test('hundreds of buckets become a few rows on a log scale, and no observation is lost or split', () => {
  const many = native(...Array.from({ length: 700 }, (_, index) => at(6, index - 600, 3)));
  expect(edgesOf(many).map(Math.log2)).toEqual(Array.from({ length: 13 }, (_, index) => index - 10));
  expect(rows(many)).toEqual([25 * 3, ...Array<number>(10).fill(64 * 3), 35 * 3]);
});

test('distant buckets keep their distance', () => {
  expect(rows(native(at(3, -80, 5), at(3, 8, 1)))).toEqual([5, ...Array<number>(10).fill(0), 1]);
});

test('negative buckets lie below the zero bucket, which has a row of its own', () => {
  const both = native([-4, -2, 1], [-0.75, 0.75, 7], [0.75, 1, 2], [2, 4, 3]);
  expect([edgesOf(both), rows(both)]).toEqual([
    [-4, -2, 0.75, 1, 2, 4],
    [1, 7, 2, 0, 3],
  ]);
  expect([edgesOf(native([0, 0, 4], [1, 2, 1])), rows(native([0, 0, 4], [1, 2, 1]))]).toEqual([
    [0, 1, 2],
    [4, 1],
  ]);
  expect(rows(native([0, 0, 4]))).toEqual([4]);
  expect(edgesOf(native())).toEqual([]);
});

test('series of different scales add up in the rows of the coarsest', () => {
  const sum = together([native(at(0, 1, 4)), native(at(3, 2, 1), at(3, 9, 2))]);
  expect([edgesOf(sum), rows(sum)]).toEqual([
    [1, 2, 4],
    [5, 2],
  ]);
});

test('classic buckets are distinguished from other series, and counted one by one', () => {
  const line = (labels: Record<string, string>, value: number) => ({ labels, values: [value, null] });
  const lines = [
    line({ le: '+Inf' }, 9),
    line({ le: '10' }, 4),
    line({ le: '5' }, 4),
    line({ le: '1' }, 0),
    line({ le: '1', job: 'a' }, 3),
    line({}, 1),
  ];
  const {
    distributions: [found],
    others,
  } = ofClassic(lines);
  expect(others).toEqual(lines.slice(4));
  expect(found && [edgesOf(found), rows(found), found.columns[1]]).toEqual([[1, 5, 10, Infinity], [4, 0, 5], []]);
});

test('hundreds of custom bounds are joined, but not with the bucket that has no end', () => {
  const many = native(...Array.from({ length: 300 }, (_, index): Written => [index + 1, index + 2, 1]), [
    301,
    '+Inf',
    9,
  ]);
  expect(rows(many)).toEqual([...Array<number>(15).fill(19), 15, 9]);
});

test('one observation among a million is visible', () => {
  expect([0, 1, 200_000, 1e6].map((count) => strength(count, 1e6))).toEqual([0, 1, 2, 4]);
});
