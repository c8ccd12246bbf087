// One record in the list, and what it holds when it is open.
import type { Record_ } from '../../api/client';
import { hrefWith } from '../../frame/router';
import { ofNanoseconds, precise, dateTime } from '../../frame/time';
import { valueOf } from '../../components/record-value';
import { memo } from '../../lib/memo';
import { bodyText, Message } from '../../components/message';
import { Day } from '../../components/row-day';
import { sign } from '../../lib/levels';
import { roleOf } from '../../lib/proxies';
import { colourOf } from '../../lib/services';
import { Detail } from './detail';

export interface Row {
  record: Record_;
  /** The time of the line above, whose digits are not repeated in ink. */
  above: string;
  hasDay: boolean;
  columns: string[];
  isOpen: boolean;
  zone: string;
  language: string;
  q: string;
}

export function timeOf(record: Record_, zone: string): string {
  return precise(ofNanoseconds(record.time_unix_nano), zone);
}

/** How much of a time is the same as in the line above. */
export function repeated(time: string, above: string): number {
  let same = 0;
  while (same < time.length && time[same] === above[same]) same += 1;
  // Whole figures only: hours, minutes, seconds.
  return same === time.length ? same : Math.max(time.lastIndexOf(':', same - 1), same > 8 ? 8 : -1) + 1;
}

export const RecordRow = memo(function RecordRow({ record, above, hasDay, columns, isOpen, zone, q }: Row) {
  const time = timeOf(record, zone);
  const same = repeated(time, above);
  const mark = sign(record.level);
  const position = record.id;
  return (
    <>
      <button
        type="button"
        class="time"
        aria-expanded={isOpen}
        data-position={position}
        title={dateTime(ofNanoseconds(record.time_unix_nano), zone)}
      >
        {hasDay && <Day time={ofNanoseconds(record.time_unix_nano)} zoned={zone} />}
        <i>{time.slice(0, same)}</i>
        {time.slice(same)}
      </button>
      {mark ? <abbr title={mark.name}>{mark.letter}</abbr> : <i />}
      <span class={`who ${colourOf(record.service)}`} title={record.service}>
        {record.service}
      </span>
      {columns.map((column) => {
        const value = valueOf(record, column);
        return (
          <span key={column} class="cell" title={value === undefined ? '' : bodyText(value)}>
            {value === undefined ? '' : bodyText(value)}
          </span>
        );
      })}
      <p class={record.level === 'debug' || record.level === 'trace' ? 'dim' : undefined}>
        {roleOf(record) && <small>{roleOf(record)} </small>}
        <Message body={record.message ?? record.body} />
      </p>
      {isOpen && (
        <Detail record={record} columns={columns} q={q} around={hrefWith({ around: position, open: position })} />
      )}
    </>
  );
});
