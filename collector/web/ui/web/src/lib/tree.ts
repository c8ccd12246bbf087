// The spans of a trace as a tree, in the order in which they are drawn. The server sends each span once, with an id of its own. A
// span whose parent is missing is a root of its own and is counted, and times are drawn as they were sent.
import type { Span } from './spans';
import conventions from './conventions.json';

export interface Node {
  span: Span;
  /** Nanoseconds after the beginning of the trace. */
  start: number;
  end: number;
  depth: number;
  parent: Node | null;
  children: Node[];
  /** Spans below it. */
  below: number;
  /** The failure began here, was passed on, or there is none. */
  failure: 'cause' | 'passed' | null;
}

export interface Tree {
  /** All spans, parents before children, by time. */
  nodes: Node[];
  byId: Map<string, Node>;
  /** From the first beginning to the last end, in nanoseconds. */
  length: number;
  /** When the trace began, in nanoseconds since 1970. */
  begun: bigint;
  /** Spans that name a parent which is not there. */
  orphans: Node[];
}

export function treeOf(spans: Span[]): Tree {
  const begun = spans.reduce(
    (least, span) => (BigInt(span.time_unix_nano) < least ? BigInt(span.time_unix_nano) : least),
    BigInt(spans[0]?.time_unix_nano ?? 0),
  );
  const byId = new Map<string, Node>();
  for (const sent of spans) {
    // One that came without an id, or with one that means nothing, is distinguished by its place in the store.
    const span = sent.span_id ? sent : { ...sent, span_id: `#${sent.id ?? sent.sequence}` };
    const start = Number(BigInt(span.time_unix_nano) - begun);
    byId.set(span.span_id, {
      span,
      start,
      end: start + Math.max(0, span.duration_nano),
      depth: 0,
      parent: null,
      children: [],
      below: 0,
      failure: null,
    });
  }
  const roots: Node[] = [];
  const orphans: Node[] = [];
  for (const node of byId.values()) {
    const parent = node.span.parent_span_id ? byId.get(node.span.parent_span_id) : undefined;
    if (parent && parent !== node) {
      node.parent = parent;
      parent.children.push(node);
    } else {
      roots.push(node);
      if (node.span.parent_span_id) orphans.push(node);
    }
  }
  const byTime = (a: Node, b: Node) => a.start - b.start || b.end - a.end;
  // The root first, whatever the clocks of orphans say.
  const isOrphan = new Set(orphans);
  roots.sort((a, b) => Number(isOrphan.has(a)) - Number(isOrphan.has(b)) || byTime(a, b));
  const nodes: Node[] = [];
  const seen = new Set<Node>();
  const walk = (from: Node[]) => {
    const open = from.toReversed();
    for (let node = open.pop(); node; node = open.pop()) {
      nodes.push(node);
      seen.add(node);
      node.children.sort(byTime);
      for (const child of node.children.toReversed()) {
        child.depth = node.depth + 1;
        open.push(child);
      }
    }
  };
  walk(roots);
  // What no root leads to names its parents in a circle, which is cut at its first span.
  for (const node of [...byId.values()].sort(byTime)) {
    if (seen.has(node)) continue;
    if (node.parent) node.parent.children = node.parent.children.filter((child) => child !== node);
    node.parent = null;
    orphans.push(node);
    walk([node]);
  }
  for (const node of nodes.toReversed()) {
    node.below = node.children.reduce((sum, child) => sum + 1 + child.below, 0);
    if (node.span.status === 'error') node.failure = node.children.some((child) => child.failure) ? 'passed' : 'cause';
  }
  return { nodes, byId, begun, orphans, length: Math.max(1, ...boundsOf(nodes)) };
}

function boundsOf(nodes: Node[]): number[] {
  // A spread of many thousand arguments is too much for some engines.
  return [nodes.reduce((most, node) => Math.max(most, node.end), 0)];
}

