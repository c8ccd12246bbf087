// What arrived while following, newest first. New records are shown at once only while the reader looks at the top and holds
// nothing; else they wait, so that the list never moves under the reader.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Record_ } from '../../api/client';
import { tail, type TailEvent } from './tail';

/** What the page holds while following; older records are read from the store again. */
const HELD_MAX = 20_000;

/** Records, and places where some are left out. */
export type Line = { record: Record_ } | { missed: number | null };

export interface Following {
  lines: Line[];
  waiting: number;
  /** Records of another collector may be late or lost. */
  isLacking: boolean;
  state: 'following' | 'reconnecting' | 'ended' | 'paused';
  pause: () => void;
  /** Shows what waits. */
  show: () => void;
}

export interface WantedFollowing {
  /** Null follows nothing. */
  q: string | null;
  after: string | null;
  /** The key of the response that it continues. */
  of: string | undefined;
  /** Whether the list may move now. */
  isFree: () => boolean;
}

const NONE: Line[] = [];

/** Orders the lines above the newest gap by their time: services send in batches, so records do not arrive in that order. */
export function newestFirst(lines: Line[]): Line[] {
  const gap = lines.findIndex((line) => !('record' in line));
  const records = (gap < 0 ? lines : lines.slice(0, gap)) as { record: Record_ }[];
  // Whole numbers as text, without leading zeros.
  const compare = (one: string, other: string) => one.length - other.length || (one < other ? -1 : Number(one > other));
  return [
    ...records.toSorted((a, b) => compare(b.record.time_unix_nano, a.record.time_unix_nano)),
    ...lines.slice(records.length),
  ];
}

export function useFollowing({ q, after, of, isFree }: WantedFollowing): Following {
  const [shown, setShown] = useState<{ lines: Line[]; of?: string | undefined }>({ lines: NONE });
  const [waiting, setWaiting] = useState(0);
  const [state, setState] = useState<'following' | 'reconnecting' | 'ended'>('following');
  const [isLacking, setLacking] = useState(false);
  const [isPaused, setPaused] = useState(false);
  const held = useRef<Line[]>([]);
  const paused = useRef(false);
  paused.current = isPaused;
  const free = useRef(isFree);
  free.current = isFree;

  const show = () => {
    const arrived = held.current;
    held.current = [];
    setWaiting(0);
    if (arrived.length)
      setShown((before) => ({ of, lines: newestFirst([...arrived, ...before.lines]).slice(0, HELD_MAX) }));
  };

  useEffect(() => {
    held.current = [];
    setShown({ lines: NONE });
    setWaiting(0);
    setPaused(false);
    setLacking(false);
    if (q === null) return undefined;
    const stop = new AbortController();
    let drawn: ReturnType<typeof setTimeout> | undefined;
    const draw = () => {
      drawn = undefined;
      if (!paused.current && free.current()) show();
      else setWaiting(held.current.length);
    };
    const emit = (events: TailEvent[]) => {
      const arrived: Line[] = [];
      for (const event of events) {
        if (event.kind === 'state') setState(event.state);
        else if (event.kind === 'missing') setLacking(event.isLacking);
        else arrived.push(event.kind === 'record' ? { record: event.record } : { missed: event.records });
      }
      if (arrived.length === 0) return;
      held.current = [...arrived.reverse(), ...held.current].slice(0, HELD_MAX);
      // Some times a second, however fast records come.
      drawn ??= setTimeout(draw, 120);
    };
    void tail(q, after, emit, stop.signal);
    return () => {
      clearTimeout(drawn);
      stop.abort();
    };
    // `after` is where it began; what comes later moves nothing.
  }, [q, of]);

  return {
    // A new response has these records itself.
    lines: shown.of === of ? shown.lines : NONE,
    waiting,
    isLacking,
    state: isPaused ? 'paused' : state,
    show: () => {
      setPaused(false);
      show();
    },
    pause: () => {
      if (isPaused) show();
      setPaused(!isPaused);
    },
  };
}
