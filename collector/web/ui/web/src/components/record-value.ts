// Finds the value of a column in a log record.
import type { Record_ } from '../api/client';
import { structureOf, valueAt } from './json-tree';

/** The value of a field of a record, wherever it stands. */
export function valueOf(record: Record_, field: string): unknown {
  const key = field.startsWith('"') ? field.slice(1, -1).replace(/\\(["\\])/g, '$1') : field;
  if (field === key && key in record && key !== 'attributes' && key !== 'resource' && key !== 'scope')
    return record[key as keyof Record_];
  const places = [record.attributes, record.scope?.attributes, record.resource] as (
    Record<string, unknown> | undefined
  )[];
  const found = places.find((place) => place && key in place)?.[key];
  if (found !== undefined || !key.startsWith('body.')) return found;
  return valueAt(
    structureOf(record.body),
    key.slice(5).replace(/^"(.*)"$/s, (_, inner: string) => inner.replace(/\\(["\\])/g, '$1')),
  );
}
