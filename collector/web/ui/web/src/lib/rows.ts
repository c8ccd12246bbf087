// Long lists: only the rows that can be seen are in the page. Either the window scrolls, or an element around the list.
import {
  elementScroll,
  observeElementOffset,
  observeElementRect,
  observeWindowOffset,
  observeWindowRect,
  Virtualizer,
  windowScroll,
  type VirtualItem,
  type VirtualizerOptions,
} from '@tanstack/virtual-core';
import { useLayoutEffect, useReducer, useRef } from 'preact/hooks';
import type { RefObject } from 'preact';

/** Rows above and below the window that are ready before they scroll into it. */
const OVERSCAN = 12;

export interface Rows {
  items: VirtualItem[];
  height: number;
  /** Where the list begins in what scrolls; rows are placed from there. */
  top: number;
  measure: (element: Element | null) => void;
  show: (index: number) => void;
}

export interface WantedRows {
  count: number;
  /** The usual height of a row. */
  row: number;
  /** The list's element, to know where it stands. */
  list: RefObject<HTMLElement | null>;
  /** What scrolls around the list; the window unless given. */
  scroller?: RefObject<HTMLElement | null>;
  keyOf: (index: number) => string | number;
  /** True when a row is as high as `row` says unless it has the class `open`: then none has to be measured on its way in. */
  isEven: boolean;
}

// The library has one type for windows and one for elements; what differs between them is in this table.
type Scrolled = Window & HTMLElement;
type Options = VirtualizerOptions<Scrolled, Element>;
type Ways = Pick<Options, 'observeElementRect' | 'observeElementOffset' | 'scrollToFn'>;
const BY_WINDOW = {
  observeElementRect: observeWindowRect,
  observeElementOffset: observeWindowOffset,
  scrollToFn: windowScroll,
} as unknown as Ways;
const BY_ELEMENT = { observeElementRect, observeElementOffset, scrollToFn: elementScroll } as unknown as Ways;

export function useRows({ count, row, list, scroller, keyOf, isEven }: WantedRows): Rows {
  const [, draw] = useReducer((round: number) => round + 1, 0);
  const redraw = () => draw(undefined as never);
  const top = useRef(0);
  const offset = useRef(0);
  const isDragged = useRef(false);
  const made = useRef<Virtualizer<Scrolled, Element> | null>(null);
  const options: Options = {
    ...(scroller ? BY_ELEMENT : BY_WINDOW),
    count,
    getScrollElement: () => (scroller ? scroller.current : window) as Scrolled | null,
    estimateSize: () => row,
    getItemKey: keyOf,
    overscan: OVERSCAN,
    scrollMargin: top.current,
    initialOffset: () => (scroller ? 0 : window.scrollY),
    // The observer reports the height later; reading it here would force a layout for each row.
    measureElement: (element, entry) =>
      entry?.borderBoxSize[0]?.blockSize ??
      (isEven && !element.classList.contains('open') ? row : element.getBoundingClientRect().height),
    onChange: redraw,
  };
  made.current ??= new Virtualizer(options);
  const rows = made.current;
  // A dragged scroll bar passes the rows around the window before they are seen.
  const now = rows.scrollOffset ?? 0;
  isDragged.current = rows.isScrolling && (isDragged.current || Math.abs(now - offset.current) > innerHeight / 2);
  offset.current = now;
  rows.setOptions(isDragged.current ? { ...options, overscan: 1 } : options);
  useLayoutEffect(() => rows._didMount(), []);
  useLayoutEffect(() => {
    if (scroller) return undefined;
    // What stands above the list (a finding, an error) comes and goes; the page is then higher or lower.
    const look = () => {
      const now = list.current ? Math.round(list.current.getBoundingClientRect().top + window.scrollY) : 0;
      if (now === top.current) return;
      top.current = now;
      redraw();
    };
    look();
    const watch = new ResizeObserver(look);
    watch.observe(document.body);
    return () => watch.disconnect();
  }, []);
  useLayoutEffect(() => rows._willUpdate());
  return {
    items: rows.getVirtualItems(),
    height: rows.getTotalSize(),
    top: top.current,
    measure: rows.measureElement,
    show: (index) => rows.scrollToIndex(index, { align: 'auto' }),
  };
}
