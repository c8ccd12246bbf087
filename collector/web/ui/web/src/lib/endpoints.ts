// Where this server takes telemetry, as the page's own server tells it: listeners may have other ports than the usual ones.
import { getJson } from '../api/client';

export interface Endpoints {
  otlp_grpc: string;
  otlp_http: string;
  web: string;
  /** The queue-bridge in the same process; null where the web UI shows remote ones. */
  queue: string | null;
  /** Whether senders need a token. */
  has_credentials: boolean;
}

export async function endpoints(signal: AbortSignal): Promise<Endpoints> {
  return getJson('/ui/endpoints.json', {}, signal) as Promise<Endpoints>;
}
