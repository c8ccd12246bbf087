import { expect, test } from 'vitest';
import type { Graph } from '../../lib/spans';
import { ABOVE, LINE, NODE, place, type Placed } from './layout';

/** Whole numbers below a bound, the same ones for the same seed. */
function generator(seed: number): (bound: number) => number {
  let state = seed * 7919 + 1;
  return (bound) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % bound;
  };
}

function graphOf(names: string[], calls: [string, string][], random = generator(1)): Graph {
  const figures = () => ({ requests: 1 + random(1000), errors: random(3) === 0 ? 1 : 0 });
  return {
    nodes: names.map((name) => ({ name, kind: 'service', ...figures() })),
    edges: calls.map(([from, to]) => ({ from, to, ...figures() })),
  } as unknown as Graph;
}

/** Points along a path of absolute `M`, `L` and `C` commands. */
function pointsOf(path: string): [number, number][] {
  const points: [number, number][] = [];
  for (const [, command, list = ''] of path.matchAll(/([A-Z])([^A-Z]*)/g)) {
    const numbers = list.trim().split(' ').map(Number);
    const [x = 0, y = 0] = points.at(-1) ?? [];
    if (command === 'Z') continue;
    expect('MLC').toContain(command);
    const controls = command === 'M' ? numbers : [x, y, ...numbers];
    for (let step = 0; step <= 24; step += 1) points.push(along(controls, step / 24));
  }
  return points;
}

/** A point of a Bézier curve of any degree, by De Casteljau's algorithm. */
function along(controls: number[], share: number): [number, number] {
  if (controls.length === 2) return controls as [number, number];
  const reduced = controls.slice(2).map((next, index) => (controls[index] ?? 0) * (1 - share) + next * share);
  return along(reduced, share);
}

const linesOf = (name: string) => 1 + (name.length % 3);
const covers = ({ name, x, y, thick }: Placed, [left, top]: [number, number]) =>
  left > x + 0.5 && left < x + NODE - 0.5 && top > y - ABOVE && top < y + thick + linesOf(name) * LINE;

test('no call passes through a service, with its name and figures, and no two services overlap', () => {
  for (let seed = 1; seed <= 60; seed += 1) {
    const random = generator(seed);
    const names = Array.from({ length: 3 + random(12) }, (_, index) => `${index}${'x'.repeat(random(3))}`);
    const pick = () => names[random(names.length)] ?? '';
    const pairs = new Set(Array.from({ length: names.length + random(names.length + 1) }, () => `${pick()} ${pick()}`));
    const calls = [...pairs].map((pair) => pair.split(' ') as [string, string]);
    const { nodes, streams, wide, top, bottom } = place(graphOf(names, calls, random), [], linesOf);
    expect(streams, `seed ${seed}`).toHaveLength(calls.filter(([from, to]) => from !== to).length);
    const points = streams.flatMap(({ path, bad }) => [...pointsOf(path), ...pointsOf(bad)]);
    const crossed = nodes.filter((node) => points.some((point) => covers(node, point)));
    const overlapped = nodes.filter((node) =>
      nodes.some((other) => other !== node && covers(node, [other.x + 1, other.y - ABOVE + 1])),
    );
    const outside = points.filter(([x, y]) => !(x >= -0.1 && x <= wide + 0.1 && y >= top && y <= bottom));
    expect([crossed, overlapped, outside], `seed ${seed}`).toEqual([[], [], []]);
  }
});

test('a call back to an earlier column has an arrow at its callee', () => {
  const calls: [string, string][] = [
    ['orders', 'pricing'],
    ['pricing', 'stock'],
    ['stock', 'orders'],
  ];
  const { nodes, streams } = place(graphOf(['orders', 'pricing', 'stock'], calls), []);
  const back = streams.filter(({ arrow }) => arrow);
  expect(back).toHaveLength(1);
  expect(pointsOf(back[0]?.arrow ?? '')[0]?.[0]).toBe((nodes.find(({ x }) => x === 0)?.x ?? NaN) + NODE);
});
