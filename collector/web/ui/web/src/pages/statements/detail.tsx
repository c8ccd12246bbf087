// An open statement: its full text, its figures, its callers, and the links to its spans.
import type { Schemas } from '../../api/client';
import { count } from '../../frame/figures';
import { href } from '../../frame/router';
import { CopyText } from '../../components/copy-text';
import { took } from '../../components/finding-text';
import { and } from '../../lib/query-syntax';
import { ServiceLink } from '../../components/service-link';
import { text } from './texts';

export type Statement = Schemas['Statements']['statements'][number];

export function Detail({ statement, isSampled }: { statement: Statement; isSampled: boolean }) {
  const { callers, errors, q, trace_id } = statement;
  const facts = [
    [text().database, statement.database],
    [text().calls, statement.services.map(({ service, calls }) => `${service} ${count(calls)}`).join(', ')],
    [text().errors, errors > 0 && count(errors)],
    [text().latency, `p50 ${took(statement.p50_nano)}, p95 ${took(statement.p95_nano)}`],
  ];
  return (
    <>
      <pre>{statement.text}</pre>
      <dl>{facts.flatMap(([name, value]) => (value ? [<dt>{name}</dt>, <dd>{value}</dd>] : []))}</dl>
      {callers.length > 0 && <Callers callers={callers} />}
      <p class="remark">
        {statement.has_more_callers && `${text().moreCallers} `}
        {statement.is_n_plus_one && `${text().loop} `}
        {callers.length > 0 ? isSampled && text().sampled : isSampled ? text().noSampledCallers : text().noCallers}
      </p>
      <p class="onward">
        {trace_id && <a href={href(`/trace/${trace_id}`)}>{text().trace}</a>}
        <a href={href('/traces', { q })}>{text().traces}</a>
        {errors > 0 && <a href={href('/traces', { q: and(q, 'status:error') })}>{text().failed}</a>}
        <CopyText value={statement.text} label={text().copy} hint="y" hasKey />
      </p>
    </>
  );
}

function Callers({ callers }: Pick<Statement, 'callers'>) {
  return (
    <table class="callers">
      <thead>
        <tr>
          {[text().caller, text().requests, `${text().perRequest} p50`, 'p90'].map((name) => (
            <th key={name} scope="col">
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {callers.map(({ service, operation, requests, calls_p50, calls_p90, is_n_plus_one }) => (
          <tr key={`${service} ${operation}`}>
            <td>
              <ServiceLink service={service} /> {operation || text().rare} {is_n_plus_one && <b class="odd">N+1</b>}
            </td>
            <td>{count(requests)}</td>
            <td>{count(calls_p50)}</td>
            <td>{count(calls_p90)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
