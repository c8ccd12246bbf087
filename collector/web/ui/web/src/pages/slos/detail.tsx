// An open SLO: its error budget over time, its counts, its rules, and the links to its bad requests.
import { Fragment } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { get } from '../../api/client';
import { count, short } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { type Range } from '../../frame/range';
import { change, href, param } from '../../frame/router';
import { dateTime } from '../../frame/time';
import { Chart } from '../../components/chart';
import { Confirm } from '../../components/confirm';
import { CopyText } from '../../components/copy-text';
import { ErrorNotice } from '../../components/error-notice';
import { toService } from '../../components/finding-text';
import { SloForm } from '../../components/slo-form';
import { achievedText, alterSlo, toBadRequests, type Slo } from '../../lib/slos';
import { text } from './texts';

const NONE: never[] = [];
const CHART_HEIGHT = 200;
const figure = (value: number) => `${short(value)}%`;
const minuteOf = (time: string) => dateTime(Date.parse(time)).slice(0, -3);

export function Detail({ slo, mayChange }: { slo: Slo; mayChange: boolean }) {
  const [action, setAction] = useState<'change' | 'remove' | null>(null);
  const showsRules = param('rules') !== '';
  const closeForm = (name?: string) => {
    setAction(null);
    if (name !== undefined) change({ id: name }, 'replace');
  };
  const remove = async () => {
    await alterSlo('remove', { name: slo.name });
    change({ id: null }, 'replace');
  };
  return (
    <>
      {slo.error && <p class="remark">{slo.error}</p>}
      {slo.budget && <BurnDown slo={slo} />}
      {slo.budget?.is_partial && <p class="remark">{text().partial(minuteOf(slo.budget.since))}</p>}
      {slo.state === 'no_requests' && <p class="remark">{text().noRequests}</p>}
      <dl>
        {factsOf(slo).map(([name, value]) => (
          <Fragment key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </Fragment>
        ))}
      </dl>
      <p class="onward">
        <a href={toBadRequests(slo, selectedRange())}>{text().badTraces[slo.latency ? 'slow' : 'failed']}</a>
        <a href={toService(slo.service)}>{text().service}</a>
        <a href={href('/alerts', { find: `slo=${slo.name}` })}>{text().alerts}</a>
        <button
          type="button"
          class="act"
          aria-expanded={showsRules}
          onClick={() => change({ rules: showsRules ? null : '1' }, 'replace')}
        >
          {text().rules}
        </button>
        {slo.saved && mayChange && (
          <>
            <button type="button" class="act" onClick={() => setAction('change')}>
              {text().change}
            </button>
            <button type="button" class="act" onClick={() => setAction('remove')}>
              {text().remove}
            </button>
          </>
        )}
      </p>
      {action === 'change' && <SloForm changed={slo} close={closeForm} />}
      {action === 'remove' && (
        <Confirm
          question={text().reallyRemove(slo.name)}
          yes={text().yesRemove}
          run={remove}
          close={() => setAction(null)}
        />
      )}
      {showsRules && <Rules slo={slo} />}
    </>
  );
}

function factsOf({ name, route, objective, latency, budget, burn_rate, saved }: Slo): [string, string][] {
  const facts: [string, string][] = [[text().objective, text().meaning(objective, latency)]];
  if (route) facts.push([text().route, route]);
  if (budget) {
    const allowed = short(budget.allowed_bad_requests);
    facts.push([text().requests, text().achieved(count(budget.requests), achievedText(budget.achieved, objective))]);
    facts.push([latency ? text().slow : text().failed, text().allowed(count(budget.bad_requests), allowed)]);
  }
  if (typeof burn_rate === 'number') facts.push([text().burnRate, text().burning(short(burn_rate))]);
  facts.push([text().name, name]);
  facts.push([text().source, saved ? text().savedBy(saved.by, minuteOf(saved.at)) : text().configured]);
  return facts;
}

/** The range that a drag over the chart has selected. */
function selectedRange(): Range | null {
  const start = Date.parse(param('start'));
  const end = Date.parse(param('end'));
  return start < end ? { start, end } : null;
}

function BurnDown({ slo }: { slo: Slo }) {
  const { value, error, again } = useLoad(JSON.stringify([slo.name, slo.budget]), (stop) =>
    get('/api/v1/slos/budget', { name: slo.name }, stop),
  );
  const selected = selectedRange();
  const drawn = useMemo(() => {
    const all = (value?.times ?? []).map((time, index) => ({ time, left: value?.remaining[index] ?? null }));
    const within = all.filter(
      ({ time }) => !selected || (time * 1000 >= selected.start && time * 1000 <= selected.end),
    );
    const points = within.length > 1 ? within : all;
    return { times: points.map(({ time }) => time), lines: [{ labels: {}, values: points.map(({ left }) => left) }] };
  }, [value, selected?.start, selected?.end]);
  if (error) return <ErrorNotice error={error} again={again} />;
  return (
    <div class="burn-down">
      <small>{text().chartTitle}</small>{' '}
      {selected && (
        <button type="button" class="act" onClick={() => change({ start: null, end: null })}>
          {text().all}
        </button>
      )}
      {drawn.times.length > 0 && (
        <Chart
          times={drawn.times}
          lines={drawn.lines}
          examples={NONE}
          made={NONE}
          chosen={null}
          figure={figure}
          high={CHART_HEIGHT}
          label={text().chart(slo.name)}
          limit={{ value: 0, text: text().spent }}
        />
      )}
    </div>
  );
}

function Rules({ slo }: { slo: Slo }) {
  const { value, error, again } = useLoad(JSON.stringify([slo.name, slo.saved]), (stop) =>
    get('/api/v1/slos/rules', { name: slo.name }, stop),
  );
  if (error) return <ErrorNotice error={error} again={again} />;
  if (!value) return null;
  return (
    <>
      <p class="remark">
        <CopyText value={value.yaml} />
      </p>
      <pre>{value.yaml}</pre>
    </>
  );
}
