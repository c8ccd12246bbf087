// The records around one, which grow on either side for as long as there are more.
import { useRef, useState } from 'preact/hooks';
import { get, type Record_ } from '../../api/client';
import { useLoad, type Loaded } from '../../frame/load';

/** Records on each side at first, and further ones on request. */
const FIRST = 50;
const FURTHER = 200;

export type Side = 'before' | 'after';

export interface Context {
  record: Record_ | null;
  /** Newest first, with `record` among them. */
  records: Record_[];
  hasMore: Record<Side, boolean>;
  cutShort: string | null;
}

async function first(id: string, of: string, signal: AbortSignal): Promise<Context> {
  const { record, before, after, cut_short } = await get(
    '/api/v1/logs/context',
    { id, of, before: FIRST, after: FIRST },
    signal,
  );
  return {
    record,
    records: record ? [...after, record, ...before] : [],
    hasMore: { before: before.length === FIRST, after: after.length === FIRST },
    cutShort: cut_short,
  };
}

/** Continues from the outermost record of a side, because one request has at most 1,000 on each. */
async function widened(context: Context, side: Side, of: string, signal: AbortSignal): Promise<Context> {
  const { records, hasMore } = context;
  const id = records.at(side === 'before' ? -1 : 0)?.id;
  const found = await get('/api/v1/logs/context', { id, of, before: 0, after: 0, [side]: FURTHER }, signal);
  return {
    ...context,
    records: [...found.after, ...records, ...found.before],
    hasMore: { ...hasMore, [side]: found[side].length === FURTHER || found.cut_short !== null },
    cutShort: found.cut_short ?? context.cutShort,
  };
}

/** `of` is `stream` or `all`. */
export function useContextOf(id: string, of: string): Loaded<Context> & { widen: (side: Side) => void } {
  const about = `${id} ${of}`;
  const [step, setStep] = useState<{ about: string; from: Context; side: Side }>();
  const latest = useRef(about);
  // A step belongs to one context, and does not return with it.
  if (latest.current !== about) setStep(undefined);
  latest.current = about;
  const own = step?.about === about ? step : undefined;
  const loaded = useLoad(`${about} ${own?.side} ${own?.from.records.length}`, (signal) =>
    own ? widened(own.from, own.side, of, signal) : first(id, of, signal),
  );
  const widen = (side: Side): void => {
    if (loaded.value && !loaded.isLoading) setStep({ about, from: loaded.value, side });
  };
  return { ...loaded, widen };
}
