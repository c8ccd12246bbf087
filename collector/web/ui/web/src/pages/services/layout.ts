// Where the map puts its nodes and streams. dagre gives the columns, and within each column the heights of its nodes and of the streams
// that pass it. A stream is level within a column and bends only between two, so it never touches a node on its way.
import { Graph, layout } from '@dagrejs/dagre';
import type { Graph as Services } from '../../lib/spans';

/** The drawing: as wide as the page of the design; a node is a stretch of line with its name on it. */
const WIDE = 1272;
export const NODE = 168;
/** The room of a node's name above its line, and of each line of figures below it. */
export const ABOVE = 20;
export const LINE = 15;
const THICK_MAX = 11;
/** The least room between two columns. A map with many columns is wider, and is scaled down. */
const GAP_MIN = 40;
const MARGIN = 8;
/** A call back to an earlier column is a thin line with an arrow. */
const BACK_THICK = 2;
const ARROW = 8;

export interface Placed {
  name: string;
  kind: Services['nodes'][number]['kind'];
  x: number;
  y: number;
  /** Thickness of the line, and of its failing lower side. */
  thick: number;
  bad: number;
  node: Services['nodes'][number];
}

export interface Stream {
  path: string;
  bad: string;
  /** Empty for a call to a later column. */
  arrow: string;
}

export interface Map_ {
  nodes: Placed[];
  streams: Stream[];
  wide: number;
  /** A stream may pass above all nodes, where heights are negative. */
  top: number;
  bottom: number;
  /** The nodes that are not drawn. */
  left: number;
}

/** A graph with more services than this is too high to show whole. */
const SERVICES_MAX = 30;
/** The same for services together with what they call. */
const NODES_MAX = 40;
/** Of a larger one, this many nodes in trouble are drawn, each with this many callers and callees. */
const CENTRES = 3;
const NEIGHBOURS = 2;

type Node = Services['nodes'][number];
type Edge = Services['edges'][number];

interface Point {
  x: number;
  y: number;
}

/** A cut through a stream: its upper side and its thickness. */
interface Section extends Point {
  thick: number;
}

/** The nodes that are drawn: all, or the first of those in `troubled` with their neighbours; without any trouble, the busiest. */
export function drawnOf({ nodes, edges }: Services, troubled: string[]): Node[] {
  const busiest = nodes.toSorted((a, b) => b.requests - a.requests);
  if (nodes.length <= NODES_MAX && nodes.filter(({ kind }) => kind === 'service').length <= SERVICES_MAX)
    return busiest;
  const known = troubled.filter((name) => nodes.some((node) => node.name === name));
  const centres = [...new Set(known.length > 0 ? known : busiest.map(({ name }) => name))].slice(0, CENTRES);
  const significant = edges
    .filter(({ from, to }) => from !== to)
    .sort((a, b) => b.errors - a.errors || b.requests - a.requests);
  const names = new Set(
    centres.flatMap((name) => [
      name,
      ...significant
        .filter(({ to }) => to === name)
        .slice(0, NEIGHBOURS)
        .map(({ from }) => from),
      ...significant
        .filter(({ from }) => from === name)
        .slice(0, NEIGHBOURS)
        .map(({ to }) => to),
    ]),
  );
  return busiest.filter(({ name }) => names.has(name));
}

