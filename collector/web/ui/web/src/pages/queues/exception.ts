// The exception behind a dead letter whose consumer said nothing, as SQS clients do. It is in the consumer's span.
import { getJson, type Schemas } from '../../api/client';
import { traceOf, type Letter, type Place } from './calls';

type Span = Schemas['Span'];

/** What the queue notes when a consumer reports no error. */
const SILENT_ERRORS = ['', 'its lease ended'];
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
const CLOCK_MARGIN_MS = 60_000;
/** Failed spans that are read of one trace, which can have the attempts of several messages and subscriptions. */
const SPANS = 30;

export const isSilent = (letter: Letter): boolean => SILENT_ERRORS.includes(letter.error) && traceOf(letter) !== null;

export async function readException(place: Place, letter: Letter, signal: AbortSignal): Promise<string | null> {
  const params = {
    q: `trace_id:${traceOf(letter)} kind:consumer status:error -messaging.system=outrigger`,
    start: new Date(Date.parse(letter.published_at) - CLOCK_MARGIN_MS).toISOString(),
    end: new Date(Date.parse(letter.dead_since) + CLOCK_MARGIN_MS).toISOString(),
    limit: SPANS,
  };
  const { records } = (await getJson('/api/v1/spans/search', params, signal)) as { records: Span[] };
  return exceptionIn(records, place, letter);
}

/** Describes the first of the spans that can be about this message, as in `billing: IOException: no route`. */
export function exceptionIn(spans: Span[], place: Place, letter: Letter): string | null {
  for (const span of spans.filter((span) => canBeAbout(span, place, letter))) {
    const thrown = span.events?.findLast((event) => event.name === 'exception')?.attributes;
    const parts = thrown ? rootCause(thrown) : [span.status_message];
    if (parts.some(Boolean)) return [span.service, ...parts].filter(Boolean).join(': ');
  }
  return null;
}

/** The type and the message. Spring wraps what a listener throws, and the last `Caused by:` of a Java trace names that. */
function rootCause(thrown: Record<string, unknown>): unknown[] {
  const causes = String(thrown['exception.stacktrace'] ?? '').match(/(?<=^Caused by: ).+/gm);
  return causes ? causes.slice(-1) : [thrown['exception.type'], thrown['exception.message']];
}

function canBeAbout({ attributes = {} }: Span, { topic, subscription }: Place, letter: Letter): boolean {
  // An SQS client knows a message with an idempotency key by another id.
  const id = (UUID.test(letter.id) && attributes['messaging.message.id']) || letter.id;
  const named = attributes['messaging.destination.subscription.name'] ?? subscription;
  const queue = String(attributes['messaging.destination.name'] ?? topic).replace(/\.fifo$/, '');
  return id === letter.id && named === subscription && [topic, `${topic}.${subscription}`].includes(queue);
}
