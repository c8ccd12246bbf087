// The heatmap of a histogram: observations by time and bucket. A cell is selected with the pointer or the arrow keys.
import { useMemo } from 'preact/hooks';
import { zone } from '../frame/time';
import { strength } from '../lib/buckets';
import { at, ticks } from '../lib/scale';
import './histogram-grid.css';

const MOVES: Record<string, [number, number]> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowDown: [0, -1],
  ArrowUp: [0, 1],
};

export interface Cell {
  column: number;
  row: number;
}

interface HistogramGridProps {
  /** The edges of the columns, in seconds since 1970. */
  axis: number[];
  edges: number[];
  /** Counts by column and row. */
  cells: number[][];
  cell: Cell | null;
  figure: (value: number) => string;
  label: string;
  /** In pixels. By default it follows from the number of rows. */
  high?: number;
  select: (cell: Cell | null) => void;
  /** Called for Enter on the selected cell. */
  open: () => void;
}

export function HistogramGrid({ axis, edges, cells, cell, figure, label, high, select, open }: HistogramGridProps) {
  const [columns, rows] = [cells.length, edges.length - 1];
  const range = { start: (axis[0] ?? 0) * 1000, end: (axis.at(-1) ?? 0) * 1000 };
  const paths = useMemo(() => {
    const most = cells.flat().reduce((a, b) => Math.max(a, Math.abs(b)), 0);
    const drawn = ['', '', '', '', ''];
    cells.forEach((counts, column) =>
      counts.forEach((observed, row) => {
        drawn[strength(observed, most)] += `M${column * 10 + 1} ${(rows - 1 - row) * 16 + 1}h8v14h-8z`;
      }),
    );
    return drawn.slice(1);
  }, [cells]);
  const choose = (column: number, row: number) => {
    const within = (place: number, length: number) => Math.min(Math.max(Math.floor(place), 0), length - 1);
    select({ column: within(column, columns), row: within(row, rows) });
  };
  const pressed = (event: KeyboardEvent) => {
    const move = MOVES[event.key];
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    if (cell && move) choose(cell.column + move[0], cell.row + move[1]);
    else if (cell && event.key === 'Enter') open();
    else if (cell && event.key === 'Escape') select(null);
    else if (move || event.key === 'Enter') {
      // The first key goes to the highest of the newest observations.
      const column = cells.findLastIndex((counts) => counts.some(Boolean));
      choose(column, cells[column]?.findLastIndex(Boolean) ?? 0);
    } else return;
    event.preventDefault();
  };
  const clicked = (event: MouseEvent & { currentTarget: HTMLElement }) => {
    const { left, bottom, width, height } = event.currentTarget.getBoundingClientRect();
    choose(((event.clientX - left) / width) * columns, ((bottom - event.clientY) / height) * rows);
  };
  const height = high ?? Math.max(rows * 16, Math.min(rows * 32, 96));
  const labelEvery = Math.ceil((rows * 14) / height);
  const percent = (part: number) => `${part * 100}%`;
  return (
    <figure class="heat">
      <div
        class="cells"
        style={{ height: `${height}px` }}
        role="application"
        tabIndex={0}
        aria-label={label}
        onClick={clicked}
        onKeyDown={pressed}
      >
        <svg viewBox={`0 0 ${columns * 10} ${rows * 16}`} preserveAspectRatio="none" aria-hidden="true">
          {paths.map((path, index) => (
            <path key={index} class={`h${index + 1}`} d={path} />
          ))}
        </svg>
        {edges.map(
          (edge, index) =>
            index % labelEvery === 0 && (
              <small key={index} style={{ bottom: percent(index / rows) }} aria-hidden="true">
                {Number.isFinite(edge) ? figure(edge) : edge > 0 ? '∞' : ''}
              </small>
            ),
        )}
        {cell && (
          <i
            class="cell"
            style={{
              left: percent(cell.column / columns),
              bottom: percent(cell.row / rows),
              width: percent(1 / columns),
              height: percent(1 / rows),
            }}
          />
        )}
      </div>
      <ol class="axis" aria-hidden="true">
        {ticks(range, zone()).map((tick) => (
          <li key={tick.time} style={{ left: percent(at(tick.time, range)) }}>
            {tick.text}
          </li>
        ))}
      </ol>
    </figure>
  );
}
