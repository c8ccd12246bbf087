import { expect, test } from 'vitest';
import { bytes } from '../../frame/figures';
import type { Details } from '../../lib/infrastructure';
import type { Measured } from '../../lib/samples';
import { workloadColumns } from './advice';
import { arranged, shortNames } from './curves';
import { problemsOf } from './details';
import { cores, usageText } from './figures';

const times = [0, 60, 120];
const series = (pod: string, values: (number | null)[], container = 'app'): Measured => ({
  metric: { pod, container },
  values: values.flatMap((value, index): [number, string][] => (value === null ? [] : [[index * 60, String(value)]])),
});
const queries = ['container_memory', 'container_memory_limit'].map((measurement) => ({
  measurement,
  q: '',
  q_lasting: '',
  legend: ['pod', 'container'],
}));

test('a chart keeps its eight highest lines, and the limits of those as few lines as they allow', () => {
  const used = Array.from({ length: 11 }, (_, index) =>
    series(`p${String(index).padStart(2, '0')}`, [index, NaN, null]),
  );
  const limits = [
    series('p10', [512, null, null]),
    series('p09', [null, 512, 512]),
    series('p08', [64, 64, 64]),
    series('p00', [1, 1, 1]),
  ];
  const { lines, left } = arranged(queries, [used, limits], times);
  expect(left).toBe(3);
  expect(shortNames(lines)).toEqual(['p03', 'p04', 'p05', 'p06', 'p07', 'p08', 'p09', 'p10', '', '']);
  expect(lines.slice(7).map(({ values }) => values)).toEqual([
    [10, null, null],
    [512, 512, 512],
    [64, 64, 64],
  ]);
});

test('the lines of one pod are named by their containers, and limits are drawn without any usage', () => {
  const { lines } = arranged(queries, [[series('a', [1]), series('a', [2], 'proxy')], []], times);
  expect(shortNames(lines)).toEqual(['app', 'proxy']);
  expect(arranged(queries, [[], [series('a', [5, 5, 5])]], times).lines).toMatchObject([{ isBound: true }]);
});

test('the lines of a workload lose the words that all its pods begin with', () => {
  const names = (...pods: string[]) =>
    shortNames(arranged(queries, [pods.map((pod) => series(pod, [1])), []], times).lines);
  expect(names('cart-7d9c-abcde', 'cart-7d9c-abxyz')).toEqual(['…-abcde', '…-abxyz']);
  expect(names('cart-7d9c-abcde', 'cart-7d9f-abxyz')).toEqual(['…-7d9c-abcde', '…-7d9f-abxyz']);
});

test('usage says as much as is known', () => {
  expect([0, 0.0004, 0.25, 0.9999, 1.5, 12.34].map(cores)).toEqual([
    '0m',
    '0.4m',
    '250m',
    '1 core',
    '1.5 cores',
    '12.3 cores',
  ]);
  const usage = (used: number | null, limit: number | null) => usageText({ used, limit, highest_ratio: null }, bytes);
  expect([usage(1024, 2048), usage(1024, null), usage(null, 2048), usage(null, null)]).toEqual([
    '1 KiB of 2 KiB',
    '1 KiB',
    'limit 2 KiB',
    '',
  ]);
});

test('the reason of restarts is missed only where something has restarted', () => {
  expect(workloadColumns([{ restarts: 0 }, { restarts: null }])).not.toContain('termination_reason');
  expect(workloadColumns([{ restarts: 0 }, { restarts: 2 }])).toContain('termination_reason');
});

test('a pod has the problems that name it, and those of its node', () => {
  const details = {
    host: { problems: [{ kind: 'disk' }] },
    workload: {
      problems: [
        { kind: 'crash_loop', pods: ['b'] },
        { kind: 'rollout', pods: ['a'] },
      ],
    },
    pods: [{ name: 'a' }],
  } as unknown as Details;
  const kinds = (kind: 'host' | 'workload' | 'pod') => problemsOf(kind, details).map((problem) => problem.kind);
  expect([kinds('pod'), kinds('workload'), kinds('host')]).toEqual([
    ['rollout', 'disk'],
    ['crash_loop', 'rollout'],
    ['disk'],
  ]);
});
