// The operations of a service.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { count, share } from '../../frame/figures';
import { href } from '../../frame/router';
import { dateMinute, period } from '../../frame/time';
import { isSlower, type Series } from '../../lib/request-series';
import { condition } from '../../lib/query-syntax';
import { Requests } from '../../components/sparkline';
import { rateText, took } from '../../components/finding-text';
import type { Portrait } from './calls';
import { ROUTE } from './gateway-calls';
import { text } from './texts';

/** Rows of a table before it is unfolded, and rows that each click adds. */
const [SHOWN, ADDED] = [10, 500];

/** The first of a list, and a button that shows the others. */
export function useFold<T>(all: T[], shown = SHOWN): [T[], ComponentChildren] {
  const [added, setAdded] = useState(0);
  const left = all.length - shown - added;
  const button = (
    <button type="button" class="more" aria-expanded={left <= 0} onClick={() => setAdded(left > 0 ? added + ADDED : 0)}>
      {left > 0 ? text().more(count(left)) : text().fewer}
    </button>
  );
  return [all.slice(0, shown + added), all.length > shown && button];
}

/** Two buckets become one, since a row has little room. */
function halved({ all, errors, slow }: Series) {
  const pairs = (of: number[]) =>
    of.length <= 60 ? of : of.flatMap((one, index) => (index % 2 ? [] : [one + (of[index + 1] ?? 0)]));
  return { all: pairs(all), errors: pairs(errors), slow: pairs(slow) };
}

/** `own` is the search for the spans of the service, or of its chosen instance. */
export function Operations({
  own,
  portrait: { operations, course, fault, shown },
}: {
  own: string;
  portrait: Portrait;
}) {
  const [rows, more] = useFold(operations);
  if (operations.length === 0) return null;
  const heads = [
    text().requests,
    text().rate,
    text().fail,
    'p50',
    'p95',
    fault ? text().before(dateMinute(Date.parse(fault.since))) : text().earlier,
  ];
  return (
    <section>
      <table class="operations">
        <thead>
          <tr>
            <th scope="col">
              {text().operations} <small>{period(shown)}</small>
            </th>
            {heads.map((name) => (
              <th key={name} scope="col">
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ name, kind, is_route, requests, errors, rate_per_s, p50_nano, p95_nano, usually }) => {
            const traces = (and = '', order = '') =>
              href('/traces', {
                q: `${own} ${is_route ? `${condition('kind', kind)} ${condition(ROUTE, name)}` : condition('name', name)}${and}`,
                order,
              });
            const series = kind === 'client' || kind === 'producer' ? undefined : course.operations.get(name);
            return (
              <tr key={`${kind} ${name}`}>
                <th scope="row">
                  <a href={traces()} title={name}>
                    {name || '–'}
                  </a>
                </th>
                <td>{series ? <Requests series={halved(series)} /> : <small>{text().kinds[kind]}</small>}</td>
                <td title={count(requests)}>{rateText(rate_per_s)}</td>
                <td>
                  {errors > 0 ? (
                    <a href={traces(' status:error')}>
                      <b>{share(errors / requests)}</b>
                    </a>
                  ) : (
                    '0'
                  )}
                </td>
                <td>{took(p50_nano)}</td>
                <td>
                  <a href={traces('', 'slowest')}>
                    {isSlower(p95_nano, usually) ? <b class="slow">{took(p95_nano)}</b> : took(p95_nano)}
                  </a>
                </td>
                <td>{took(usually)}</td>
              </tr>
            );
          })}
        </tbody>
      </table>
      {more}
    </section>
  );
}
