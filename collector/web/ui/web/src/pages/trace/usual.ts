// What is usual for an operation: its median of the last day.
import { useLoad } from '../../frame/load';
import { readOperations } from '../../lib/spans';

/** Fewer spans say nothing about what is usual. */
const SPANS_LEAST = 5;

export function useUsual(service: string | undefined, name: string): number | undefined {
  const { value } = useLoad(service ?? null, (signal) => readOperations(service ?? '', { since: '24h' }, signal));
  return (
    value?.operations.find((operation) => operation.name === name && operation.requests >= SPANS_LEAST)?.p50_nano ??
    undefined
  );
}
