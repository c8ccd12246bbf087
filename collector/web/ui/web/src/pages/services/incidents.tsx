// The top of the first page: the few incidents that matter most. The tracked ones do not wait for the findings of the range.
import { useMemo, useState } from 'preact/hooks';
import { isFile } from '../../frame/file';
import { rangeParams, type Range } from '../../frame/range';
import { href, param } from '../../frame/router';
import { ErrorNotice } from '../../components/error-notice';
import { Looking } from '../../components/finding-banner';
import { IncidentHeading, IncidentTable, useIncidents } from '../../components/incident-table';
import { text } from '../../components/incident-texts';
import type { Findings } from '../../lib/findings';
import { byUrgency, untrackedRows } from '../../lib/incidents';

const ROWS_MAX = 5;
/** Enough for all open incidents, whose figures the heading adds up. */
const LOADED = 200;

interface Props {
  within: Range;
  /** Undefined while they are loading; null if they cannot be loaded. */
  found: Findings | undefined | null;
  /** What to say when there is no incident. Without it, nothing is shown then. */
  calm: string | undefined;
  /** Whether a person is about to click on something below. */
  isBelowInUse: () => boolean;
}

export function TopIncidents({ within, found, calm, isBelowInUse }: Props) {
  // A range that ends now stands still while findings load, and an incident that begins meanwhile belongs to it.
  const isPast = param('end') !== '';
  const { start, end } = rangeParams(within);
  const tracked = useIncidents({ start, end: isPast ? end : undefined, limit: LOADED });
  const isTrackedKnown = isFile || tracked.value !== undefined;
  const none = isPast ? text().noneOpenThen : text().noneOpen;
  // New rows push the page down, so they arrive folded while something there is about to be clicked.
  const arrivesFolded = useMemo(isBelowInUse, [found === undefined]);
  const [isUnfolded, setUnfolded] = useState(false);
  const others = found && isTrackedKnown ? untrackedRows(found, tracked.value?.incidents ?? []) : [];
  const all = byUrgency([...tracked.rows, ...others]);
  const isFolded = arrivesFolded && !isUnfolded && others.length > 0;
  const shown = (isFolded ? tracked.rows : all).slice(0, ROWS_MAX);
  const total = (tracked.value?.total ?? 0) + others.length;
  if (tracked.error && !tracked.value && found !== null)
    return <ErrorNotice error={tracked.error} again={tracked.again} />;
  if (all.length === 0 && (calm === undefined || found === null)) return null;
  return (
    <div class="top-incidents">
      {all.length === 0 && !(found && isTrackedKnown) ? (
        <Looking />
      ) : (
        <div class="finding">
          <IncidentHeading rows={all} open={tracked.value?.open ?? 0} calm={total > 0 ? none : (calm ?? '')} />
          {isFolded ? (
            <button type="button" class="act" onClick={() => setUnfolded(true)}>
              {text().more(others.length)}
            </button>
          ) : (
            total > 0 && (
              <a class="act" href={href('/incidents')}>
                {text().all(total - shown.length)}
              </a>
            )
          )}
        </div>
      )}
      <IncidentTable rows={shown} within={within} list={tracked.value} />
    </div>
  );
}