/** The stretches in which a span works itself, not waiting for the spans below it. */
export function ownWork(node: Node): [number, number][] {
  const out: [number, number][] = [];
  let at = node.start;
  for (const child of node.children) {
    if (child.start > at) out.push([at, Math.min(child.start, node.end)]);
    at = Math.max(at, child.end);
    if (at >= node.end) break;
  }
  if (at < node.end || node.start === node.end) out.push([at, node.end]);
  return out;
}

/** The span that worked longest by itself, when that is most of the time of the trace: what made it slow. */
export function slowestOf(tree: Tree): Node | null {
  const worked = (node: Node) => ownWork(node).reduce((sum, [from, to]) => sum + to - from, 0);
  const [first, time] = tree.nodes.reduce<[Node | null, number]>(
    (most, node) => {
      const own = worked(node);
      return own > most[1] ? [node, own] : most;
    },
    [null, 0],
  );
  return first && time > (tree.nodes[0] as Node).span.duration_nano / 2 ? first : null;
}

export interface Wanted {
  /** Span ids whose children are folded away. */
  folded: Set<string>;
  onlyErrors: boolean;
  /** Only spans that run in this time, in nanoseconds after the beginning. */
  zoom?: { from: number; to: number };
}

/** The spans that are drawn. Above a wanted span all are kept, so that its way can be seen. */
export function visible(tree: Tree, { folded, onlyErrors, zoom = { from: 0, to: Infinity } }: Wanted): Node[] {
  const kept = new Set<Node>();
  for (const node of tree.nodes) {
    if ((onlyErrors && !node.failure) || node.end < zoom.from || node.start > zoom.to) continue;
    for (let at: Node | null = node; at && !kept.has(at); at = at.parent) kept.add(at);
  }
  const hidden = new Set<Node>();
  return tree.nodes.filter((node) => {
    if (node.parent && (hidden.has(node.parent) || folded.has(node.parent.span.span_id))) {
      hidden.add(node);
      return false;
    }
    return kept.has(node);
  });
}

/** Whether a span has the text in its name, service, status or attributes. */
export function matches({ span }: Node, text: string): boolean {
  const wanted = text.toLowerCase();
  const has = (value: unknown) =>
    value !== undefined && (typeof value === 'string' ? value : JSON.stringify(value)).toLowerCase().includes(wanted);
  return [span.name, span.service, span.status_message, span.span_id, span.attributes, span.events].some(has);
}

export interface Cause {
  first: Node;
  /** How often this failure repeats: the attempts of one call. */
  times: number;
}

/** Where the failure of a trace began: the first cause, and how often the same was tried. */
export function causeOf(tree: Tree): Cause | null {
  const causes = tree.nodes.filter((node) => node.failure === 'cause').sort((a, b) => a.start - b.start);
  // A cause outside the failing root's branch is unrelated; prefer one that was propagated.
  const first = causes.find((node) => node.parent?.failure) ?? causes[0];
  if (!first) return null;
  const isSame = (node: Node) =>
    node.parent === first.parent && node.span.name === first.span.name && node.span.service === first.span.service;
  return { first, times: causes.filter(isSame).length };
}

/** The HTTP status of a span's response; 0 without one. */
export const httpStatusOf = (span: Span) =>
  Number(conventions.httpStatus.map((key) => span.attributes?.[key]).find((status) => status != null) ?? 0);

/** The next try of the same call behind a failed one, and how long it waited. */
export function nextTry(node: Node): { after: number } | 'last' | null {
  if (node.failure !== 'cause' || !node.parent) return null;
  const same = node.parent.children.filter(
    (other) => other.span.name === node.span.name && other.span.service === node.span.service,
  );
  if (same.length < 2) return null;
  const next = same[same.indexOf(node) + 1];
  return next ? { after: next.start - node.end } : 'last';
}

/** Round marks for an axis of this length in nanoseconds. */
export function marks(length: number): number[] {
  const rough = length / 5;
  const power = 10 ** Math.floor(Math.log10(Math.max(1, rough)));
  const step = [1, 2, 5, 10].map((times) => times * power).find((wide) => wide >= rough) ?? 10 * power;
  return Array.from({ length: Math.floor(length / step) + 1 }, (_, index) => index * step);
}
