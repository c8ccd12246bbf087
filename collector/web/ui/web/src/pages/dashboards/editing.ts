// Loads a dashboard and sends its changes, one at a time. A change of an outdated copy is merged, and a refused one is kept.
import { useRef, useState } from 'preact/hooks';
import { ApiError } from '../../api/client';
import { useLoad } from '../../frame/load';
import { asApiError } from '../../components/change';
import { alterDashboard, showDashboard, type Dashboard, type ShownDashboard } from '../../lib/dashboards';
import { merged, type Change } from './merge';

/** How often a change is merged again while other people keep changing the dashboard. */
const MERGES_MAX = 3;

/** What the user wants changed. */
export interface Edit {
  /** Says that, with what was typed. */
  description: string;
  /** Gets the dashboard as the earlier edits left it. Returns undefined if there is nothing to change. */
  make: (dashboard: Dashboard) => Change | undefined;
  /** Called once it is saved. */
  onSaved?: (dashboard: Dashboard) => void;
}

export interface Refusal {
  edit: Edit;
  error: ApiError;
  /** The name of its dashboard. */
  name: string;
}

export interface Editing {
  shown: ShownDashboard | undefined;
  loadError: ApiError | undefined;
  reload: () => void;
  /** Resolves when the edit has been saved or refused. */
  change: (edit: Edit) => Promise<void>;
  /** The edits that were not saved. Each stays until it is sent again or discarded. */
  refusals: Refusal[];
  discard: (edit: Edit) => void;
}

async function save(change: Change, seen: ShownDashboard): Promise<ShownDashboard> {
  const { name } = seen.dashboard;
  let latest = seen;
  for (let merges = 0; ; merges += 1) {
    const request = { name, revision: latest.revision, change: merged(change, seen.dashboard, latest.dashboard) };
    try {
      return await alterDashboard('change', request);
    } catch (thrown) {
      const isOutdated = thrown instanceof ApiError && thrown.details.code === 'conflict';
      if (!isOutdated || merges === MERGES_MAX) throw thrown;
    }
    latest = await showDashboard(name);
  }
}

/** Loads again when `round` changes. */
export function useDashboard(name: string, round: string): Editing {
  const loaded = useLoad(`${name} ${round}`, (signal) => showDashboard(name, signal));
  // The response to a change counts until a newer one is loaded.
  const [changed, setChanged] = useState<{ shown: ShownDashboard; after: ShownDashboard | undefined }>();
  const [refusals, setRefusals] = useState<Refusal[]>([]);
  const newest = changed && changed.after === loaded.value ? changed.shown : loaded.value;
  const shown = newest?.dashboard.name === name && loaded.error?.status !== 404 ? newest : undefined;
  const latest = useRef({ newest, loaded: loaded.value });
  latest.current = { newest, loaded: loaded.value };
  const queue = useRef<Promise<void>>(Promise.resolve());

  const discard = (edit: Edit) => setRefusals((all) => all.filter((refusal) => refusal.edit !== edit));
  const send = async (edit: Edit) => {
    const before = latest.current.newest;
    if (!before) return;
    const oldName = before.dashboard.name;
    discard(edit);
    try {
      const change = edit.make(before.dashboard);
      if (!change) return;
      const after = await save(change, before);
      latest.current.newest = after;
      setChanged({ shown: after, after: latest.current.loaded });
      setRefusals((all) => all.map((one) => (one.name === oldName ? { ...one, name: after.dashboard.name } : one)));
      edit.onSaved?.(after.dashboard);
    } catch (thrown) {
      setRefusals((all) => [...all, { edit, error: asApiError(thrown), name: oldName }]);
      loaded.again();
    }
  };
  const change = (edit: Edit) => {
    queue.current = queue.current.then(() => send(edit));
    return queue.current;
  };
  const own = refusals.filter((refusal) => refusal.name === name);
  return { shown, loadError: loaded.error, reload: loaded.again, change, refusals: own, discard };
}
