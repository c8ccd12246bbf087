// The curves of one or two queries with their figures, and the same curves at an earlier time in grey.
import { useMemo, useState } from 'preact/hooks';
import { count } from '../../frame/figures';
import { Chart, colourAt, dashAt, DASHES } from '../../components/chart';
import { saveCsv } from '../../lib/csv';
import type { Mark } from '../../lib/scale';
import { curveFigureOf } from '../../lib/histogram-queries';
import type { Example, Line } from '../../lib/lines';
import { DRAWN, farthest, figuresOf, isApart, nameOf, split, type Shown } from '../../lib/metric-chart';
import { text } from './texts';

export interface Curve extends Line {
  name: string;
  isSecond: boolean;
  /** Its values at the earlier time. */
  past: (number | null)[] | undefined;
}

/** The highest curves of a response, on the times of the first query. */
export function curvesOf(shown: Shown, times: number[], isSecond: boolean, isNamed: boolean, most = DRAWN): Curve[] {
  const { differing } = split(shown.lines);
  const keyOf = ({ labels }: Line) => JSON.stringify(Object.entries(labels).sort());
  const placed = (from: number[], { values }: Line) => {
    const byTime = new Map(from.map((time, index) => [time, values[index] ?? null]));
    return times.map((time) => byTime.get(time) ?? null);
  };
  const past = new Map(shown.past?.lines.map((line) => [keyOf(line), line]));
  return farthest(shown.lines, most).map((line) => {
    const [own, then] = [nameOf(line, differing), past.get(keyOf(line))];
    return {
      labels: line.labels,
      values: placed(shown.times, line),
      isSecond,
      name: own || (isNamed ? shown.query : text().scalar),
      past: then && shown.past && placed(shown.past.times, then),
    };
  });
}

interface Drawn {
  shown: Shown;
  second: Shown | undefined;
  traced: Example[];
  made: Mark[];
  /** What the earlier time is called. */
  pastName: string;
}

export function Curves({ shown, second, traced, made, pastName }: Drawn) {
  const [chosen, choose] = useState<number | null>(null);
  const drawn = useMemo(() => {
    const first = curvesOf(shown, shown.times, false, Boolean(second));
    const others = second ? curvesOf(second, shown.times, true, true) : [];
    const curves = [...first, ...others];
    const figures = [curveFigureOf(shown.query), curveFigureOf(second?.query ?? '')] as const;
    const hasRight = isApart([shown.query, second?.query ?? ''], first, others);
    const styled = curves.map((curve, index) => ({
      curve,
      line: curve as Line,
      colour: colourAt(index),
      dash: curve.isSecond ? 1 : second ? 0 : dashAt(index),
    }));
    // The past lies below the present.
    const all = [
      ...styled.flatMap((one) =>
        one.curve.past ? [{ ...one, line: { labels: {}, values: one.curve.past }, colour: 'calm-cap' }] : [],
      ),
      ...styled,
    ];
    return {
      styled,
      figures,
      lines: all.map(({ line }) => line),
      colours: all.map(({ colour }) => colour),
      dashes: all.map(({ dash }) => DASHES[dash] ?? []),
      figure: figures[first.length > 0 ? 0 : 1],
      right: hasRight ? { lines: all.map(({ curve }) => curve.isSecond), figure: figures[1] } : undefined,
    };
  }, [shown, second]);
  const { styled, figures, lines } = drawn;
  const hasPast = shown.past !== undefined;
  const save = () => {
    const all = [
      ...curvesOf(shown, shown.times, false, Boolean(second), Infinity),
      ...(second ? curvesOf(second, shown.times, true, true, Infinity) : []),
    ];
    saveCsv(
      'series.csv',
      ['time', ...all.map(({ name }) => name)],
      shown.times.map((time, index) => [
        new Date(time * 1000).toISOString(),
        ...all.map(({ values }) => values[index] ?? null),
      ]),
    );
  };
  return (
    <>
      <Chart
        times={shown.times}
        lines={lines}
        colours={drawn.colours}
        dashes={drawn.dashes}
        right={drawn.right}
        figure={drawn.figure}
        examples={traced}
        made={made}
        chosen={chosen === null ? null : lines.length - styled.length + chosen}
      />
      {hasPast && lines.length === styled.length && <p class="remark">{text().noPast(pastName)}</p>}
      <table class="rows series">
        <thead>
          <tr>
            {[text().name, text().last, text().least, text().most, text().mean, ...(hasPast ? [pastName] : [])].map(
              (name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ),
            )}
          </tr>
        </thead>
        <tbody>
          {styled.map(({ curve, colour, dash }, index) => {
            const { last, least, most, mean } = figuresOf(curve.values);
            // The earlier value at the time of the last one.
            const then = curve.past?.[curve.values.findLastIndex((value) => value !== null)] ?? null;
            return (
              <tr key={index} onPointerEnter={() => choose(index)} onPointerLeave={() => choose(null)}>
                <th scope="row" title={nameOf(curve, Object.keys(curve.labels))}>
                  <i class={`${colour} dash-${dash}`} aria-hidden="true" />
                  {curve.name}
                  {curve.isSecond && drawn.right && <small> {text().rightAxis}</small>}
                </th>
                {[last, least, most, mean, ...(hasPast ? [then] : [])].map((figure, column) => (
                  <td key={column}>{figure === null ? '–' : figures[curve.isSecond ? 1 : 0](figure)}</td>
                ))}
              </tr>
            );
          })}
        </tbody>
      </table>
      {second && second.lines.length > DRAWN && (
        <p class="cut">
          {text().series(count(second.lines.length))}
          {text().drawn(count(DRAWN))}
        </p>
      )}
      <button type="button" class="act more-rows" onClick={save}>
        {text().exports}
      </button>
    </>
  );
}
