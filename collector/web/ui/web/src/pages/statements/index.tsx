// Database statements by their total time. A statement opens with its full text and the operations that run it.
import { get } from '../../api/client';
import { count, duration, share } from '../../frame/figures';
import { href, hrefWith, param } from '../../frame/router';
import { useTitle } from '../../frame/title';
import { ErrorNotice, PartialNotice } from '../../components/error-notice';
import { took } from '../../components/finding-text';
import { Filter, Filters, GroupTable, useGroups, type Column } from '../../components/groups';
import { legible } from '../../components/message';
import { callsOf } from '../../lib/spans';
import { briefly } from '../../lib/statement';
import { Detail, type Statement } from './detail';
import { text } from './texts';
import './statements.css';

export default function Statements() {
  const [service, database] = [param('service'), param('database')];
  const { value, error, again, isLate, more } = useGroups({ service, database }, (params, signal) =>
    get('/api/v1/statements', params, signal),
  );
  useTitle(text().title);
  const statements = value?.statements ?? [];
  const loops = statements.filter((one) => one.is_n_plus_one).length;
  // A database whose spans have no statements is still reached from the service map.
  const traces = database && (
    <a class="act" href={href('/traces', { q: callsOf(database, 'database') })}>
      {text().callsTo(database)}
    </a>
  );
  return (
    <>
      <Filters>
        <Filter name="service" label={text().service} values={statements.flatMap(servicesOf)} />
        <Filter name="database" label={text().database} values={statements.map((one) => one.database)} />
      </Filters>
      {error && <ErrorNotice error={error} again={again} />}
      {value && (
        <div class={isLate ? 'statements late' : 'statements'}>
          {statements.length > 0 && (
            <>
              <p class="bar group-count">
                <span role="status">
                  <b>{text().statements(count(value.total))}</b>, {text().inAll(duration(value.total_nano))}
                  {loops > 0 && `, ${text().loops(count(loops))}`}
                </span>
                {traces}
              </p>
              <GroupTable
                groups={statements}
                total={value.total}
                more={more}
                title={{ name: text().statement, cell: (statement) => <Title statement={statement} /> }}
                columns={columns(value.total_nano)}
                detail={(statement) => <Detail statement={statement} isSampled={value.is_sampled} />}
              />
            </>
          )}
          {value.cut_short ? (
            <PartialNotice reason={value.cut_short} onward={again} />
          ) : (
            statements.length === 0 && (
              <p class="remark">
                <b>{text().none}</b> {text().source} {traces}
                {traces && ' · '}
                {(service || database) && <a href={hrefWith({ service: null, database: null })}>{text().unfiltered}</a>}
              </p>
            )
          )}
        </div>
      )}
    </>
  );
}

const servicesOf = ({ services }: Statement) => services.map(({ service }) => service);

function Title({ statement }: { statement: Statement }) {
  return (
    <>
      {statement.is_n_plus_one && (
        <b class="odd" title={text().loop}>
          N+1{' '}
        </b>
      )}
      <code>{legible(briefly(statement.text)) || '–'}</code>
    </>
  );
}

const columns = (allNano: number): Column<Statement>[] => [
  { name: text().total, look: 'number', cell: ({ total_nano }) => <b>{duration(total_nano)}</b> },
  {
    name: text().share,
    look: 'number',
    cell: ({ total_nano }) =>
      allNano > 0 && (
        <>
          <span class="portion widest">
            <i style={{ width: `${(total_nano / allNano) * 100}%` }} />
          </span>
          {share(total_nano / allNano)}
        </>
      ),
  },
  { name: text().calls, look: 'number wide', cell: ({ calls }) => count(calls) },
  { name: 'p95', look: 'number wide', cell: ({ p95_nano }) => took(p95_nano) },
  {
    name: text().errors,
    look: 'number wide',
    cell: ({ errors }) => (errors > 0 ? <b class="bad">{count(errors)}</b> : '0'),
  },
  {
    name: text().perRequest,
    look: 'number wide',
    // The median of the caller that runs it most often.
    cell: ({ callers }) => (callers.length > 0 ? count(Math.max(...callers.map((one) => one.calls_p50))) : '–'),
  },
  { name: text().services, look: 'widest', cell: (statement) => servicesOf(statement).join(', ') },
];
