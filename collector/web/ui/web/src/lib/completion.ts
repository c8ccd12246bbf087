// Completes fields and values in searches of logs and spans, from the index of names.
import { getJson, type Schemas } from '../api/client';
import { short } from '../frame/figures';
import { rangeParams, range } from '../frame/range';
import type { Complete, Suggestion } from './query-editor';
import { closest, findNames, type Name, type NamesQuery } from './names';
import { fieldName, pipes, valueText } from './query-syntax';

type Signal = 'logs' | 'spans';

const SHOWN = 12;
/** The fields that are not attributes. */
const OWN: Record<Signal, string[]> = {
  logs: ['service', 'level', 'trace_id', 'span_id', 'event_name', 'scope_name', 'scope_version', 'body'],
  spans: [
    'service',
    'level',
    'name',
    'kind',
    'status',
    'status_message',
    'duration',
    'trace_id',
    'span_id',
    'parent_span_id',
    'scope_name',
    'scope_version',
  ],
};
/** Values that are offered whether or not a record has them. */
const FIXED = new Map([
  ['level', ['fatal', 'error', 'warn', 'info', 'debug', 'trace']],
  ['status', ['error', 'ok']],
  ['kind', ['server', 'client', 'internal', 'producer', 'consumer']],
]);

export function completion(signal: Signal): Complete {
  return async (place, query) => {
    const typed = place.typed.replace(/^"|"$/g, '');
    if (place.of === 'value') return values(signal, place.field, typed);
    const fields = closest(await names({ q: typed, kind: 'field', signal, limit: SHOWN }));
    const own = OWN[signal].filter((name) => typed !== '' && name.startsWith(typed.toLowerCase()));
    const words = /\S/.test(pipes(query).query.slice(0, place.from)) ? ['AND', 'OR', 'NOT'] : ['NOT'];
    const records = new Map(fields.map((field) => [field.name, field.records]));
    return [
      ...[...new Set([...own, ...records.keys()])].map((name) => ({
        text: name === 'duration' ? 'duration>' : `${name}:`,
        label: name,
        ...about(records.get(name)),
      })),
      ...words
        .filter((word) => typed !== '' && word.startsWith(typed.toUpperCase()))
        .map((word) => ({ text: `${word} `, label: word })),
    ];
  };
}

async function values(signal: Signal, written: string, typed: string): Promise<Suggestion[]> {
  const isOwn = OWN[signal].includes(written);
  const fixed = isOwn && FIXED.get(written);
  if (fixed) return fixed.filter((value) => value.startsWith(typed.toLowerCase())).map((value) => ({ text: value }));
  const field = isOwn || written.startsWith('body.') ? written : fieldName(written);
  const kind = field === 'service' || field === 'service.name' ? 'service' : field === 'name' ? 'operation' : 'value';
  const found = closest(
    await names({ q: typed, kind, signal, ...(kind === 'value' ? { parent: field } : {}), limit: SHOWN }),
  );
  if (kind === 'value' && found.every((value) => value.has_typo)) {
    const rare = await rareValues(signal, field, typed);
    if (rare.length > 0) return rare;
  }
  // Several services may have an operation of one name.
  const records = new Map<string, number>();
  for (const value of found) records.set(value.name, (records.get(value.name) ?? 0) + value.records);
  return [...records].map(([value, count]) => suggestion(value, count));
}

/** The index holds frequent values only. Others, such as ids, are looked up in the records of the range. */
async function rareValues(signal: Signal, field: string, typed: string): Promise<Suggestion[]> {
  const q = /^[\p{L}\p{N}_.-]+$/u.test(typed) ? `${field}:${valueText(typed)}*` : '';
  const response = (await getJson(`/api/v1/${signal}/field-values`, {
    field,
    q,
    ...rangeParams(range()),
    limit: SHOWN,
  }).catch(() => undefined)) as Schemas['FieldValues'] | undefined;
  return (response?.values ?? [])
    .filter(({ value }) => value !== null && String(value).toLowerCase().includes(typed.toLowerCase()))
    .map(({ value, count }) => suggestion(value, Number(count)));
}

/** Completion is optional, so a failure offers nothing. */
async function names(query: NamesQuery): Promise<Name[]> {
  return (await findNames(query).catch(() => undefined))?.names ?? [];
}

const about = (records: number | undefined) => (records ? { detail: `≈ ${short(records)}` } : {});
const suggestion = (value: unknown, records: number): Suggestion => ({
  text: valueText(value),
  label: String(value).slice(0, 80),
  ...about(records),
});
