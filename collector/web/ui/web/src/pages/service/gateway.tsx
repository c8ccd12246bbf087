// The routes of a gateway and its clients. With the parameter `client`, only the requests of that client.
import { count } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import type { Range } from '../../frame/range';
import { href, hrefWith, param } from '../../frame/router';
import { period } from '../../frame/time';
import { condition } from '../../lib/query-syntax';
import { ErrorNotice, PartialNotice } from '../../components/error-notice';
import { took } from '../../components/finding-text';
import { CLIENT, OUTCOME, REFUSED, ROUTE, readRoutes, type Outcome, type Route, type Routes } from './gateway-calls';
import { text } from './gateway-texts';
import { useFold } from './tables';
import './gateway.css';

/** Failures are red, refusals amber, and the rest is plain. */
const TONES: Partial<Record<Outcome, string>> = {
  upstream_failed: 'failed',
  upstream_unreachable: 'failed',
  breaker_open: 'failed',
  fallback: 'failed',
  gateway_failed: 'failed',
  rate_limited: 'denied',
  unauthorised: 'denied',
};

interface GatewayProps {
  service: string;
  /** The search for the spans of the chosen instance. */
  q: string | undefined;
  range: Range;
  /** Changes whenever the page loads anew. */
  of: string;
}

export function Gateway({ service, q, range, of }: GatewayProps) {
  const client = param('client');
  const load = useLoad(`${of} ${client} ${q}`, (signal) => readRoutes(service, client, q, range, signal));
  const found = load.value;
  return (
    <section class={load.isLate && found ? 'gateway late' : 'gateway'}>
      {load.error && <ErrorNotice error={load.error} again={load.again} />}
      {client && (
        <p class="remark narrowed" role="status">
          <b>{text().onlyClient(client)}</b> <a href={hrefWith({ client: null })}>{text().allClients}</a>
        </p>
      )}
      {found?.routes.length === 0 && <p class="remark">{text().noRequests}</p>}
      {found && found.routes.length > 0 && (
        <div class="book">
          <RouteTable found={found} range={range} />
          {found.clients.length > 0 && <Clients found={found} />}
        </div>
      )}
      {found?.cut_short && <PartialNotice reason={found.cut_short} onward={load.again} />}
    </section>
  );
}

/** An access log has whole milliseconds. */
const brief = (nanos: number) => (nanos === 0 ? '<1 ms' : took(nanos));

/** The requests of a route that failed or were refused. */
const troubled = ({ outcomes }: Route) =>
  outcomes.reduce((sum, { outcome, requests }) => sum + (TONES[outcome] ? requests : 0), 0);

function RouteTable({ found, range }: { found: Routes; range: Range }) {
  const [rows, more] = useFold(found.routes.toSorted((a, b) => troubled(b) - troubled(a)));
  const sources = found.sources.map((source) => text().sources[source]);
  return (
    <div>
      <table class="routes">
        <thead>
          <tr>
            <th scope="col">
              {text().routes} <small>{period(range)}</small>
            </th>
            <th scope="col">{text().requests}</th>
            <th scope="col">{text().outcome}</th>
            <th scope="col">p95</th>
            <th scope="col">{text().inGateway}</th>
            <th scope="col">{text().inUpstream}</th>
            <th scope="col">{text().topClients}</th>
          </tr>
        </thead>
        <tbody>
          {rows.map((route) => (
            <RouteRow key={route.route} route={route} q={`${found.q} ${condition(ROUTE, route.route)}`} />
          ))}
        </tbody>
      </table>
      {more}
      <p class="source">
        {text().countedFrom(sources)} {text().split}
      </p>
    </div>
  );
}

function RouteRow({ route, q }: { route: Route; q: string }) {
  const traces = (and: string, order = '') => href('/traces', { q: `${q} ${and}`.trim(), order });
  const time = (nanos: number | null, key: string) =>
    nanos === null ? '–' : <a href={traces(`${key}>=${nanos}`, 'slowest')}>{brief(nanos)}</a>;
  return (
    <tr>
      <th scope="row">
        <a href={traces('')} title={route.route}>
          {route.route}
        </a>
        {route.breaker && (
          <a class={`breaker ${route.breaker}`} href={traces(condition(OUTCOME, 'breaker_open'))}>
            {text().breakers[route.breaker]}
          </a>
        )}
        {route.upstreams.length > 0 && <span title={route.upstreams.join(', ')}>→ {route.upstreams.join(', ')}</span>}
      </th>
      <td>
        <a href={traces('')}>{count(route.requests)}</a>
      </td>
      <td>
        {route.outcomes.map(({ outcome, requests }) => (
          <a key={outcome} class={TONES[outcome]} href={traces(condition(OUTCOME, outcome))}>
            {text().outcomes[outcome]} {count(requests)}
          </a>
        ))}
      </td>
      <td>
        <a href={traces('', 'slowest')}>{route.p95_nano === 0 ? brief(0) : took(route.p95_nano)}</a>
      </td>
      <td>{time(route.gateway_p95_nano, 'outrigger.gateway_time_ns')}</td>
      <td>{time(route.upstream_p95_nano, 'outrigger.upstream_time_ns')}</td>
      <td>
        {route.clients.map(({ client, requests }) => (
          <a key={client} href={hrefWith({ client })} title={`${client}: ${count(requests)}`}>
            {client}
          </a>
        ))}
      </td>
    </tr>
  );
}

function Clients({ found }: { found: Routes }) {
  const [rows, more] = useFold(found.clients);
  return (
    <aside class="notes">
      <table class="clients">
        <thead>
          <tr>
            <th scope="col">
              {text().clients} <small>{count(found.client_count)}</small>
            </th>
            <th scope="col">{text().requests}</th>
            <th scope="col">{text().refused}</th>
          </tr>
        </thead>
        <tbody>
          {rows.map(({ client, requests, refused }) => {
            const q = `${found.q} ${condition(CLIENT, client)}`;
            return (
              <tr key={client}>
                <th scope="row">
                  <a href={hrefWith({ client })} title={client}>
                    {client}
                  </a>
                </th>
                <td>
                  <a href={href('/traces', { q })}>{count(requests)}</a>
                </td>
                <td>
                  {refused > 0 ? (
                    <a class="denied" href={href('/traces', { q: `${q} ${REFUSED}` })}>
                      {count(refused)}
                    </a>
                  ) : (
                    '0'
                  )}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
      {more}
    </aside>
  );
}
