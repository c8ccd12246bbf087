import { expect, test } from 'vitest';
import type { Dashboard } from '../../lib/dashboards';
import { merged, type Change } from './merge';

/** `a:Title` is a panel with the query `a`. */
function dashboard(panels: string): Dashboard {
  const panelOf = (written: string) => {
    const [query = '', title = query] = written.split(':');
    return { query, title, language: 'promql', kind: 'chart', width: 6, height: 1 } as const;
  };
  return { name: 'Shop', since: '1h', environment: '', panels: panels.split(' ').map(panelOf) };
}

const rename = (panel: number): Change => ({ edit_panel: { panel, title: 'Mine' } });
const remove = (panel: number): Change => ({ remove_panel: { panel } });

test.each<[string, string, Change, Change]>([
  ['a b', 'a:Theirs b', rename(1), rename(1)],
  ['a b', 'b c', rename(1), rename(0)],
  ['a b', 'b:Mine a', rename(1), rename(0)],
  ['a b', 'a b:Theirs', { edit_panel: { panel: 1, width: 12 } }, { edit_panel: { panel: 1, width: 12 } }],
  ['a:One a:Two', 'a:Two', remove(1), remove(0)],
  ['a b c', 'b c', { move_panel: { panel: 2, to: 1 } }, { move_panel: { panel: 1, to: 0 } }],
])('an edit of "%s" is carried over to "%s"', (seen, latest, change, want) => {
  expect(merged(change, dashboard(seen), dashboard(latest))).toEqual(want);
});

test.each<[string, string, Change, string]>([
  ['a b', 'a b:Theirs', rename(1), '“Theirs”'],
  ['a b', 'a b:Theirs', remove(1), '“Theirs”'],
  ['a b', 'a', rename(1), 'removed'],
  ['a:One a:Two', 'a:Two', remove(0), 'removed'],
])('an edit of "%s" conflicts with "%s"', (seen, latest, change, reason) => {
  expect(() => merged(change, dashboard(seen), dashboard(latest))).toThrow(reason);
});
