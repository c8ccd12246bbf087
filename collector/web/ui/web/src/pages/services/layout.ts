// Where the map puts its nodes and streams. Columns and order come from dagre; the streams are drawn by our own measures.
import { Graph, layout } from '@dagrejs/dagre';
import { refusedIn } from '../../lib/proxies';
import type { Graph as Services } from '../../lib/spans';

/** The drawing: as wide as the page of the design; a node is a stretch of line with its name on it. */
export const WIDE = 1272;
const NODE = 168;
const ROW = 80;
const TOP = 50;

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
}

export interface Map_ {
  nodes: Placed[];
  streams: Stream[];
  high: number;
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

export function place(graph: Services, troubled: string[]): Map_ {
  const nodes = drawnOf(graph, troubled);
  const names = new Set(nodes.map((node) => node.name));
  const edges = graph.edges.filter((edge) => edge.from !== edge.to && names.has(edge.from) && names.has(edge.to));
  const drawn = new Graph({ directed: true })
    .setGraph({ rankdir: 'LR', ranker: 'network-simplex', nodesep: 10, ranksep: 100 })
    .setDefaultEdgeLabel(() => ({}));
  for (const node of nodes) drawn.setNode(node.name, { width: NODE, height: 20 });
  for (const edge of edges) drawn.setEdge(edge.from, edge.to, { weight: 1 });
  layout(drawn);
  const at = (name: string) => drawn.node(name) as unknown as { x: number; y: number };
  const columns = [...new Set(nodes.map((node) => Math.round(at(node.name).x)))].sort((a, b) => a - b);
  const step = columns.length > 1 ? (WIDE - NODE) / (columns.length - 1) : 0;
  const most = Math.max(1, ...nodes.map((node) => node.requests));
  const thick = (requests: number) => Math.max(2, 11 * Math.sqrt(requests / most));
  const placed = new Map<string, Placed>();
  for (const [column, x] of columns.entries()) {
    const here = nodes.filter((node) => Math.round(at(node.name).x) === x).sort((a, b) => at(a.name).y - at(b.name).y);
    let free = 0;
    for (const node of here) {
      // As dagre has it, but on rows, and never over each other.
      const row = Math.max(free, Math.round(at(node.name).y / 32));
      free = row + 1;
      const wide = thick(node.requests);
      placed.set(node.name, {
        name: node.name,
        kind: node.kind,
        node,
        x: column * step,
        y: row,
        thick: wide,
        bad: badOf(node, wide),
      });
    }
  }
  const rows = [...new Set([...placed.values()].map((node) => node.y))].sort((a, b) => a - b);
  for (const node of placed.values()) node.y = TOP + rows.indexOf(node.y) * ROW;
  return {
    nodes: [...placed.values()],
    streams: edges.map((edge) =>
      stream(edge, placed.get(edge.from) as Placed, placed.get(edge.to) as Placed, thick(edge.requests)),
    ),
    high:
      TOP +
      Math.max(0, rows.length - 1) * ROW +
      (graph.edges.some((edge) => refusedIn(edge.proxy) > 0) ? 64 : nodes.some((node) => node.proxy) ? 48 : 32),
    left: graph.nodes.length - nodes.length,
  };
}

function badOf({ requests, errors }: { requests: number; errors: number }, wide: number): number {
  return errors > 0 ? Math.max(1, (errors / Math.max(1, requests)) * wide) : 0;
}

/** A band from one line to the next; its lower side fails. A call back to an earlier column leaves and comes from the ends. */
function stream(edge: Services['edges'][number], from: Placed, to: Placed, wide: number): Stream {
  const [x1, x2] = [from.x + NODE, to.x];
  const middle = x2 > x1 ? (x1 + x2) / 2 : x1 + 60;
  const back = x2 > x1 ? middle : x2 - 60;
  const leaves = Math.min(wide, from.thick);
  const comes = Math.min(wide, to.thick);
  // What goes up leaves at the upper side of the line, what goes down at its lower side.
  const top = to.y < from.y ? from.y : from.y + from.thick - leaves;
  const band = (over: number, under: number, left: number, right: number) =>
    `M${x1} ${over}C${middle} ${over} ${back} ${under} ${x2} ${under}V${under + right}C${back} ${under + right} ${middle} ${over + left} ${x1} ${over + left}Z`;
  const bad = badOf(edge, leaves);
  const badAtEnd = badOf(edge, comes);
  return {
    path: band(top, to.y, leaves, comes),
    bad: bad ? band(top + leaves - bad, to.y + comes - badAtEnd, bad, badAtEnd) : '',
  };
}
