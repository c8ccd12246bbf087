// The spans over time. Thick: the span works itself. Thin: it waits for the spans below it. Red: the failure began here.
// A red end: the failure was passed on. Pale: a proxy of the service. Only the spans near the window are in the page.
import { useCallback, useContext, useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { count, duration } from '../../frame/figures';
import { memo } from '../../parts/memo';
import { refusalOfSpan, roleOf } from '../../parts/proxies';
import { isNarrow, useRows } from '../../parts/rows';
import { Colours } from '../../parts/services';
import { text } from './texts';
import { httpStatusOf, marks, nextTry, ownWork, type Node, type Tree } from './tree';

interface Wanted {
  tree: Tree;
  nodes: Node[];
  folded: Set<string>;
  chosen: Node | undefined;
  found: Set<Node>;
  choose: (node: Node) => void;
  fold: (id: string) => void;
}

export function Waterfall({ tree, nodes, folded, chosen, found, choose, fold }: Wanted) {
  const colourOf = useContext(Colours);
  const list = useRef<HTMLOListElement>(null);
  const scroller = useRef<HTMLDivElement>(null);
  const keyOf = useCallback((index: number) => nodes[index]?.span.span_id ?? index, [nodes]);
  const rows = useRows({ count: nodes.length, row: isNarrow() ? 36 : 22, list, scroller, keyOf, isEven: true });
  const at = chosen ? nodes.indexOf(chosen) : -1;
  useEffect(() => {
    if (at >= 0) rows.show(at);
  }, [at]);
  useLayoutEffect(() => {
    // The axis stands above what scrolls, and leaves out the width of its scroll bar.
    const { offsetWidth = 0, clientWidth = 0 } = scroller.current ?? {};
    scroller.current?.parentElement?.style.setProperty('--bar', `${offsetWidth - clientWidth}px`);
  }, [nodes.length]);
  const scale = marks(tree.length).filter((mark) => mark < tree.length * 0.97);
  return (
    <div class="fall">
      <ol class="axis" aria-hidden="true">{scale.map((mark) => <li key={mark} style={{ left: percent(mark, tree) }}>{mark === 0 ? '0' : duration(mark).replace(/\.0+ /, ' ').replace(/(\.\d*[1-9])0+ /, '$1 ')}</li>)}</ol>
      <div class="grid" aria-hidden="true">{scale.map((mark) => <i key={mark} style={{ left: percent(mark, tree) }} />)}</div>
      <div ref={scroller} class="window">
        <ol ref={list} class="spans" style={{ height: `${rows.height}px` }}>
          {rows.items.map((item) => {
            const node = nodes[item.index];
            if (!node) return null;
            return (
              <li key={item.key} ref={rows.measure} data-index={item.index} style={{ transform: `translateY(${item.start - rows.top}px)` }}
                aria-setsize={nodes.length} aria-posinset={item.index + 1}
                class={`${colourOf(node.span.service)}${node.failure === 'cause' ? ' x' : node.failure === 'passed' ? ' e' : ''}${node === chosen ? ' sel' : ''}${found.has(node) ? ' found' : ''}${roleOf(node.span) ? ' proxy' : ''}`}>
                <Row node={node} tree={tree} isFolded={folded.has(node.span.span_id)} isChosen={node === chosen} choose={choose} fold={fold} />
              </li>
            );
          })}
        </ol>
      </div>
    </div>
  );
}

interface RowOf {
  node: Node;
  tree: Tree;
  isFolded: boolean;
  isChosen: boolean;
  choose: (node: Node) => void;
  fold: (id: string) => void;
}

const Row = memo(
  function Row({ node, tree, isFolded, isChosen, choose, fold }: RowOf) {
    const { span, depth } = node;
    const status = httpStatusOf(span);
    return (
      <>
        <span class="name" style={{ paddingLeft: `${Math.min(depth, 16) * 14}px` }}>
          <button type="button" aria-pressed={isChosen} title={`${span.service ?? ''} ${span.name}`} onClick={() => choose(node)}>
            <b>{span.service}</b> {roleOf(span) && <small>{roleOf(span)} </small>}{span.name}{node.failure && status >= 400 && <em> {status}</em>}
          </button>
          {node.children.length > 0 && (
            <button type="button" class={isFolded ? 'act' : 'act fold'} onClick={() => fold(span.span_id)}>{isFolded ? text().hidden(count(node.below)) : text().fold}</button>
          )}
        </span>
        <span class="took">{duration(span.duration_nano)}</span>
        <Bar node={node} tree={tree} />
      </>
    );
  },
);

function Bar({ node, tree }: { node: Node; tree: Tree }) {
  const stretch = (from: number, to: number) => ({ left: percent(from, tree), width: percent(to - from, tree) });
  // A moment between two calls is no work that anybody could see.
  const work = ownWork(node).filter(([from, to]) => node.children.length === 0 || to - from > tree.length / 250);
  const note = noteOf(node);
  const side = sideFor(note, node, tree);
  return (
    <div class="time">
      <u style={stretch(node.start, node.end)} />
      {(node.failure === 'cause' ? [[node.start, node.end] as [number, number]] : work).map(([from, to]) => <i key={from} style={stretch(from, to)} />)}
      {side && <q style={side === 'before' ? { right: `${100 - (node.start / tree.length) * 100}%` } : { left: percent(node.end, tree) }}>{note}</q>}
    </div>
  );
}

/** Where a note has room beside its bar; a span that takes the whole width is told by the finding and below. */
function sideFor(note: string, node: Node, tree: Tree): 'behind' | 'before' | null {
  // A letter is about a 120th of the field on the narrowest screen that shows notes beside the names.
  const wanted = (note.length + 3) / 120;
  if (note === '') return null;
  if (1 - node.end / tree.length >= wanted) return 'behind';
  return node.start / tree.length >= wanted ? 'before' : null;
}

/** What is written beside a bar: why it failed, and what came next. */
function noteOf(node: Node): string {
  if (node.failure !== 'cause') return refusalOfSpan(node.span);
  const next = nextTry(node);
  const onward = next === 'last' ? text().gaveUp : next ? text().again(duration(next.after)) : '';
  return [refusalOfSpan(node.span), node.span.status_message?.slice(0, 60), onward].filter(Boolean).join(', ');
}

function percent(nanoseconds: number, tree: Tree): string {
  return `${((nanoseconds / tree.length) * 100).toFixed(3)}%`;
}