/** `linesOf` gives the number of lines that are written below a node. */
export function place(graph: Services, troubled: string[], linesOf: (name: string) => number = () => 1): Map_ {
  const nodes = drawnOf(graph, troubled);
  const ids = new Map(nodes.map(({ name }, index) => [name, `n${index}`]));
  const idOf = (name: string) => ids.get(name) ?? '';
  const edges = graph.edges.filter(({ from, to }) => from !== to && ids.has(from) && ids.has(to));
  const heightOf = (name: string) => ABOVE + THICK_MAX + linesOf(name) * LINE + 4;
  const drawn = new Graph({ directed: true })
    .setGraph({ rankdir: 'LR', nodesep: 10, edgesep: THICK_MAX + 3, ranksep: 100, marginy: MARGIN })
    .setDefaultEdgeLabel(() => ({}));
  for (const { name } of nodes) drawn.setNode(idOf(name), { width: NODE, height: heightOf(name) });
  for (const { from, to } of edges) drawn.setEdge(idOf(from), idOf(to), { weight: 1 });
  layout(drawn);

  const centreOf = (name: string) => drawn.node(idOf(name)) as unknown as Point;
  const columns = [...new Set(nodes.map(({ name }) => Math.round(centreOf(name).x)))].sort((a, b) => a - b);
  const columnOf = ({ x }: Point) => columns.indexOf(Math.round(x));
  const wide = Math.max(WIDE, columns.length * (NODE + GAP_MIN) - GAP_MIN);
  const step = columns.length > 1 ? (wide - NODE) / (columns.length - 1) : 0;
  const most = Math.max(1, ...nodes.map((node) => node.requests));
  const thickOf = (requests: number) => Math.max(2, THICK_MAX * Math.sqrt(Math.min(1, requests / most)));
  const placed = new Map(
    nodes.map((node): [string, Placed] => {
      const { name, kind } = node;
      const thick = thickOf(node.requests);
      const x = columnOf(centreOf(name)) * step;
      const y = centreOf(name).y - heightOf(name) / 2 + ABOVE;
      return [name, { name, kind, node, x, y, thick, bad: badOf(node, thick) }];
    }),
  );

  let top = 0;
  let bottom = Math.max(0, ...nodes.map(({ name }) => centreOf(name).y + heightOf(name) / 2));
  const streams = edges.map((edge) => {
    const ends = [edge.from, edge.to].map((name) => columnOf(centreOf(name)));
    const { points } = drawn.edge(idOf(edge.from), idOf(edge.to)) as unknown as { points: Point[] };
    const passing = points.filter(
      (point) => columnOf(point) > Math.min(...ends) && columnOf(point) < Math.max(...ends),
    );
    const lanes = passing.map((point) => ({ x: columnOf(point) * step, y: point.y })).sort((a, b) => a.x - b.x);
    top = Math.min(top, ...lanes.map(({ y }) => y - THICK_MAX));
    bottom = Math.max(bottom, ...lanes.map(({ y }) => y + THICK_MAX));
    const from = placed.get(edge.from) as Placed;
    const to = placed.get(edge.to) as Placed;
    return to.x > from.x ? forward(edge, from, to, lanes, thickOf(edge.requests)) : backward(edge, from, to, lanes);
  });
  return {
    nodes: [...placed.values()],
    streams,
    wide,
    top,
    bottom: bottom + MARGIN,
    left: graph.nodes.length - nodes.length,
  };
}

function badOf({ requests, errors }: { requests: number; errors: number }, wide: number): number {
  return errors > 0 ? Math.max(1, (errors / Math.max(1, requests)) * wide) : 0;
}

/** The sections at both sides of each column that a stream passes. */
function through(lanes: Point[], thick: number): Section[] {
  return lanes.flatMap(({ x, y }) => [x, x + NODE].map((side) => ({ x: side, y: y - thick / 2, thick })));
}

/** A band from one line to another; its lower side fails. */
function forward(edge: Edge, from: Placed, to: Placed, lanes: Point[], thick: number): Stream {
  const leaves = Math.min(thick, from.thick);
  // What goes up leaves at the upper side of the line, what goes down at its lower side.
  const top = (lanes[0] ?? to).y < from.y ? from.y : from.y + from.thick - leaves;
  const sections = [
    { x: from.x + NODE, y: top, thick: leaves },
    ...through(lanes, thick),
    { x: to.x, y: to.y, thick: Math.min(thick, to.thick) },
  ];
  return { path: band(sections), bad: failing(edge, sections), arrow: '' };
}

/** A thin band from the left end of the caller to the right end of the callee. It keeps below their lines, apart from a call the other way. */
function backward(edge: Edge, from: Placed, to: Placed, lanes: Point[]): Stream {
  const below = ({ y, thick }: Placed) => y + thick + ARROW / 2;
  const tip = { x: to.x + NODE, y: below(to) + BACK_THICK / 2 };
  const sections = [
    { x: tip.x + ARROW, y: below(to), thick: BACK_THICK },
    ...through(lanes, BACK_THICK),
    { x: from.x, y: below(from), thick: BACK_THICK },
  ];
  const corners = [-1, 1].map((side) => `L${tip.x + ARROW} ${tip.y + (side * ARROW) / 2}`);
  return { path: band(sections), bad: failing(edge, sections), arrow: `M${tip.x} ${tip.y}${corners.join('')}Z` };
}

function failing(edge: Edge, sections: Section[]): string {
  if (edge.errors === 0) return '';
  return band(sections.map(({ x, y, thick }) => ({ x, y: y + thick - badOf(edge, thick), thick: badOf(edge, thick) })));
}

/** The outline through sections that go from left to right. */
function band(sections: Section[]): string {
  const lower = sections.map(({ x, y, thick }) => ({ x, y: y + thick })).reverse();
  return `M${curve(sections)}L${curve(lower)}Z`;
}

function curve(points: Point[]): string {
  const pair = (x: number, y: number) => `${x.toFixed(1)} ${y.toFixed(1)}`;
  const pieces = points.map(({ x, y }, index) => {
    const before = points[index - 1];
    if (!before) return pair(x, y);
    const middle = (before.x + x) / 2;
    return `C${pair(middle, before.y)} ${pair(middle, y)} ${pair(x, y)}`;
  });
  return pieces.join('');
}
