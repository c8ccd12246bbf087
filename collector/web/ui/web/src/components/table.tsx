// What pipes make of log records or spans: a table, or records again. Figures over time are drawn as lines, others as bars in the table.
import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { refuseSharedResults } from '../api/client';
import { LongNumber } from '../api/json';
import { bytes, count, duration, short } from '../frame/figures';
import { useLoad, usePatientLoad } from '../frame/load';
import { toMoments, type Range } from '../frame/range';
import { hrefWith, type Changes } from '../frame/router';
import { plural, texts } from '../frame/texts';
import { dateTime } from '../frame/time';
import type { Signal } from '../lib/compare-link';
import { table, type Query } from '../lib/counts';
import { saveCsv } from '../lib/csv';
import { ChartActions } from './chart-actions';
import { bodyText } from './message';
import { PartialNotice, ErrorNotice, SampledNotice } from './error-notice';
import {
  amountOf,
  curvesOf,
  groupingOf,
  isTime,
  orderOf,
  recordsOf,
  sortedBy,
  spanning,
  type Curves,
} from '../lib/statistics';
import './table.css';

/** Rows of a table that are loaded, which is the most that the server gives, and rows that are shown at first. */
const [ROWS_MAX, SHOWN] = [10_000, 200];
const FIGURES = { number: short, duration, bytes };
const NONE: never[] = [];

const text = texts({
  en: {
    rows: (count: string) => plural(count, 'row'),
    noRows: 'No data in this range.',
    moreRows: 'There are more rows; narrow the query or add a limit.',
    approximate:
      'Approximate: percentiles and distinct counts are within 1% for the records read, and top may lack rare values. Choose a shorter range for exact figures.',
    logs: (count: string) => plural(count, 'record'),
    spans: (count: string) => plural(count, 'span'),
    exports: 'Export as CSV',
    incomplete: 'This table is incomplete.',
    draw: (column: string) => `Chart ${column}`,
    more: (count: string) => `${count} more`,
    andMore: (count: string) => `and ${count} more`,
    sort: 'Sort by this column',
  },
  ko: {
    rows: (count: string) => `${count}행`,
    noRows: '이 범위에는 데이터가 없습니다.',
    moreRows: '행이 더 있습니다. 쿼리 조건을 좁히거나 limit을 추가하세요.',
    approximate:
      '근삿값입니다. 백분위수와 고유값 수의 오차는 읽은 레코드 기준으로 1% 이내이며, top에는 드문 값이 빠질 수 있습니다. 정확한 값을 보려면 구간을 줄이세요.',
    logs: (count: string) => `레코드 ${count}건`,
    spans: (count: string) => `스팬 ${count}개`,
    exports: 'CSV로 내보내기',
    incomplete: '이 표에는 결과의 일부만 있습니다.',
    draw: (column: string) => `${column} 차트`,
    more: (count: string) => `${count}행 더`,
    andMore: (count: string) => `외 ${count}개`,
    sort: '이 열로 정렬',
  },
});

export interface Piped {
  source: Signal;
  query: Query;
  of: string;
  /** Shows the response of pipes that return records. */
  list: (records: unknown[]) => ComponentChildren;
  /** Set on a dashboard, which shows either the chart or the table, and no actions. */
  panel?: PanelView;
}

export interface PanelView {
  /** The height of the chart in pixels; undefined for the table. */
  chartHigh: number | undefined;
  /** The column that is drawn. */
  column: string | undefined;
  /** The address of the query's own page, with some changes. */
  hrefWith: (changes: Changes) => string;
}

