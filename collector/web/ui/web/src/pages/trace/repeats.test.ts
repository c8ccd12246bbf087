import { expect, test } from 'vitest';
import type { Span } from '../../lib/spans';
import { treeOf, type Node } from '../../lib/tree';
import { isRepeat, repeatsIn, rowsOf } from './repeats';

const query = (table: string, id: number): Partial<Span> => ({
  attributes: { 'db.statement': `SELECT * FROM ${table} WHERE id = ${id}` },
});
const loop = (length: number) => Array.from({ length }, (_, index) => query('author', index));

/** The rows for children `0`, `1`, … of one root. */
function check(children: Partial<Span>[], { opened = [] as string[], chosen = 'root' } = {}): string {
  const base = { time: '', sequence: '1', service: 'shop', name: 'SELECT', trace_id: 't', duration_nano: 2 };
  const { nodes, byId } = treeOf([
    { ...base, span_id: 'root', time_unix_nano: '0' },
    ...children.map((more, index) => ({
      ...base,
      span_id: String(index),
      parent_span_id: 'root',
      time_unix_nano: String(index),
      ...more,
    })),
  ]);
  return rowsOf(nodes, repeatsIn(nodes), opened, byId.get(chosen) as Node)
    .map((row) => (isRepeat(row) ? `${row.spans.length}x=${row.total}` : row.span.span_id))
    .join(' ');
}

test('five or more alike siblings are one row, which can be opened', () => {
  expect(check(loop(4))).toBe('root 0 1 2 3');
  expect(check([query('book', 1), ...loop(5)])).toBe('root 0 5x=10');
  expect(check(loop(5), { opened: ['0'] })).toBe('root 5x=10 0 1 2 3 4');
});

test('a loop with two statements is two rows', () => {
  expect(check(loop(5).flatMap((one, index) => [one, query('book', index)]))).toBe('root 5x=10 5x=10');
});

test('a failed span, a selected span and a parent are never hidden', () => {
  expect(check([...loop(5), { ...query('author', 9), status: 'error' }])).toBe('root 5x=10 5');
  expect(check(loop(5), { chosen: '3' })).toBe('root 5x=10 3');
  expect(check([...loop(6), { parent_span_id: '5' }])).toBe('root 5x=10 5 6');
});
