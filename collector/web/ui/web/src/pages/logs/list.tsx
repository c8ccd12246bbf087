// The list of records: only what is near the window is in the page; a record opens in place.
import { useCallback, useEffect, useMemo, useRef } from 'preact/hooks';
import type { Record_ } from '../../api/client';
import { count } from '../../frame/figures';
import { useKeys } from '../../frame/keys';
import { change, go, hrefWith, param } from '../../frame/router';
import { language } from '../../frame/texts';
import { zone } from '../../frame/time';
import { copy } from '../../frame/copy';
import { sign } from '../../lib/levels';
import { bodyText } from '../../components/message';
import { daysOf } from '../../components/row-day';
import { isNarrow } from '../../lib/narrow';
import { useRows } from '../../lib/rows';
import type { Line } from './follow';
import { valueOf } from '../../components/record-value';
import { RecordRow, timeOf } from './record';
import { text } from './texts';

/** Within this time a second click belongs to the first. */
const DOUBLE_CLICK_MS = 220;

export interface Listed {
  lines: Line[];
  columns: string[];
  q: string;
  isLate?: boolean;
  /** Called when the reader comes near the end. */
  more?: () => void;
  /** The record that a context is about. */
  centre?: string;
}

export function List({ lines, columns, q, isLate, more, centre }: Listed) {
  const list = useRef<HTMLOListElement>(null);
  const open = param('open');
  const isWrapped = param('wrap') === '1';
  const zoned = zone();
  // One function for as long as the lines are the same: with another one all rows are placed anew.
  const keyAt = useCallback((index: number) => keyOf(lines[index], index), [lines]);
  const rows = useRows({ count: lines.length, row: 24, list, keyOf: keyAt, isEven: !isWrapped && !isNarrow() });
  const last = rows.items.at(-1)?.index ?? 0;
  useEffect(() => {
    if (more && last >= lines.length - 40) more();
  }, [last, lines.length]);
  useEffect(() => {
    const index = lines.findIndex((line) => keyOf(line, -1) === centre);
    if (centre && index > 0) rows.show(index);
  }, [centre, lines.length > 0]);

  const toggle = (position: string) => change({ open: position === open ? null : position }, 'replace');
  const waiting = useRef<ReturnType<typeof setTimeout> | undefined>(undefined);
  const click = (event: MouseEvent) => {
    const target = event.target as Element;
    const row = target.closest('li');
    const position = row?.querySelector<HTMLElement>('.time')?.dataset.position;
    // A click that selects text must not open the record.
    const isSelecting = !getSelection()?.isCollapsed;
    clearTimeout(waiting.current);
    if (!position || isSelecting || target.closest('.record, a')) return;
    if (target.closest('button')) toggle(position);
    // A second click would select a word: wait for it.
    else if (event.detail < 2)
      waiting.current = setTimeout(() => (getSelection()?.isCollapsed ?? true) && toggle(position), DOUBLE_CLICK_MS);
  };
  const focused = () => {
    const position = (document.activeElement as HTMLElement | null)?.dataset.position;
    return lines.findIndex((line) => keyOf(line, -1) === position);
  };
  const step = (by: number) => {
    const from = focused();
    const index = Math.min(
      lines.length - 1,
      Math.max(0, from < 0 ? (rows.items.find((item) => item.start >= scrollY)?.index ?? 0) : from + by),
    );
    rows.show(index);
    const key = keyOf(lines[index], index);
    requestAnimationFrame(() =>
      list.current
        ?.querySelector<HTMLElement>(`[data-position="${CSS.escape(String(key))}"]`)
        ?.focus({ preventScroll: true }),
    );
  };
  const chosen = () => {
    const position = (document.activeElement as HTMLElement | null)?.dataset.position ?? open;
    const line = lines.find((one) => keyOf(one, -1) === position);
    return line && 'record' in line ? line.record : undefined;
  };
  useKeys({
    j: () => step(1),
    ArrowDown: () => step(1),
    k: () => step(-1),
    ArrowUp: () => step(-1),
    y: () => {
      const record = chosen();
      if (record) void copy(typeof record.body === 'string' ? record.body : JSON.stringify(record.body));
    },
    C: () => {
      const record = chosen();
      if (record) go(hrefWith({ around: record.id, open: record.id }));
    },
    ...(open ? { Escape: () => toggle(open) } : {}),
    w: () => change({ wrap: isWrapped ? null : '1' }, 'replace'),
  });
  const widths = useMemo(() => columnWidths(lines, columns), [lines, columns.join(' ')]);
  const days = useMemo(
    () => daysOf(lines.flatMap((line) => ('record' in line ? [Number(line.record.time_unix_nano) / 1e6] : []))),
    [lines, zoned, language.value],
  );
  return (
    <div style={{ ...days, '--who': widths[0], '--columns': widths.slice(1).join(' ') }}>
      {columns.length > 0 && (
        <div class="heads" aria-hidden="true">
          <i />
          <i />
          <i />
          {columns.map((column) => (
            <small key={column} title={column}>
              {column}
            </small>
          ))}
        </div>
      )}
      <ol
        ref={list}
        class={`log${isWrapped ? ' wrap' : ''}${isLate ? ' late' : ''}`}
        onClick={click}
        style={{ height: `${rows.height}px` }}
      >
        {rows.items.map((item) => {
          const line = lines[item.index];
          if (!line) return null;
          const place = { transform: `translateY(${item.start - rows.top}px)` };
          if (!('record' in line)) {
            return (
              <li key={item.key} ref={rows.measure} data-index={item.index} style={place} class="gap">
                <p class="cut">{line.missed === null ? text().missedSome : text().missed(count(line.missed))}</p>
              </li>
            );
          }
          const above = lines[item.index - 1];
          const position = line.record.id;
          const kind = sign(line.record.level)?.kind ?? '';
          return (
            <li
              key={item.key}
              ref={rows.measure}
              data-index={item.index}
              style={place}
              class={`${kind}${position === open ? ' open' : ''}${position === centre ? ' centre' : ''}`}
              aria-setsize={lines.length}
              aria-posinset={item.index + 1}
            >
              <RecordRow
                record={line.record}
                above={above && 'record' in above ? timeOf(above.record, zoned) : ''}
                hasDay={days !== undefined}
                columns={columns}
                isOpen={position === open}
                zone={zoned}
                language={language.value}
                q={q}
              />
            </li>
          );
        })}
      </ol>
    </div>
  );
}

/** Widths of the service's name and of the chosen columns: as their first values need, within reason. */
function columnWidths(lines: Line[], columns: string[]): string[] {
  const first = lines.slice(0, 100).flatMap((line) => ('record' in line ? [line.record] : []));
  const longest = (of: (record: Record_) => string, least: number, most: number) =>
    `${
      Math.min(
        most,
        first.reduce((length, record) => Math.max(length, of(record).length), least),
      ) + 2
    }ch`;
  return [
    longest((record) => record.service ?? '', 7, 18),
    ...columns.map((column) => longest((record) => bodyText(valueOf(record, column)), Math.min(column.length, 14), 24)),
  ];
}

function keyOf(line: Line | undefined, index: number): string {
  return line && 'record' in line ? line.record.id : `gap${index}`;
}
