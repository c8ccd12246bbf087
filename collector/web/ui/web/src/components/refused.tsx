// Requests that were turned away whole: why, what mends it, and who sent them.
import { get, type Schemas } from '../api/client';
import { count } from '../frame/figures';
import { plural, texts } from '../frame/texts';
import { dateTime } from '../frame/time';
import type { Refused } from '../lib/ledger';
import { refusal } from '../lib/refusals';
import './refused.css';

export type RefusedRequest = Schemas['RefusedRequests']['refused'][number];

const text = texts({
  en: {
    times: (number: string) => plural(number, 'time'),
    from: (agent: string, address: string) => [agent, address && `from ${address}`].filter(Boolean).join(' '),
    more: (number: number) => `and ${plural(number, 'more sender')}`,
  },
  ko: {
    times: (number: string) => `${number}회`,
    from: (agent: string, address: string) => [agent, address].filter(Boolean).join(', '),
    more: (number: number) => `외 ${number}곳`,
  },
});

/** The newest refused requests. */
export async function refusedRequests(signal: AbortSignal): Promise<RefusedRequest[]> {
  return (await get('/api/v1/ingest/refused', {}, signal)).refused;
}

export interface Cause {
  reason: string;
  requests: number;
  /** The newest first; empty when they are too long ago. */
  lines: RefusedRequest[];
}

/** What the ledger counted with what is known of the newest, the latest trouble first. */
export function causesOf(counted: Refused[], lines: RefusedRequest[]): Cause[] {
  const reasons = [...new Set([...lines.map((line) => line.reason), ...counted.map((one) => one.reason)])];
  return reasons.map((reason) => {
    const own = lines.filter((line) => line.reason === reason);
    const sum = (all: { requests: number }[]) => all.reduce((total, one) => total + one.requests, 0);
    return { reason, requests: Math.max(sum(counted.filter((one) => one.reason === reason)), sum(own)), lines: own };
  });
}

/** Senders of one cause that are listed. */
const SENDERS = 4;

export function Causes({ causes }: { causes: Cause[] }) {
  return (
    <ul class="causes">
      {causes.map(({ reason, requests, lines }) => (
        <li key={reason}>
          <p>
            <b>{refusal(reason)[0]}</b> {text().times(count(requests))}
          </p>
          <p>{refusal(reason)[1] || lines[0]?.remedy}</p>
          <ul>
            {lines.slice(0, SENDERS).map((line) => (
              <li key={line.protocol + line.path + line.address + line.agent + line.message} title={line.message}>
                <time>{dateTime(Date.parse(line.time))}</time> <span>{line.path}</span>{' '}
                <span>
                  {text().from(line.agent, line.address)}
                  {line.requests > 1 && `, ${text().times(count(line.requests))}`}
                </span>
              </li>
            ))}
            {lines.length > SENDERS && <li>{text().more(lines.length - SENDERS)}</li>}
          </ul>
        </li>
      ))}
    </ul>
  );
}
