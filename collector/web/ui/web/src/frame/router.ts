// The address is the state: path, query, range, zone, columns and the open record all stand in it, so that "back"
// works and a link shows the other person the same.
import { batch, computed, signal } from '@preact/signals';
import { environmentParam, tenant } from '../api/client';
import { withPrefix } from '../api/prefix';

/** The path of the web UI in the address bar. */
const BASE = withPrefix('/ui');

/** Path below the base and parameters, as the address bar has them. */
export const place = signal(read());

export const path = computed(() => place.value.path);

function read(): { path: string; params: URLSearchParams } {
  const { pathname, search } = location;
  const path = pathname.startsWith(BASE) ? pathname.slice(BASE.length) : pathname;
  return { path: path || '/', params: new URLSearchParams(search) };
}

function follow(): void {
  batch(() => {
    place.value = read();
    environmentParam.value = param('env');
  });
}

/** Values to put into the address; null or an empty text takes a parameter away. */
export type Changes = Record<string, string | null | undefined>;

const RANGE = ['since', 'start', 'end'];
/** The list of traces, and the pages from which one returns to it. */
const ORDERED = /^\/(?:traces|trace|compare-traces)(?:\/|$)/;

/**
 * The address of a page with these parameters; every link to another page is built here. It carries the range, the zone, the
 * environment, the tenant and the order of traces, unless `params` names them. A range is carried or named as a whole.
 */
export function href(path: string, params: Changes = {}): string {
  const carried = [
    ...(RANGE.some((name) => name in params) ? [] : RANGE),
    'tz',
    ...(ORDERED.test(path) && ORDERED.test(place.value.path) ? ['order'] : []),
  ];
  const kept = carried.filter((name) => param(name) !== '').map((name) => [name, param(name)]);
  return BASE + path + tail(new URLSearchParams(kept), params);
}

/** The address of this page with some parameters changed. */
export function hrefWith(changes: Changes): string {
  return BASE + place.value.path + tail(new URLSearchParams(place.value.params), changes);
}

function tail(params: URLSearchParams, changes: Changes): string {
  for (const [name, value] of Object.entries(changes)) {
    if (value === null || value === undefined || value === '') params.delete(name);
    else params.set(name, value);
  }
  if (tenant.value && !params.has('tenant')) params.set('tenant', tenant.value);
  if (environmentParam.value && !params.has('env') && changes.env !== null) params.set('env', environmentParam.value);
  const text = params.toString();
  return text === '' ? '' : `?${text}`;
}

/** Goes to an address of ours. `replace` is for what a person would not call a step, such as an opened record. */
export function go(address: string, how: 'push' | 'replace' = 'push'): void {
  const url = new URL(address, location.href);
  const requested = url.searchParams.get('tenant');
  // What the page has loaded belongs to one tenant.
  if (requested && requested !== tenant.value) return location.assign(url);
  if (!requested && tenant.value) url.searchParams.set('tenant', tenant.value);
  if (environmentParam.value && !url.searchParams.has('env')) url.searchParams.set('env', environmentParam.value);
  if (how === 'replace') history.replaceState(null, '', url);
  else history.pushState(null, '', url);
  const before = place.value.path;
  follow();
  if (how === 'push' && before !== place.value.path) scrollTo(0, 0);
}

/** Changes parameters of this page. */
export function change(changes: Changes, how: 'push' | 'replace' = 'push'): void {
  go(hrefWith(changes), how);
}

/** One parameter, or an empty text. */
export function param(name: string): string {
  return place.value.params.get(name) ?? '';
}

/** The address of a page about something with a name. A name that no path may hold goes into the parameter `name`. */
export function hrefOf(page: string, name: string, params: Changes = {}): string {
  return /[/\\\0]|^\.*$/.test(name)
    ? href(page, { name, ...params })
    : href(`${page}/${encodeURIComponent(name)}`, params);
}

/** The name in such an address: the `cart` of `/service/cart`. The path of the page has `depth` segments. */
export function named(depth = 1): string {
  if (param('name')) return param('name');
  const rest = place.value.path
    .split('/')
    .slice(depth + 1)
    .join('/');
  try {
    return decodeURIComponent(rest);
  } catch {
    return rest;
  }
}

/** Makes links of ours change the page in place. Others, and clicks with a key held, are left to the browser. */
export function followLinks(): void {
  addEventListener('popstate', follow);
  addEventListener('click', (event) => {
    if (event.defaultPrevented || event.button !== 0) return;
    if (event.metaKey || event.ctrlKey || event.shiftKey || event.altKey) return;
    const link = event.target instanceof Element ? event.target.closest('a') : null;
    if (!link || link.target || link.hasAttribute('download')) return;
    const url = new URL(link.href, location.href);
    if (url.origin !== location.origin || !(url.pathname === BASE || url.pathname.startsWith(`${BASE}/`))) return;
    event.preventDefault();
    go(url.pathname + url.search);
  });
}
