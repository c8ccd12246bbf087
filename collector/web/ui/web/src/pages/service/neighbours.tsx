// Who calls a service, whom it calls, and what its sidecar did.
import { count, share } from '../../frame/figures';
import { type Range } from '../../frame/range';
import { href } from '../../frame/router';
import { period } from '../../frame/time';
import { isSlower } from '../../lib/request-series';
import { proxyText, refusedIn } from '../../lib/proxies';
import { condition } from '../../lib/query-syntax';
import { callsOf, type ProxyFigures } from '../../lib/spans';
import { rateText, took, toService, toStatements } from '../../components/finding-text';
import type { Neighbour } from './calls';
import { useFold } from './tables';
import { text } from './texts';

/** From this share on, failures are shown instead of the duration. */
const FAILING = 0.01;

interface NeighboursProps {
  title: string;
  service: string;
  all: Neighbour[];
  /** The time that their figures cover. */
  shown: Range;
}

export function Neighbours({ title, service, all, shown }: NeighboursProps) {
  const isFailing = ({ errors, requests }: Neighbour) => errors / Math.max(1, requests) >= FAILING;
  const isTroubled = (one: Neighbour) => Number(isFailing(one) || isSlower(one.p95_nano, one.usually));
  const [rows, more] = useFold(
    all.toSorted((a, b) => isTroubled(b) - isTroubled(a)),
    6,
  );
  if (all.length === 0) return null;
  return (
    <section class="neighbours">
      <h2>
        {title} <small>{period(shown)}</small>
      </h2>
      <ul>
        {rows.map((one) => (
          <li key={one.name}>
            <a
              title={one.name}
              href={
                one.kind === 'service'
                  ? toService(one.name)
                  : one.kind === 'database'
                    ? toStatements({ database: one.name, service })
                    : href('/traces', {
                        q: `${condition('service', service)} ${callsOf(one.name, one.kind)}`,
                      })
              }
            >
              {one.name}
            </a>
            <span>{rateText(one.rate_per_s, '/s')}</span>
            {isFailing(one) ? (
              <b>{text().errorRate(share(one.errors / one.requests))}</b>
            ) : isSlower(one.p95_nano, one.usually) ? (
              <b class="slow">p95 {took(one.p95_nano)}</b>
            ) : (
              <span>p95 {took(one.p95_nano)}</span>
            )}
          </li>
        ))}
      </ul>
      {more}
    </section>
  );
}

export function Sidecar({ service, proxy, isGateway }: { service: string; proxy: ProxyFigures; isGateway: boolean }) {
  const traces = (and: string) => href('/traces', { q: `${condition('service', service)} ${and}` });
  const facts = [
    refusedIn(proxy) > 0 && text().refused(count(refusedIn(proxy)), count(proxy.requests)),
    proxy.p50_nano !== null && text().adds(took(proxy.p50_nano)),
  ];
  return (
    <section class="neighbours sidecar">
      <h2>
        {isGateway ? text().gateway : text().sidecar} <small>{facts.filter(Boolean).join(', ')}</small>
      </h2>
      <ul>
        {proxy.refused.map(({ reason, requests }) => (
          <li key={reason}>
            <a href={traces(`outrigger.proxy.refusal=${reason}`)}>{proxyText().reasons[reason]}</a>
            <b>{count(requests)}</b>
          </li>
        ))}
        {proxy.retries > 0 && (
          <li>
            <a href={traces('outrigger.proxy:*')}>{text().retries}</a>
            <span>{count(proxy.retries)}</span>
          </li>
        )}
      </ul>
    </section>
  );
}
