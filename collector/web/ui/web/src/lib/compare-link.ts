// The address of a comparison: what a selection has in common, against the rest of a query. Its times are absolute.
import { toMoments, type Range } from '../frame/range';
import { href } from '../frame/router';
import type { Fault } from './findings';
import { condition } from './query-syntax';

export type Signal = 'spans' | 'logs';

export interface Compared {
  signal: Signal;
  /** The query that selects; empty where `during` or `slowest` does. */
  selected: string;
  /** The query for both sides: the selection is compared with its other matches. */
  among: string;
  range: Range;
  /** Selects only what began in this part of the range. */
  during?: Range | undefined;
  /** Selects the spans that are much slower than others of their operation. */
  slowest?: boolean;
}

export function toComparison({ signal, selected, among, range, during, slowest }: Compared): string {
  const part = during && toMoments(during.start, during.end);
  return href(signal === 'spans' ? '/compare-traces' : '/compare-logs', {
    q: among,
    selected,
    slowest: slowest ? '1' : null,
    from: part?.start,
    to: part?.end,
    ...toMoments(range.start, range.end),
  });
}

/** Compares the spans of a fault with the rest of their service. A comparison skips the fields that select, so the fault's one value is left out. */
export function toFaultComparison({ q, only, caller, service }: Fault, range: Range): string {
  const selected = only ? q.replace(` ${condition(only.field, only.value)} `, ' ') : q;
  return toComparison({ signal: 'spans', selected, among: condition('service', caller?.name ?? service), range });
}