export function Table({ source, query, of, list, panel }: Piped) {
  const { q } = query;
  const { value, error, again, isLate } = usePatientLoad(`table ${of}`, async (signal) => ({
    q,
    response: await table(source, query, signal, groupingOf(q) ? ROWS_MAX : undefined),
  }));
  const retry = () => {
    refuseSharedResults();
    again();
  };
  if (error)
    return (
      <section>
        <ErrorNotice error={error} again={again} />
      </section>
    );
  if (!value) return <section />;
  const { response } = value;
  const beyond = response.cut_short || ('has_more' in response && response.has_more) ? '+' : '';
  const size =
    'rows' in response
      ? text().rows(count(response.rows.length) + beyond)
      : text()[source](count(response.records.length) + beyond);
  const status = (
    <span role="status">
      <b>{size}</b>, {duration(response.took_ms * 1e6)}
    </span>
  );
  return (
    <section class={isLate ? 'late' : undefined}>
      {'approximate' in response && response.approximate && <p class="cut">{text().approximate}</p>}
      {response.sampled && <SampledNotice />}
      {'rows' in response ? (
        <Rows
          source={source}
          panel={panel}
          q={value.q}
          range={query.range}
          columns={response.columns}
          rows={response.rows as unknown[][]}
          isWhole={!response.has_more && !response.cut_short}
        >
          {status}
        </Rows>
      ) : (
        <>
          {!panel && (
            <div class="bar">
              {status}
              <ChartActions language={source} query={value.q} kind="table" otherKinds={['volume']} title={value.q} />
            </div>
          )}
          {list(response.records)}
        </>
      )}
      {response.cut_short ? (
        <PartialNotice reason={response.cut_short} onward={retry} />
      ) : (
        'has_more' in response && response.has_more && <p class="cut">{text().moreRows}</p>
      )}
    </section>
  );
}

