// Purges a subscription. If it has grown since the question was asked, nothing is dropped until the user agrees to drop all.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError } from '../../api/client';
import { ASK_AGAIN, Confirm } from '../../components/confirm';
import { count } from '../../frame/figures';
import { type Place, purge } from './calls';
import { text } from './texts';

interface PurgeProps {
  place: Place;
  depth: number;
  done: (dropped: number) => void;
  close: () => void;
}

export function Purge({ place, depth, done, close }: PurgeProps): JSX.Element {
  // The depth is polled, and must not change the question while it is read.
  const [depthMax, setDepthMax] = useState<number | null>(depth);
  const run = async (): Promise<typeof ASK_AGAIN | undefined> => {
    try {
      done(await purge(place, depthMax));
    } catch (error) {
      if (!(error instanceof ApiError) || error.details.code !== 'has_grown') throw error;
      setDepthMax(null);
      return ASK_AGAIN;
    }
    return undefined;
  };
  const question =
    depthMax === null
      ? text().surePurgeAll(place.subscription, place.topic)
      : text().surePurge(count(depthMax), place.subscription, place.topic);
  return <Confirm question={question} yes={text().purgeYes} run={run} close={close} />;
}
