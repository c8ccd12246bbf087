// The API calls of the Traces page, apart from the search itself.
import { getJson, type Schemas } from '../../api/client';
import { rangeParams, type Range } from '../../frame/range';
import { zone } from '../../frame/time';
import { bodyText } from '../../components/message';
import { tableOfSpans, type TraceSummary } from '../../lib/spans';

const CLOCK_MARGIN_MS = 600_000;

/** What is near when no span matches: other spellings, one condition less, other times. */
export async function whyNothing(q: string, range: Range, signal: AbortSignal): Promise<Schemas['Nothing'] | null> {
  const response = (await getJson(
    '/api/v1/spans/search',
    { q, ...rangeParams(range), tz: zone(), limit: 1, why: true },
    signal,
  )) as { nothing?: Schemas['Nothing'] };
  return response.nothing ?? null;
}

/** For each field, its values in any span of each trace, the most frequent first. */
export async function valuesOfTraces(
  traces: TraceSummary[],
  fields: string[],
  signal: AbortSignal,
): Promise<Map<string, Map<string, string[]>>> {
  const starts = traces.map((trace) => Date.parse(trace.time));
  const end = Math.max(...traces.map((trace) => Date.parse(trace.time) + trace.duration_nano / 1e6));
  // A wrong clock may put a span outside its trace.
  const range = rangeParams({ start: Math.min(...starts) - CLOCK_MARGIN_MS, end: end + CLOCK_MARGIN_MS });
  const ids = traces.map((trace) => trace.trace_id).join(',');
  const all = new Map<string, Map<string, string[]>>();
  for (const field of fields) {
    const { rows } = await tableOfSpans(
      {
        q: `trace_id in (${ids}) ${field}:* | stats count() as n by trace_id as "trace", ${field} as "value" | sort by n desc`,
        ...range,
      },
      signal,
    );
    const values = new Map<string, string[]>();
    for (const [trace, value] of rows as [string, unknown][])
      values.set(trace, [...(values.get(trace) ?? []), bodyText(value)]);
    all.set(field, values);
  }
  return all;
}
