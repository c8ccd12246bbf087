// What the pages of exceptions and statements share: filters in the box, and a table of groups, one of which can be open.
// The parameter `id` of the address names the open group.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { count } from '../frame/figures';
import { listKeys, useKeys } from '../frame/keys';
import { useLoad, type Loaded } from '../frame/load';
import { now, range, rangeParams, useAutoRefresh } from '../frame/range';
import { change, hrefWith, param } from '../frame/router';
import { texts } from '../frame/texts';
import type { Params } from '../api/client';
import { sought } from '../lib/linked-row';
import { legible } from './message';
import { TimePicker } from './time-picker';
import './groups.css';

const text = texts({
  en: {
    filters: 'Filters',
    all: 'All',
    more: (count: string) => `${count} more`,
    narrow: (count: string) => `${count} more are not listed. Use a filter or a shorter range.`,
    absent: 'The linked entry is not in this list. Try another range or filter.',
  },
  ko: {
    filters: '필터',
    all: '전체',
    more: (count: string) => `${count}개 더`,
    narrow: (count: string) => `${count}개는 표시되지 않았습니다. 필터를 사용하거나 범위를 줄이세요.`,
    absent: '링크된 항목이 이 목록에 없습니다. 범위나 필터를 바꿔 보세요.',
  },
});

/** Groups that are loaded at first, and the most that the server lists. */
const [LISTED, LISTED_MAX] = [50, 500];

/** Loads the groups of the range and the filters. `more` lists further ones, and is undefined at the server's limit. */
export function useGroups<T>(
  filters: Params,
  load: (params: Params, signal: AbortSignal) => Promise<T>,
): Loaded<T> & { more: (() => void) | undefined } {
  const [limit, setLimit] = useState(LISTED);
  const params = { ...filters, ...rangeParams(range()), limit };
  const loaded = useLoad(JSON.stringify([params, now.value]), (signal) => load(params, signal));
  // A refresh would replace the example that is being read.
  useAutoRefresh({ isLoading: loaded.isLoading || param('id') !== '' });
  return { ...loaded, more: limit < LISTED_MAX ? () => setLimit(LISTED_MAX) : undefined };
}

export function Filters({ children }: { children: ComponentChildren }) {
  return (
    <div class="query-bar" role="search" aria-label={text().filters}>
      <div class="q group-filters">{children}</div>
      <TimePicker />
    </div>
  );
}

/** Sets the parameter `name`. It keeps offering earlier values, because a filtered response lacks the others. */
export function Filter({ name, label, values }: { name: string; label: string; values: string[] }) {
  const seen = useRef(new Set<string>()).current;
  for (const value of [...values, param(name)]) if (value) seen.add(value);
  return (
    <label>
      {label}
      <select value={param(name)} onChange={(event) => change({ [name]: event.currentTarget.value, id: null })}>
        <option value="">{text().all}</option>
        {[...seen].sort().map((value) => (
          <option key={value} value={value}>
            {legible(value)}
          </option>
        ))}
      </select>
    </label>
  );
}

export interface Column<T> {
  name: string;
  /** Classes of its cells: `number` aligns them right, and `wide` and `widest` hide them on smaller screens. */
  look: string;
  cell: (group: T) => ComponentChildren;
}

interface TableProps<T> {
  groups: T[];
  /** The number of all groups, with those that are not listed. */
  total: number;
  more: (() => void) | undefined;
  /** The first column, whose cell opens the group. */
  title: Omit<Column<T>, 'look'>;
  columns: Column<T>[];
  detail: (group: T) => ComponentChildren;
}

export function GroupTable<T extends { id: string }>({ groups, total, more, title, columns, detail }: TableProps<T>) {
  const [open, left] = [param('id'), total - groups.length];
  const isAbsent = open !== '' && !groups.some(({ id }) => id === open);
  useEffect(() => {
    if (isAbsent && left > 0) more?.();
  }, [isAbsent]);
  useKeys(listKeys('.groups th a'));
  return (
    <>
      {isAbsent && !(left > 0 && more) && <p class="remark">{text().absent}</p>}
      <table class="groups">
        <thead>
          <tr>
            <th scope="col">{title.name}</th>
            {columns.map(({ name, look }) => (
              <th key={name} scope="col" class={look}>
                {name}
              </th>
            ))}
          </tr>
        </thead>
        {groups.map((group) => (
          <tbody key={group.id} {...sought(group.id === open)}>
            <tr>
              <th scope="row">
                <a href={hrefWith({ id: group.id === open ? null : group.id })} aria-expanded={group.id === open}>
                  {title.cell(group)}
                </a>
              </th>
              {columns.map(({ name, look, cell }) => (
                <td key={name} class={look}>
                  {cell(group)}
                </td>
              ))}
            </tr>
            {group.id === open && (
              <tr>
                <td class="group-detail" colSpan={columns.length + 1}>
                  {detail(group)}
                </td>
              </tr>
            )}
          </tbody>
        ))}
      </table>
      {left > 0 && (
        <p class="remark">
          {more ? (
            <button type="button" class="act" onClick={more}>
              {text().more(count(left))}
            </button>
          ) : (
            text().narrow(count(left))
          )}
        </p>
      )}
    </>
  );
}
