// Folds sibling spans that do the same, such as the queries of a loop, into one row of the waterfall.
//
// Always true: a failed span is in no fold, and the selected span has a row of its own.
import { statementOf, withoutValues } from '../../lib/statement';
import type { Node } from '../../lib/tree';

const REPEATS_MIN = 5;

export interface Repeat {
  /** The id of its first span. */
  id: string;
  spans: [Node, ...Node[]];
  /** The sum of their durations, in nanoseconds. */
  total: number;
}

export const isRepeat = (row: Node | Repeat): row is Repeat => 'spans' in row;

/** The repeat of each span that is in one. */
export function repeatsIn(nodes: Node[]): Map<Node, Repeat> {
  const alike = new Map<string, Repeat>();
  for (const node of nodes) {
    const { span, parent } = node;
    if (!parent || node.failure || node.children.length > 0) continue;
    const key = JSON.stringify([parent.span.span_id, span.service, span.name, withoutValues(statementOf(span))]);
    const repeat = alike.get(key);
    if (repeat) {
      repeat.spans.push(node);
      repeat.total += node.end - node.start;
    } else {
      alike.set(key, { id: span.span_id, spans: [node], total: node.end - node.start });
    }
  }
  const repeats = [...alike.values()].filter(({ spans }) => spans.length >= REPEATS_MIN);
  return new Map(repeats.flatMap((repeat) => repeat.spans.map((node) => [node, repeat])));
}

/** The rows to draw. A repeat stands where its first span does; `opened` has the ids of those whose spans are drawn too. */
export function rowsOf(nodes: Node[], repeats: Map<Node, Repeat>, opened: string[], chosen: Node): (Node | Repeat)[] {
  return nodes.flatMap((node) => {
    const repeat = repeats.get(node);
    const isDrawn = !repeat || node === chosen || opened.includes(repeat.id);
    return [...(repeat?.spans[0] === node ? [repeat] : []), ...(isDrawn ? [node] : [])];
  });
}
