// The spans over time. Thick: the span works itself. Thin: it waits for the spans below it. Red: the failure began here.
// A red end: the failure was passed on. Pale: a proxy of the service. Only the spans near the window are in the page.
// Dragging over the bars zooms in on that time.
import { useCallback, useContext, useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { count, duration } from '../../frame/figures';
import { memo } from '../../lib/memo';
import { refusalOfSpan, roleOf } from '../../lib/proxies';
import { isNarrow } from '../../lib/narrow';
import { useRows } from '../../lib/rows';
import { Colours } from '../../lib/services';
import { briefly, statementOf } from '../../lib/statement';
import { isRepeat, type Repeat } from './repeats';
import { text } from './texts';
import { httpStatusOf, marks, nextTry, ownWork, type Node } from '../../lib/tree';

/** The time that is drawn, in nanoseconds after the beginning of the trace. */
export interface Zoom {
  from: number;
  to: number;
}

/** A shorter drag, in pixels, is a click. */
const DRAG_MIN = 6;

interface Wanted {
  zoom: Zoom;
  zoomTo: (zoom: Zoom) => void;
  nodes: (Node | Repeat)[];
  /** The ids of the repeats whose spans are drawn. */
  opened: string[];
  open: (id: string) => void;
  folded: Set<string>;
  chosen: Node | undefined;
  found: Set<Node>;
  choose: (node: Node) => void;
  fold: (id: string) => void;
}

export function Waterfall({ zoom, zoomTo, nodes, opened, open, folded, chosen, found, choose, fold }: Wanted) {
  const colourOf = useContext(Colours);
  const list = useRef<HTMLOListElement>(null);
  const scroller = useRef<HTMLDivElement>(null);
  const keyOf = useCallback(
    (index: number) => {
      const row = nodes[index];
      return !row ? index : isRepeat(row) ? `repeat ${row.id}` : row.span.span_id;
    },
    [nodes],
  );
  const hasStatements = useMemo(() => nodes.some((row) => statementOf(firstOf(row).span)), [nodes]);
  const rows = useRows({ count: nodes.length, row: isNarrow() ? 36 : 24, list, scroller, keyOf, isEven: true });
  const at = chosen ? nodes.indexOf(chosen) : -1;
  useEffect(() => {
    if (at >= 0) rows.show(at);
  }, [at]);
  useLayoutEffect(() => {
    // The axis stands above what scrolls, and leaves out the width of its scroll bar.
    const { offsetWidth = 0, clientWidth = 0 } = scroller.current ?? {};
    scroller.current?.parentElement?.style.setProperty('--bar', `${offsetWidth - clientWidth}px`);
  }, [nodes.length]);
  const grid = useRef<HTMLDivElement>(null);
  const [drag, setDrag] = useState<[number, number] | null>(null);
  const length = zoom.to - zoom.from;
  const timeAt = ({ clientX }: PointerEvent) => {
    const { left = 0, width = 1 } = grid.current?.getBoundingClientRect() ?? {};
    return zoom.from + ((clientX - left) / width) * length;
  };
  const clamped = (event: PointerEvent) => Math.min(zoom.to, Math.max(zoom.from, timeAt(event)));
  const begin = (event: PointerEvent & { currentTarget: Element }) => {
    if (
      event.button !== 0 ||
      event.pointerType === 'touch' ||
      timeAt(event) !== clamped(event) ||
      (event.target as Element).closest('button')
    )
      return;
    event.currentTarget.setPointerCapture(event.pointerId);
    setDrag([clamped(event), clamped(event)]);
  };
  const end = () => {
    setDrag(null);
    if (drag && (Math.abs(drag[1] - drag[0]) / length) * (grid.current?.clientWidth ?? 0) >= DRAG_MIN)
      zoomTo({ from: Math.min(...drag), to: Math.max(...drag) });
  };
  const scale = marks(length).filter((mark) => mark < length * 0.97);
  const round = (mark: number) =>
    duration(mark)
      .replace(/\.0+ /, ' ')
      .replace(/(\.\d*[1-9])0+ /, '$1 ');
  const left = (mark: number) => ({ left: percent(mark, zoom) });
  return (
    <div
      class={hasStatements ? 'fall has-statements' : 'fall'}
      onPointerDown={begin}
      onPointerMove={(event) => drag && setDrag([drag[0], clamped(event)])}
      onPointerUp={end}
      onPointerCancel={() => setDrag(null)}
    >
      <ol class="axis" aria-hidden="true" title={text().drag}>
        {scale.map((mark) => (
          <li key={mark} style={left(mark)}>
            {zoom.from === 0 ? (mark === 0 ? '0' : round(mark)) : mark === 0 ? duration(zoom.from) : `+${round(mark)}`}
          </li>
        ))}
      </ol>
      <div ref={grid} class="grid" aria-hidden="true">
        {scale.map((mark) => (
          <i key={mark} style={left(mark)} />
        ))}
        {drag && (
          <b style={{ ...left(Math.min(...drag) - zoom.from), width: percent(Math.abs(drag[1] - drag[0]), zoom) }} />
        )}
      </div>
      <div ref={scroller} class="window">
        <ol ref={list} class="spans" style={{ height: `${rows.height}px` }}>
          {rows.items.map((item) => {
            const row = nodes[item.index];
            if (!row) return null;
            const node = firstOf(row);
            const isFound = isRepeat(row) ? row.spans.some((one) => found.has(one)) : found.has(row);
            return (
              <li
                key={item.key}
                ref={rows.measure}
                data-index={item.index}
                style={{ transform: `translateY(${item.start - rows.top}px)` }}
                aria-setsize={nodes.length}
                aria-posinset={item.index + 1}
                class={`${colourOf(node.span.service)}${node.failure === 'cause' ? ' x' : node.failure === 'passed' ? ' e' : ''}${row === chosen ? ' sel' : ''}${isFound ? ' found' : ''}${roleOf(node.span) ? ' proxy' : ''}`}
              >
                {isRepeat(row) ? (
                  <RepeatRow repeat={row} zoom={zoom} isOpen={opened.includes(row.id)} open={open} />
                ) : (
                  <Row
                    node={node}
                    zoom={zoom}
                    isFolded={folded.has(node.span.span_id)}
                    isChosen={node === chosen}
                    choose={choose}
                    fold={fold}
                  />
                )}
              </li>
            );
          })}
        </ol>
      </div>
    </div>
  );
}

const firstOf = (row: Node | Repeat) => (isRepeat(row) ? row.spans[0] : row);

/** The service and the name of a span, with its statement. A name that only repeats the start of the statement is left out. */
function Label({ span }: Pick<Node, 'span'>) {
  const statement = briefly(statementOf(span));
  return (
    <>
      <b>{span.service}</b> {roleOf(span) && <small>{roleOf(span)} </small>}
      {!statement.toLowerCase().startsWith(span.name.toLowerCase()) && span.name}
      {statement && <code> {statement}</code>}
    </>
  );
}

const titleOf = ({ span }: Node) => `${span.service ?? ''} ${span.name} ${briefly(statementOf(span))}`.trim();
const indent = ({ depth }: Node) => ({ paddingLeft: `${Math.min(depth, 16) * 14}px` });

interface RepeatRowProps {
  repeat: Repeat;
  zoom: Zoom;
  isOpen: boolean;
  open: (id: string) => void;
}

function RepeatRow({ repeat: { id, spans, total }, zoom, isOpen, open }: RepeatRowProps) {
  const [first] = spans;
  // Spans that are too close to tell apart are drawn as one, so that thousands need few elements.
  const stretches: [number, number][] = [];
  for (const { start, end } of spans) {
    const last = stretches.at(-1);
    if (last && start - last[1] < (zoom.to - zoom.from) / 400) last[1] = Math.max(last[1], end);
    else stretches.push([start, end]);
  }
  return (
    <>
      <span class="name" style={indent(first)}>
        <button type="button" aria-expanded={isOpen} title={titleOf(first)} onClick={() => open(id)}>
          <span class="repeats">{count(spans.length)} ×</span> <Label span={first.span} />
        </button>
      </span>
      <span class="took" title={text().inTotal}>
        {duration(total)}
      </span>
      <div class="time">
        {stretches.map(([from, to]) => (
          <i key={from} style={placeOf(from, to, zoom)} />
        ))}
      </div>
    </>
  );
}

interface RowOf {
  node: Node;
  zoom: Zoom;
  isFolded: boolean;
  isChosen: boolean;
  choose: (node: Node) => void;
  fold: (id: string) => void;
}

const Row = memo(function Row({ node, zoom, isFolded, isChosen, choose, fold }: RowOf) {
  const { span } = node;
  const status = httpStatusOf(span);
  return (
    <>
      <span class="name" style={indent(node)}>
        <button type="button" aria-pressed={isChosen} title={titleOf(node)} onClick={() => choose(node)}>
          <Label span={span} />
          {node.failure && status >= 400 && <em> {status}</em>}
        </button>
        {node.children.length > 0 && (
          <button type="button" class={isFolded ? 'act' : 'act fold'} onClick={() => fold(span.span_id)}>
            {isFolded ? text().hidden(count(node.below)) : text().fold}
          </button>
        )}
      </span>
      <span class="took">{duration(span.duration_nano)}</span>
      <Bar node={node} zoom={zoom} />
    </>
  );
});

function Bar({ node, zoom }: { node: Node; zoom: Zoom }) {
  if (node.end < zoom.from || node.start > zoom.to) return <div class="time" />;
  const within = (time: number) => offsetIn(time, zoom);
  // A moment between two calls is too short to be seen.
  const work = ownWork(node).filter(
    ([from, to]) => node.children.length === 0 || within(to) - within(from) > (zoom.to - zoom.from) / 250,
  );
  const note = noteOf(node);
  const side = sideFor(note, node, zoom);
  return (
    <div class="time">
      <u style={placeOf(node.start, node.end, zoom)} />
      {(node.failure === 'cause' ? [[node.start, node.end] as [number, number]] : work).map(([from, to]) => (
        <i key={from} style={placeOf(from, to, zoom)} />
      ))}
      {side && (
        <q
          style={
            side === 'before'
              ? { right: percent(zoom.to - node.start, zoom) }
              : { left: percent(within(node.end), zoom) }
          }
        >
          {note}
        </q>
      )}
    </div>
  );
}

/** Where a note fits beside its bar. A full-width span has none; the finding and the details describe it. */
function sideFor(note: string, node: Node, { from, to }: Zoom): 'behind' | 'before' | null {
  // A letter is about a 120th of the field on the narrowest screen that shows notes beside the names.
  const wanted = ((note.length + 3) / 120) * (to - from);
  if (note === '') return null;
  if (to - node.end >= wanted) return 'behind';
  return node.start - from >= wanted ? 'before' : null;
}

/** What is written beside a bar: why it failed, and what came next. */
function noteOf(node: Node): string {
  if (node.failure !== 'cause') return refusalOfSpan(node.span);
  const next = nextTry(node);
  const onward = next === 'last' ? text().gaveUp : next ? text().again(duration(next.after)) : '';
  return [refusalOfSpan(node.span), node.span.status_message?.slice(0, 60), onward].filter(Boolean).join(', ');
}

const offsetIn = (time: number, zoom: Zoom) => Math.min(zoom.to, Math.max(zoom.from, time)) - zoom.from;

const placeOf = (from: number, to: number, zoom: Zoom) => ({
  left: percent(offsetIn(from, zoom), zoom),
  width: percent(offsetIn(to, zoom) - offsetIn(from, zoom), zoom),
});

function percent(nanoseconds: number, { from, to }: Zoom): string {
  return `${((nanoseconds / (to - from)) * 100).toFixed(3)}%`;
}
