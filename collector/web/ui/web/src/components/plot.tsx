// A small chart with its title, its actions, and a legend that has the last value of each line. A click in the legend shows one line
// alone, on its own scale.
import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { Mark } from '../lib/scale';
import { Chart, colourAt, DASHES } from './chart';
import './table.css';
import './plot.css';

const HIGH = 160;
const NONE: never[] = [];

/** For the scale of a count, which has no fractions. */
export const WHOLE_STEPS = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4, 2e4, 5e4, 1e5, 1e6, 1e7, 1e8, 1e9];

export interface PlotLine {
  name: string;
  /** One for each time. */
  values: (number | null)[];
  /** The number of its colour; by default its position. */
  colour?: number | undefined;
  /** It is what the other lines may reach, and is drawn dashed. */
  isLimit?: boolean;
}

interface PlotProps {
  title: string;
  /** Seconds since 1970. */
  times: number[];
  /** The chart is drawn anew when this array changes. */
  lines: PlotLine[];
  figure: (value: number) => string;
  /** The scale runs from zero to at least this value. */
  reach?: number;
  steps?: number[] | undefined;
  marks?: Mark[];
  /** In pixels. */
  high?: number;
  /** The level of its heading. */
  level?: 'h2' | 'h3';
  actions?: ComponentChildren;
  /** Ends the legend. */
  note?: string | false;
}

export function Plot({
  title,
  times,
  lines,
  figure,
  reach = 0,
  steps,
  marks = NONE,
  high = HIGH,
  level: Heading = 'h3',
  actions,
  note,
}: PlotProps) {
  const [chosen, choose] = useState<number | null>(null);
  const [alone, showAlone] = useState<string | null>(null);
  const isHidden = ({ name }: PlotLine) => name !== alone && lines.some((line) => line.name === alone);
  const drawn = useMemo(
    () => lines.map((line) => ({ labels: {}, values: isHidden(line) ? line.values.map(() => null) : line.values })),
    [lines, alone],
  );
  const colours = lines.map(({ colour, isLimit }, index) => (isLimit ? 'ink-3' : colourAt(colour ?? index)));
  return (
    <section class="plot">
      <header>
        <Heading>{title}</Heading>
        {actions}
      </header>
      <Chart
        times={times}
        lines={drawn}
        examples={NONE}
        made={marks}
        chosen={alone === null ? chosen : null}
        figure={figure}
        steps={steps}
        dashes={lines.map(({ isLimit }) => DASHES[isLimit ? 1 : 0] ?? [])}
        colours={colours}
        reach={reach}
        high={high}
        label={title}
      />
      <ul class="legend">
        {lines.map(({ name, values, isLimit }, index) => {
          const last = values.findLast((value) => value !== null);
          const entry = (
            <>
              <i class={isLimit ? 'bound' : colours[index]} />
              <span>{name}</span> <b>{last == null ? '–' : figure(last)}</b>
            </>
          );
          return (
            <li key={index} title={name} onPointerEnter={() => choose(index)} onPointerLeave={() => choose(null)}>
              {lines.length > 1 ? (
                <button
                  type="button"
                  aria-pressed={name === alone}
                  onClick={() => showAlone(name === alone ? null : name)}
                >
                  {entry}
                </button>
              ) : (
                entry
              )}
            </li>
          );
        })}
        {note && <li>{note}</li>}
      </ul>
    </section>
  );
}
