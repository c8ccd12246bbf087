// What sidecars and gateways did, apart from the figures of their services: the time in them, retries and refusals.
import { Fragment } from 'preact';
import { count, duration, short } from '../../frame/figures';
import { href } from '../../frame/router';
import { texts } from '../../frame/texts';
import { proxyText, refusedIn } from '../../lib/proxies';
import { condition } from '../../lib/query-syntax';
import { colourOf } from '../../lib/services';
import type { Graph, ProxyFigures } from '../../lib/spans';

const text = texts({
  en: {
    title: 'Sidecars and gateways',
    of: 'Service',
    requests: 'Requests',
    p50: 'Proxy time p50',
    retries: 'Retries',
    refused: 'Refused',
    to: (name: string) => `calls to ${name}`,
    only: 'All data for this service comes from its sidecar.',
  },
  ko: {
    title: '사이드카와 게이트웨이',
    of: '서비스',
    requests: '요청',
    p50: '프록시 시간 p50',
    retries: '재시도',
    refused: '거부',
    to: (name: string) => `${name} 호출`,
    only: '이 서비스의 데이터는 사이드카에서만 수신됩니다.',
  },
});

const took = (nanoseconds: number | null) => (nanoseconds === null ? '–' : duration(nanoseconds));
const troubleIn = (proxy: ProxyFigures | undefined) => refusedIn(proxy) + (proxy?.retries ?? 0);

/** A row for each proxy, the most troubled first. Below it are those of its calls that were refused or repeated. */
export function Proxies({ graph }: { graph: Graph }) {
  const nodes = graph.nodes
    .filter((node) => node.kind === 'service' && node.proxy)
    .toSorted((a, b) => troubleIn(b.proxy) - troubleIn(a.proxy));
  if (nodes.length === 0) return null;
  return (
    <table class="proxies">
      <caption>{text().title}</caption>
      <thead>
        <tr>
          {[text().of, text().requests, text().p50, 'p95', text().retries, text().refused].map((name) => (
            <th key={name} scope="col">
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {nodes.map(({ name, proxy }) => (
          <Fragment key={name}>
            <tr>
              <th scope="row">
                <a
                  class={colourOf(name)}
                  title={name}
                  href={href('/traces', { q: `${condition('service', name)} outrigger.proxy:*` })}
                >
                  {name}
                </a>
              </th>
              {proxy && <Cells proxy={proxy} services={[name]} />}
            </tr>
            {graph.edges
              .filter((edge) => edge.from === name && troubleIn(edge.proxy) > 0)
              .map((edge) => (
                <tr key={edge.to} class="call">
                  <th scope="row" title={edge.to}>
                    {text().to(edge.to)}
                  </th>
                  {edge.proxy && <Cells proxy={edge.proxy} services={[name, edge.to]} />}
                </tr>
              ))}
          </Fragment>
        ))}
      </tbody>
    </table>
  );
}

/** The calls to a service that proxies refused. Their spans belong to the callers, or to its own sidecar. */
export function RefusedCalls({ callee, calls, callers }: { callee: string; calls: number; callers: string[] }) {
  const q = `${anyOf([...callers, callee])} outrigger.proxy.refusal:*`;
  return (
    <a class="to-it" title={proxyText().callsRefused(count(calls))} href={href('/traces', { q })}>
      <b>{proxyText().refused(calls < 1000 ? count(calls) : short(calls))}</b>
    </a>
  );
}

function anyOf(services: string[]): string {
  const conditions = services.map((name) => condition('service', name)).join(' OR ');
  return services.length > 1 ? `(${conditions})` : conditions;
}

/** `services` are those whose proxies may have refused the requests. */
function Cells({ proxy, services }: { proxy: ProxyFigures; services: string[] }) {
  const refused = (reason: string) => href('/traces', { q: `${anyOf(services)} outrigger.proxy.refusal=${reason}` });
  return (
    <>
      <td>{count(proxy.requests)}</td>
      <td>{took(proxy.p50_nano)}</td>
      <td>{took(proxy.p95_nano)}</td>
      <td>{count(proxy.retries)}</td>
      <td>
        {proxy.refused.map(({ reason, requests }) => (
          <a key={reason} href={refused(reason)}>
            <b>{count(requests)}</b> {proxyText().reasons[reason]}
          </a>
        ))}
        {proxy.is_only_source && <span>{text().only}</span>}
      </td>
    </>
  );
}
