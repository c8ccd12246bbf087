// Lists all metrics with their types and descriptions. A click runs the metric's default query.
import { useMemo, useState } from 'preact/hooks';
import { count } from '../../frame/figures';
import { href } from '../../frame/router';
import { closest, useNames } from '../../lib/names';
import { PartialNotice, ErrorNotice } from '../../components/error-notice';
import { usualQuery, type Metric } from './calls';
import { text } from './texts';

/** More than anybody reads; a word finds the others. */
const ROWS = 300;
/** The most that the index gives. */
const FOUND = 500;

/** Puts a selector such as `{job="cart"}` behind the metric in a query. */
const narrowed = (query: string, metric: string, selector: string) =>
  query.replace(
    new RegExp(`(?<![\\w:])${metric.replace(/\W/g, '\\$&')}(?:_bucket|_sum|_count)?(?![\\w:])`, 'g'),
    (found) => found + selector,
  );

export function List({ all, selector }: { all: Metric[]; selector: string }) {
  const [requested, setRequested] = useState('');
  const typed = requested.trim();
  const { value, error, again } = useNames(typed ? { q: typed, kind: 'metric', limit: FOUND } : null);
  const found = useMemo(() => {
    if (!value) return all;
    // The index knows the metrics of all time; the list has those of the range.
    const byName = new Map(all.map((metric) => [metric.name, metric]));
    return closest(value.names.filter(({ name }) => byName.has(name))).flatMap(({ name }) => byName.get(name) ?? []);
  }, [all, value]);
  return (
    <>
      <p class="find">
        <input
          type="search"
          value={requested}
          placeholder={text().find}
          aria-label={text().find}
          onInput={(event) => setRequested(event.currentTarget.value)}
        />
        {found.length === all.length
          ? text().all(count(all.length))
          : text().found(count(found.length), count(all.length))}
      </p>
      {error && <ErrorNotice error={error} again={again} />}
      {value?.cut_short && <PartialNotice reason={value.cut_short} />}
      {found.length === 0 && <p class="remark">{text().no}</p>}
      {found.length > 0 && (
        <table class="rows metrics">
          <thead>
            <tr>
              {[text().metric, text().type, text().help].map((name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {found.slice(0, ROWS).map((metric) => (
              <tr key={metric.name}>
                <th scope="row">
                  <a
                    href={href('/metrics', { q: narrowed(usualQuery(metric), metric.name, selector) })}
                    title={metric.name}
                  >
                    {metric.name}
                  </a>
                </th>
                <td>{metric.type}</td>
                <td title={metric.help}>{metric.help}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {found.length > ROWS && <p class="cut">{text().firstMetrics(count(ROWS))}</p>}
    </>
  );
}
