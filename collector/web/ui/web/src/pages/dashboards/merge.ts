// Carries a change over to a newer version of its dashboard. Only edits of the same thing conflict.
import { ApiError } from '../../api/client';
import type { operations } from '../../api/schema';
import type { Dashboard } from '../../lib/dashboards';
import type { Panel } from '../../lib/panels';
import { text } from './texts';

export type Change = operations['change_dashboard']['requestBody']['content']['application/json']['change'];

/** Identifies each panel by what it shows, so that one that is moved or renamed keeps its result. */
export function keysOf(panels: Panel[]): string[] {
  const seen = new Map<string, number>();
  return panels.map((panel) => {
    const key = contentOf(panel);
    seen.set(key, (seen.get(key) ?? 0) + 1);
    return `${seen.get(key)} ${key}`;
  });
}

function contentOf({ title: _title, width: _width, height: _height, ...content }: Panel): string {
  return JSON.stringify(content);
}

/** The position of the panel with a key. Throws if someone has removed it. */
export function positionOf(panels: Panel[], key: string): number {
  const position = keysOf(panels).indexOf(key);
  if (position < 0) throw new ApiError(0, text().panelIsGone);
  return position;
}

/** Where a panel of `seen` is in `latest`; -1 if it is gone, or cannot be told from another with the same query. */
function locate(position: number, seen: Panel[], latest: Panel[]): number {
  const panel = seen[position];
  if (!panel) return -1;
  const rank = (panels: Panel[], identify: (one: Panel) => string) =>
    [...panels.keys()].filter((index) => identify(panels[index] as Panel) === identify(panel));
  for (const identify of [(one: Panel) => contentOf(one) + one.title, contentOf]) {
    const before = rank(seen, identify);
    const after = rank(latest, identify);
    // Panels are only ever appended, so further copies come after those that were seen.
    if (after.length >= before.length) return after[before.indexOf(position)] ?? -1;
  }
  return -1;
}

/** Throws if someone has given one of the wanted keys another value. */
function requireUntouched<T extends object>(wanted: object, seen: T, latest: T): void {
  for (const [key, value] of Object.entries(wanted) as [keyof T, unknown][]) {
    if (latest[key] !== seen[key] && latest[key] !== value)
      throw new ApiError(0, text().changedMeanwhile(String(latest[key])));
  }
}

/** The change that does to `latest` what `change` does to `seen`. Throws with the reason if there is none. */
export function merged(change: Change, seen: Dashboard, latest: Dashboard): Change {
  const find = (position: number) => {
    const panel = locate(position, seen.panels, latest.panels);
    if (panel < 0) throw new ApiError(0, text().panelIsGone);
    return { panel, before: seen.panels[position] as Panel, after: latest.panels[panel] as Panel };
  };
  if ('settings' in change) {
    requireUntouched(change.settings, seen, latest);
    return change;
  }
  if ('edit_panel' in change) {
    const { panel: position, ...wanted } = change.edit_panel;
    const { panel, before, after } = find(position);
    requireUntouched(wanted, before, after);
    return { edit_panel: { panel, ...wanted } };
  }
  if ('move_panel' in change) {
    const { panel, to } = change.move_panel;
    const neighbour = locate(to, seen.panels, latest.panels);
    return {
      move_panel: { panel: find(panel).panel, to: neighbour < 0 ? Math.min(to, latest.panels.length - 1) : neighbour },
    };
  }
  // The confirmation has named the panel by its title.
  const { panel, before, after } = find(change.remove_panel.panel);
  requireUntouched({ title: before.title }, before, after);
  return { remove_panel: { panel } };
}
