// Loads a dashboard and sends its changes, one at a time, each with the revision that the user saw.
import { useRef, useState } from 'preact/hooks';
import { ApiError } from '../../api/client';
import type { operations } from '../../api/schema';
import { useLoad } from '../../frame/load';
import { alterDashboard, showDashboard, type Dashboard, type ShownDashboard } from '../../lib/dashboards';
import type { Panel } from '../../lib/panels';

export type Change = operations['change_dashboard']['requestBody']['content']['application/json']['change'];

/** Identifies each panel by what it shows, so that one that is moved or renamed keeps its result. */
export function keysOf(panels: Panel[]): string[] {
  const seen = new Map<string, number>();
  return panels.map(({ title: _title, width: _width, height: _height, ...content }) => {
    const key = JSON.stringify(content);
    seen.set(key, (seen.get(key) ?? 0) + 1);
    return `${seen.get(key)} ${key}`;
  });
}

export interface Editing {
  shown: ShownDashboard | undefined;
  loadError: ApiError | undefined;
  reload: () => void;
  /** Why the last change was refused. */
  changeError: ApiError | undefined;
  /** `make` gets the dashboard as the earlier changes left it. Resolves to undefined if nothing was changed. */
  change: (make: (dashboard: Dashboard) => Change | undefined) => Promise<ShownDashboard | undefined>;
}

/** Loads again when `round` changes. */
export function useDashboard(name: string, round: string): Editing {
  const loaded = useLoad(`${name} ${round}`, (signal) => showDashboard(name, signal));
  // The response to a change counts until a newer one is loaded.
  const [changed, setChanged] = useState<{ shown: ShownDashboard; after: ShownDashboard | undefined }>();
  const [changeError, setChangeError] = useState<ApiError>();
  const newest = changed && changed.after === loaded.value ? changed.shown : loaded.value;
  const shown = newest?.dashboard.name === name && loaded.error?.status !== 404 ? newest : undefined;
  const latest = useRef({ shown, loaded: loaded.value });
  latest.current = { shown, loaded: loaded.value };
  const queue = useRef<Promise<unknown>>(Promise.resolve());

  const send = async (make: Parameters<Editing['change']>[0]) => {
    const before = latest.current.shown;
    const change = before && make(before.dashboard);
    if (!change) return undefined;
    try {
      const after = await alterDashboard('change', { name: before.dashboard.name, revision: before.revision, change });
      latest.current.shown = after;
      setChanged({ shown: after, after: latest.current.loaded });
      setChangeError(undefined);
      return after;
    } catch (thrown) {
      setChangeError(thrown instanceof ApiError ? thrown : new ApiError(0, String(thrown)));
      loaded.again();
      return undefined;
    }
  };
  const change: Editing['change'] = (make) => {
    const sent = queue.current.then(() => send(make));
    queue.current = sent;
    return sent;
  };
  return { shown, loadError: loaded.error, reload: loaded.again, changeError, change };
}
