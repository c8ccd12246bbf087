import { expect, test } from 'vitest';
import type { Span } from './spans';
import { causeOf, marks, matches, nextTry, ownWork, slowestOf, treeOf, visible } from './tree';

const span = (
  span_id: string,
  parent: string | null,
  start: number,
  length: number,
  more: Partial<Span> = {},
): Span => ({
  time: '',
  time_unix_nano: String(1_000_000_000_000_000_000n + BigInt(start)),
  duration_nano: length,
  sequence: '1',
  service: 'shop',
  name: span_id,
  trace_id: 't',
  span_id,
  ...(parent ? { parent_span_id: parent } : {}),
  ...more,
});
const failed = { status: 'error' as const };
const shop = () =>
  treeOf([
    span('charge', 'order', 20, 60, failed),
    span('root', null, 0, 100, failed),
    span('try 2', 'charge', 50, 20, { ...failed, name: 'POST card' }),
    span('order', 'root', 10, 80, failed),
    span('try 1', 'charge', 25, 20, { ...failed, name: 'POST card' }),
    span('stock', 'order', 12, 5),
  ]);

test('spans stand below their parents, by time, whatever order they came in', () => {
  const tree = shop();
  expect(tree.nodes.map((node) => `${node.depth} ${node.span.span_id}`)).toEqual([
    '0 root',
    '1 order',
    '2 stock',
    '2 charge',
    '3 try 1',
    '3 try 2',
  ]);
  expect(tree.length).toBe(100);
  expect(tree.nodes[0]?.below).toBe(5);
});

test('the failure began where no span below failed', () => {
  const tree = shop();
  expect(tree.nodes.filter((node) => node.failure === 'cause').map((node) => node.span.span_id)).toEqual([
    'try 1',
    'try 2',
  ]);
  expect(causeOf(tree)).toMatchObject({ first: { span: { span_id: 'try 1' } }, times: 2 });
  expect(nextTry(tree.byId.get('try 1') as never)).toEqual({ after: 5 });
  expect(nextTry(tree.byId.get('try 2') as never)).toBe('last');
});

test('a span works itself where no span below it runs', () => {
  const tree = shop();
  expect(ownWork(tree.byId.get('charge') as never)).toEqual([
    [20, 25],
    [45, 50],
    [70, 80],
  ]);
  expect(ownWork(tree.byId.get('stock') as never)).toEqual([[12, 17]]);
});

test('what made a trace slow is the span that worked most of its time by itself', () => {
  const tree = treeOf([
    span('root', null, 0, 100),
    span('order', 'root', 5, 90),
    span('select', 'order', 10, 80),
    span('log', 'order', 91, 2),
  ]);
  expect(slowestOf(tree)?.span.span_id).toBe('select');
  expect(
    slowestOf(treeOf([span('root', null, 0, 100), span('a', 'root', 0, 40), span('b', 'root', 40, 45)])),
  ).toBeNull();
});

test('missing parents and circles lose nothing and end', () => {
  const tree = treeOf([span('a', 'b', 0, 1), span('b', 'a', 0, 1), span('c', 'gone', 5, 1), span('d', 'd', 6, 1)]);
  expect(tree.nodes.map((node) => node.span.span_id).sort()).toEqual(['a', 'b', 'c', 'd']);
  expect(tree.orphans.map((node) => node.span.span_id)).toContain('c');
});

test('only errors keeps the way to them; folded spans hide all below', () => {
  const tree = shop();
  const ids = (folded: string[], onlyErrors: boolean) =>
    visible(tree, { folded: new Set(folded), onlyErrors }).map((node) => node.span.span_id);
  expect(ids([], true)).toEqual(['root', 'order', 'charge', 'try 1', 'try 2']);
  expect(ids(['order'], false)).toEqual(['root', 'order']);
});

test('ten thousand spans in one line below each other become a tree in no time', () => {
  const spans = Array.from({ length: 10_000 }, (_, index) =>
    span(String(index), index ? String(index - 1) : null, index, 10_000 - index),
  );
  const begun = performance.now();
  const tree = treeOf(spans);
  expect(tree.nodes.at(-1)?.depth).toBe(9_999);
  expect(performance.now() - begun).toBeLessThan(2_000);
});

test('a search looks at names, messages and attributes', () => {
  const node = treeOf([span('x', null, 0, 1, { attributes: { 'server.address': 'Cards.acme' } })]).nodes[0] as never;
  expect(matches(node, 'cards')).toBe(true);
  expect(matches(node, 'stock')).toBe(false);
});

test('an axis has round marks', () => {
  expect(marks(2.204e9)).toEqual([0, 5e8, 1e9, 1.5e9, 2e9]);
  expect(marks(1)).toContain(0);
});

test('spans without an id stay apart', () => {
  const without = (sequence: string) => ({ ...span('', 'root', 1, 2), sequence });
  expect(treeOf([span('root', null, 0, 10), without('1'), without('2')]).nodes).toHaveLength(3);
});