function Rows({
  source,
  panel,
  q,
  range,
  columns,
  rows,
  isWhole,
  children,
}: {
  source: Signal;
  panel: PanelView | undefined;
  q: string;
  range: Range;
  columns: string[];
  rows: unknown[][];
  isWhole: boolean;
  children: ComponentChildren;
}) {
  const [shown, setShown] = useState(SHOWN);
  const [wanted, setWanted] = useState(panel?.column ?? '');
  const linkWith = panel?.hrefWith ?? hrefWith;
  const grouping = useMemo(() => groupingOf(q), [q]);
  const groups = grouping?.groups.length ?? 0;
  const units = useMemo(
    () =>
      columns.map((_, column) =>
        column < groups ? undefined : amountOf(rows.find((row) => row[column] !== null)?.[column])?.unit,
      ),
    [rows, groups],
  );
  const figures = groups > 0 ? columns.filter((_, column) => units[column]) : [];
  const drawn = columns.indexOf(figures.includes(wanted) ? wanted : (figures[0] ?? ''));
  // Only where no row was left out does a missing count mean zero.
  const isCount =
    isWhole &&
    /^(?:count|rate)\b/.test(columns[drawn] ?? '') &&
    !/\|\s*(?:where|limit)\b/i.test(q.slice(grouping?.before.length));
  const curves = useMemo(() => {
    const ofColumn = (column: number) =>
      grouping && column >= 0 ? curvesOf(grouping, rows, column, isCount && column === drawn ? 0 : null) : undefined;
    const found = ofColumn(drawn);
    if (!found || !panel) return found;
    // A panel has no buttons to choose a column, so it draws all that fit one scale, unless lines are groups.
    const drawsAll = !panel.column && groups === 1;
    const alike = columns.flatMap((name, column) =>
      drawsAll && units[column] === units[drawn]
        ? (ofColumn(column)?.lines.map((line) => ({ ...line, name })) ?? [])
        : [],
    );
    return spanning(drawsAll ? { ...found, lines: alike } : found, range);
  }, [rows, drawn]);
  const most =
    curves || drawn < 0 ? 0 : rows.reduce((high, row) => Math.max(high, amountOf(row[drawn])?.value ?? 0), 0);
  const toRecords = (row: unknown[]) => {
    const found = grouping && recordsOf(grouping, row, range);
    return found && linkWith({ q: found.q, ...(found.time && toMoments(found.time.start, found.time.end)) });
  };
  const lines = curves && (
    <Lines
      curves={curves}
      name={columns[drawn] ?? ''}
      figure={FIGURES[units[drawn] ?? 'number']}
      high={panel?.chartHigh ?? 220}
    />
  );
  if (panel && rows.length === 0) return <p class="remark">{text().noRows}</p>;
  if (panel?.chartHigh && lines) return lines;
  // The steps of time that a short range lacks are there in a longer one.
  const hasSteps = grouping?.groups.some((group) => 'step' in group);
  return (
    <>
      {!panel && (
        <div class="bar">
          {children}
          {figures.length > 1 &&
            figures.map((column) => (
              <button
                key={column}
                type="button"
                aria-pressed={column === columns[drawn]}
                onClick={() => setWanted(column)}
              >
                {text().draw(column)}
              </button>
            ))}
          <button
            type="button"
            onClick={() => saveCsv('table.csv', columns, rows, isWhole ? undefined : text().incomplete)}
          >
            {text().exports}
          </button>
          <ChartActions
            language={source}
            query={q}
            kind={hasSteps ? 'chart' : 'table'}
            otherKinds={['table', 'volume']}
            columns={figures.length > 1 ? columns.slice(drawn, drawn + 1) : undefined}
            title={q.replace(/^\*?\s*\|\s*(?:stats\s+)?/, '')}
          />
        </div>
      )}
      {!panel && lines}
      <div class="table">
        <table>
          <thead>
            <tr>
              {columns.map((column, index) => {
                const order = orderOf(q, column);
                const next = linkWith({
                  q: sortedBy(q, column, order ? order === 'ascending' : Boolean(units[index])),
                });
                return (
                  <th key={column} scope="col" aria-sort={order} class={units[index] && 'number'}>
                    <a href={next} title={text().sort}>
                      {column}
                    </a>
                  </th>
                );
              })}
              {most > 0 && <td />}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, shown).map((row, index) => (
              <tr key={index}>
                {row.map((cell, column) => (
                  <Cell
                    key={column}
                    value={cell}
                    isFigure={Boolean(units[column])}
                    isGroup={column < groups}
                    to={column === 0 && groups > 0 ? toRecords(row) : undefined}
                  />
                ))}
                {most > 0 && (
                  <td class="share">
                    <i style={{ width: `${(Math.max(0, amountOf(row[drawn])?.value ?? 0) / most) * 100}%` }} />
                  </td>
                )}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {rows.length > shown && (
        <button type="button" class="act more-rows" onClick={() => setShown(shown * 5)}>
          {text().more(count(rows.length - shown))}
        </button>
      )}
    </>
  );
}

/** The code that draws is loaded with the first chart. */
function Lines({
  curves,
  name,
  figure,
  high,
}: {
  curves: Curves;
  name: string;
  figure: (value: number) => string;
  high: number;
}) {
  const drawing = useLoad('chart', () => import('./chart')).value;
  const [chosen, choose] = useState<number | null>(null);
  if (!drawing) return <div class="chart-to-come" />;
  return (
    <>
      <drawing.Chart
        times={curves.times}
        lines={curves.lines}
        examples={NONE}
        made={NONE}
        chosen={chosen}
        figure={figure}
        high={high}
      />
      <ul class="legend">
        {curves.lines.map((line, index) => (
          <li key={line.name} onPointerEnter={() => choose(index)} onPointerLeave={() => choose(null)}>
            <i class={drawing.colourAt(index)} />
            {line.name || name}
          </li>
        ))}
        {curves.left > 0 && <li>{text().andMore(count(curves.left))}</li>}
      </ul>
    </>
  );
}

function Cell({
  value,
  isFigure,
  isGroup,
  to,
}: {
  value: unknown;
  isFigure: boolean;
  isGroup: boolean;
  to: string | undefined;
}) {
  const amount = isFigure || typeof value === 'number' ? amountOf(value) : undefined;
  const written = value === null ? '–' : bodyText(value);
  // A number that names a group, such as a port, is no quantity. A long one is likely an id.
  const shown =
    amount && !isGroup && !(value instanceof LongNumber)
      ? FIGURES[amount.unit](amount.value)
      : isTime(written)
        ? dateTime(Date.parse(written))
        : written;
  return (
    <td class={[value === null && 'none', isFigure && 'number'].filter(Boolean).join(' ')} title={written}>
      {to ? <a href={to}>{shown || '""'}</a> : shown}
    </td>
  );
}
