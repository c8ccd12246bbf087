// SLOs, the worst first. One opens with its error budget over time.
import { count } from '../../frame/figures';
import { change, hrefWith, param } from '../../frame/router';
import { useTitle } from '../../frame/title';
import { ErrorNotice } from '../../components/error-notice';
import { GroupTable } from '../../components/groups';
import { legible } from '../../components/message';
import { SloForm } from '../../components/slo-form';
import { sloColumns, SloProblems, SloTitle } from '../../components/slos';
import { indicatorText, sloText, useSlos, type Slo } from '../../lib/slos';
import { Detail } from './detail';
import { text } from './texts';
import './slos.css';

const EXAMPLE = 'collector:\n  slos:\n    - { service: checkout, objective: 99.9 }';

export default function Slos() {
  const service = param('service');
  const { value: all, error, again } = useSlos(service);
  const isAdding = param('add') !== '' && all?.may_change === true;
  useTitle(sloText().title);
  const slos = all?.slos.map((slo) => ({ ...slo, id: slo.name })) ?? [];
  return (
    <div class="slos">
      {all ? <Headline slos={slos} /> : <h1 class="unseen">{sloText().title}</h1>}
      {error && <ErrorNotice error={error} again={again} />}
      {all && (
        <div class={error ? 'late' : undefined}>
          <SloProblems all={all} />
          {service && (
            <p class="remark">
              {text().ofService(legible(service))} <a href={hrefWith({ service: null })}>{text().all}</a>
            </p>
          )}
          <div class="bar">
            <span role="status">
              <b>{text().count(count(slos.length))}</b>, {text().window}
            </span>
            {all.may_change && (
              <button
                type="button"
                class="act"
                aria-expanded={isAdding}
                onClick={() => change({ add: isAdding ? null : '1' }, 'replace')}
              >
                {sloText().add}
              </button>
            )}
          </div>
          {isAdding && (
            <SloForm service={service} close={(name) => change({ add: null, id: name ?? param('id') }, 'replace')} />
          )}
          {slos.length > 0 ? (
            <GroupTable
              groups={slos}
              total={slos.length}
              more={undefined}
              title={{ name: sloText().slo, cell: (slo) => <Title slo={slo} /> }}
              columns={sloColumns()}
              detail={(slo) => <Detail slo={slo} mayChange={all.may_change} />}
            />
          ) : (
            <>
              <p class="remark">{text().how}</p>
              <pre>{EXAMPLE}</pre>
            </>
          )}
        </div>
      )}
    </div>
  );
}

function Title({ slo }: { slo: Slo }) {
  return (
    <>
      <b>{legible(slo.service)}</b> <SloTitle slo={slo} />
    </>
  );
}

/** Names the worst SLO, if any is at risk. */
function Headline({ slos }: { slos: Slo[] }) {
  const verdicts: Partial<Record<Slo['state'], string>> = text().worst;
  const [worst, ...others] = slos.filter(({ state }) => verdicts[state]);
  const calm = slos.every(({ state }) => state === 'ok') ? text().calm : text().unmeasured;
  return (
    <div class="finding">
      {worst ? (
        <h1 class={worst.state === 'slow_burn' ? 'warn' : undefined}>
          <b>{legible(worst.service)}</b> ({legible(indicatorText(worst))}) {verdicts[worst.state]}
        </h1>
      ) : (
        <h1>{slos.length > 0 ? calm : text().none}</h1>
      )}
      {others.length > 0 && <p>{text().others(count(others.length))}</p>}
    </div>
  );
}
