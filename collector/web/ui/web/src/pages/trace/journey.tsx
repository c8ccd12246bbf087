// The way of the request, place by place: who took how much of the whole, through caches and queues to the last consumer.
import { useContext } from 'preact/hooks';
import { getJson, UNLIMITED } from '../../api/client';
import { count, duration, share } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { href } from '../../frame/router';
import { proxyText, refusalOf } from '../../lib/proxies';
import { PartialNotice, ErrorNotice } from '../../components/error-notice';
import { Colours } from '../../lib/services';
import { text } from './texts';

interface Step {
  kind: 'service' | 'consumer' | 'cache' | 'database' | 'queue' | 'waiting' | 'external';
  name: string;
  work: string;
  depth: number;
  own_nano: number;
  share: number;
  times: number;
  errors: number;
  warnings: number;
  proxy?: { own_nano: number; retries: number; refused?: string };
}

interface Part {
  trace_id: string;
  relation: 'asked' | 'before' | 'after';
  duration_nano: number;
  steps: Step[];
  has_more: boolean;
  cut_short: string | null;
}

export function Journey({ id }: { id: string }) {
  const {
    value: journey,
    error,
    again,
  } = useLoad(
    `journey ${id}`,
    async (signal) =>
      (await getJson(`/api/v1/traces/${id}/journey`, {}, signal, UNLIMITED)) as { traces: Part[]; has_more: boolean },
  );
  if (!journey) return error ? <ErrorNotice error={error} again={again} /> : null;
  const value = journey.traces;
  return (
    <>
      {value.map((part) => (
        <table key={part.trace_id} class="journey">
          {part.relation !== 'asked' && (
            <caption>
              {text().relations[part.relation]}: <a href={href(`/trace/${part.trace_id}`)}>{part.trace_id}</a>,{' '}
              {duration(part.duration_nano)}
            </caption>
          )}
          <thead>
            <tr>
              {[text().journeyOf, text().ownTime, text().ofWhole].map((name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {part.steps.map((step, index) => (
              <Place key={index} step={step} />
            ))}
          </tbody>
        </table>
      ))}
      {value.some((part) => part.has_more) && <p class="cut missing">{text().journeyCut}</p>}
      {journey.has_more && <p class="cut missing">{text().moreLinked}</p>}
      {value.find((part) => part.cut_short) && (
        <PartialNotice reason={value.find((part) => part.cut_short)?.cut_short ?? ''} onward={again} />
      )}
    </>
  );
}

function Place({ step }: { step: Step }) {
  const colourOf = useContext(Colours);
  const isOurs = step.kind === 'service' || step.kind === 'consumer';
  const kind = text().kinds[step.kind];
  const facts = [
    step.times > 1 && text().calls(count(step.times)),
    step.errors > 0 && text().failedTimes(count(step.errors)),
    step.warnings > 0 && text().warned(count(step.warnings)),
  ];
  const { own_nano: inProxy = 0, retries = 0, refused } = step.proxy ?? {};
  facts.push(refusalOf(refused), retries > 0 && proxyText().retries(count(retries)));
  return (
    <tr>
      <th scope="row" style={{ paddingLeft: `${Math.min(step.depth, 12) * 20}px` }}>
        {kind && <span>{kind} </span>}
        <b class={isOurs ? colourOf(step.name) : 's6'}>{step.name}</b> {step.kind === 'waiting' ? '' : step.work}
        {facts.filter(Boolean).map((fact) => (
          <span key={fact as string} class={step.errors > 0 ? 'bad' : undefined}>
            {' '}
            · {fact}
          </span>
        ))}
        {inProxy > 0 && <span> · {proxyText().within(duration(inProxy))}</span>}
      </th>
      <td>{duration(step.own_nano)}</td>
      <td>
        <i
          style={{ width: `${Math.max(1, step.share * 100)}%` }}
          class={step.kind === 'waiting' ? 'waits' : undefined}
        />
        <span>{share(step.share)}</span>
      </td>
    </tr>
  );
}
