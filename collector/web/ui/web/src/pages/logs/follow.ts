// What arrived after a search, newest first: each record once, or a gap with its size. New records are shown at once only while the reader looks at the top and holds
// nothing; else they wait, so that the list never moves under the reader.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Found, Record_ } from '../../api/client';
import { zone } from '../../frame/time';
import { tail, type TailEvent } from './tail';

/** The most lines that the page shows while following, and the most that wait. Older ones become a gap. */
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
  q: string;
  /** The search that the tail continues; undefined follows nothing. */
  searched: Found | undefined;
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

/** The number of records that lines stand for, including those of counted gaps. */
export function recordsIn(lines: Line[]): number {
  return lines.reduce((sum, line) => sum + ('record' in line ? 1 : (line.missed ?? 0)), 0);
}

export function hasUncountedGap(lines: Line[]): boolean {
  return lines.some((line) => 'missed' in line && line.missed === null);
}

/** Keeps the first lines, and puts a gap in the place of the others. */
export function limited(lines: Line[], most: number): Line[] {
  if (lines.length <= most) return lines;
  const kept = lines.slice(0, most);
  const dropped = lines.slice(most);
  const missed = recordsIn(dropped);
  if (missed > 0) kept.push({ missed });
  if (hasUncountedGap(dropped)) kept.push({ missed: null });
  return kept;
}

/** The followed lines above the records of the search. An older page of the search also has the records that came late. */
export function above(followed: Line[], searched: Record_[]): Line[] {
  const ids = new Set(followed.flatMap((line) => ('record' in line ? [line.record.id] : [])));
  return [...followed, ...searched.filter(({ id }) => !ids.has(id)).map((record) => ({ record }))];
}

export function useFollowing({ q, searched, isFree }: WantedFollowing): Following {
  const [shown, setShown] = useState<{ lines: Line[]; of?: Found | undefined }>({ lines: NONE });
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
      setShown((before) => ({ of: searched, lines: limited(newestFirst([...arrived, ...before.lines]), HELD_MAX) }));
  };

  useEffect(() => {
    held.current = [];
    setShown({ lines: NONE });
    setWaiting(0);
    setPaused(false);
    setLacking(false);
    if (!searched) return undefined;
    const stop = new AbortController();
    let drawn: ReturnType<typeof setTimeout> | undefined;
    const draw = () => {
      drawn = undefined;
      if (!paused.current && free.current()) show();
      else setWaiting(recordsIn(held.current));
    };
    const emit = (events: TailEvent[]) => {
      const arrived: Line[] = [];
      for (const event of events) {
        if (event.kind === 'state') setState(event.state);
        else if (event.kind === 'missing') setLacking(event.isLacking);
        else arrived.push(event.kind === 'record' ? { record: event.record } : { missed: event.records });
      }
      if (arrived.length === 0) return;
      held.current = limited([...arrived.reverse(), ...held.current], HELD_MAX);
      // Some times a second, however fast records come.
      drawn ??= setTimeout(draw, 120);
    };
    // A store without records has no sequence yet, and all that it gets is new.
    void tail({ q, tz: zone(), after: searched.newest_sequence ?? 'start' }, emit, stop.signal);
    return () => {
      clearTimeout(drawn);
      stop.abort();
    };
  }, [searched]);

  return {
    // A new response has these records itself.
    lines: shown.of === searched ? shown.lines : NONE,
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
