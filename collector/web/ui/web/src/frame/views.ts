// Saved views: named addresses of the page, which the server stores for all users of a tenant.
import { signal } from '@preact/signals';
import { address, get, open, type Schemas } from '../api/client';
import { readJson } from '../api/json';

/** The server stores views without the prefix of a proxy. */
const BASE = '/ui';

export type View = Schemas['Views']['views'][number];

/** Whether the list of views is shown. */
export const showsViews = signal(false);

/** The views as the server last listed them. */
export const savedViews = signal<View[]>([]);

export async function views(stop: AbortSignal): Promise<View[]> {
  return (savedViews.value = (await get('/api/v1/views', {}, stop)).views);
}

/** Saves a view; `replaces` names the one that gives way to it. Gives all views. */
export async function save(view: View, replaces?: string): Promise<View[]> {
  const body = JSON.stringify({ ...view, ...(replaces === undefined ? {} : { replaces }) });
  return all(await open('/api/v1/views', { method: 'POST', headers: { 'content-type': 'application/json' }, body }));
}

export async function remove(name: string): Promise<View[]> {
  return all(await open(address('/api/v1/views', { name }), { method: 'DELETE' }));
}

async function all(response: Response): Promise<View[]> {
  return (savedViews.value = ((await readJson(response)) as Schemas['Views']).views);
}

/**
 * The address of a page as a view keeps it. "The last hour" stays the last hour; a record that is open belongs to a view
 * only when its time does not move on. The zone is always kept, since it decides what `09:00` and `by 1d` mean.
 */
export function pathToKeep(path: string, params: URLSearchParams, zone: string): string {
  const kept = new URLSearchParams(params);
  kept.set('tz', zone);
  if (!kept.get('start')) for (const name of ['open', 'around', 'of']) kept.delete(name);
  return `${BASE}${path}?${kept}`;
}

/** Page, query and time of a view, to tell it from others. */
export function partsOf(view: View): { path: string; query: string; start: string | null; since: string | null } {
  const { pathname, searchParams } = new URL(view.path, 'http://page');
  return {
    path: pathname.slice(BASE.length),
    query: searchParams.get('q') ?? '',
    start: searchParams.get('start'),
    since: searchParams.get('since'),
  };
}
