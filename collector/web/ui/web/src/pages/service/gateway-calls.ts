// The API call for the routes and the clients of a gateway, and the attributes that select their requests.
import { get, type Schemas } from '../../api/client';
import { rangeParams, type Range } from '../../frame/range';

export type Routes = Schemas['GatewayRoutes'];
export type Route = Routes['routes'][number];
export type Outcome = Route['outcomes'][number]['outcome'];

export const ROUTE = 'outrigger.route';
export const OUTCOME = 'outrigger.outcome';
export const CLIENT = 'outrigger.client';
export const REFUSED = `${OUTCOME} in (rate_limited, unauthorised)`;

/** `q` narrows the requests to an instance. */
export function readRoutes(service: string, client: string, q: string | undefined, range: Range, signal: AbortSignal) {
  return get('/api/v1/services/routes', { service, client, q, ...rangeParams(range) }, signal);
}
