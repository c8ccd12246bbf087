// The columns of a table of SLOs, and the section of a service's page that lists its SLOs and adds one.
import { useState } from 'preact/hooks';
import { worded } from '../api/wording';
import { environmentName } from '../frame/environment';
import { short } from '../frame/figures';
import { isFile } from '../frame/file';
import { href } from '../frame/router';
import { achievedText, indicatorText, periodText, remainingText, sloText as text, useSlos } from '../lib/slos';
import type { Slo, Slos } from '../lib/slos';
import { ErrorNotice } from './error-notice';
import type { Column } from './groups';
import { legible } from './message';
import { SloForm } from './slo-form';
import './groups.css';
import './slos.css';

/** The classes of the states that need attention. */
const LOOKS: Partial<Record<Slo['state'], string>> = { fast_burn: 'bad', slow_burn: 'odd', exhausted: 'bad' };

export const sloColumns = (): Column<Slo>[] => [
  { name: text().objective, look: 'number wide', cell: ({ objective }) => `${objective}%` },
  {
    name: text().achieved,
    look: 'number wide',
    cell: ({ budget, objective }) => (budget ? achievedText(budget.achieved, objective) : '–'),
  },
  { name: text().remaining, look: 'number', cell: ({ budget }) => (budget ? <Budget left={budget.remaining} /> : '–') },
  {
    name: text().burnRate,
    look: 'number wide',
    cell: ({ burn_rate }) => (typeof burn_rate === 'number' ? `${short(burn_rate)}×` : '–'),
  },
  { name: text().state, look: '', cell: (slo) => <State slo={slo} /> },
  { name: text().period, look: 'wide', cell: ({ budget }) => (budget ? periodText(budget, Date.now()) : '–') },
];

function Budget({ left }: { left: number }) {
  return (
    <span class="slo-budget">
      <span class="widest">
        <i style={{ width: `${Math.max(left, 0)}%` }} />
      </span>
      <b class={left <= 0 ? 'bad' : undefined}>{remainingText(left)}</b>
    </span>
  );
}

function State({ slo: { state, is_counting } }: { slo: Slo }) {
  const label = state === 'unknown' && is_counting ? text().counting : text().states[state];
  return LOOKS[state] ? <b class={LOOKS[state]}>{label}</b> : <>{label}</>;
}

/** What an SLO measures, and in which environment. */
export function SloTitle({ slo }: { slo: Slo }) {
  return (
    <>
      {legible(indicatorText(slo))}
      {slo.environment && <small> {legible(environmentName(slo.environment))}</small>}
    </>
  );
}

export function SloProblems({ all: { problem_wordings: problems, slos } }: { all: Slos }) {
  // One cause, such as a timeout, usually fails many SLOs.
  const errors = new Set([...problems.map(worded), ...slos.flatMap(({ error }) => error ?? [])]);
  return (
    <>
      {[...errors].slice(0, 3).map((error) => (
        <p key={error} class="error-text slo-problem" role="alert">
          <b>{error}</b>
        </p>
      ))}
    </>
  );
}

export function ServiceSlos({ service }: { service: string }) {
  // An incident file has no SLOs.
  return isFile ? null : <Section service={service} />;
}

function Section({ service }: { service: string }) {
  const { value: all, error, again } = useSlos(service);
  const [isAdding, setAdding] = useState(false);
  const columns = sloColumns();
  return (
    <section class="service-slos" aria-label={text().title}>
      <div class="slo-head">
        <h2>{text().title}</h2>
        {all?.may_change && (
          <button type="button" class="act" aria-expanded={isAdding} onClick={() => setAdding(!isAdding)}>
            {text().add}
          </button>
        )}
      </div>
      {error && <ErrorNotice error={error} again={again} />}
      {all && <SloProblems all={all} />}
      {isAdding && <SloForm service={service} close={() => setAdding(false)} />}
      {all?.slos.length === 0 && !isAdding && <p class="remark">{text().noneForService}</p>}
      {all && all.slos.length > 0 && (
        <table class="groups">
          <thead>
            <tr>
              <th scope="col">{text().slo}</th>
              {columns.map(({ name, look }) => (
                <th key={name} scope="col" class={look}>
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          {all.slos.map((slo) => (
            <tbody key={slo.name}>
              <tr>
                <th scope="row">
                  <a href={href('/slos', { id: slo.name })} title={slo.name}>
                    <SloTitle slo={slo} />
                  </a>
                </th>
                {columns.map(({ name, look, cell }) => (
                  <td key={name} class={look}>
                    {cell(slo)}
                  </td>
                ))}
              </tr>
            </tbody>
          ))}
        </table>
      )}
    </section>
  );
}
