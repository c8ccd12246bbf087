import { beforeEach, expect, test } from 'vitest';
import { change, followLinks, go, href, hrefWith, param, path } from './router';

beforeEach(() => go('/ui/logs'));

test('the state of a page goes through its address and comes back whole', () => {
  const values = ['a b', 'level:error AND "x=1&y"', '서비스', '#?/%', '\\"', '+', 'a\u0000b'];
  for (const value of values) {
    go(href('/logs', { q: value, since: '1h' }));
    expect(param('q')).toBe(value);
    expect(path.value).toBe('/logs');
    expect(location.pathname + location.search).toBe(hrefWith({}));
  }
});

test('an empty value leaves no trace in the address', () => {
  change({ q: 'x', wrap: '1' });
  change({ q: '', wrap: null });
  expect(location.search).toBe('');
});

test('a link of ours changes the page in place; others are left to the browser', () => {
  followLinks();
  document.body.innerHTML = '<a id="own" href="/ui/traces?q=1">x</a><a id="api" href="/api/v1/logs/export">y</a>';
  const press = (id: string) => {
    const event = new MouseEvent('click', { bubbles: true, cancelable: true, button: 0 });
    document.getElementById(id)?.dispatchEvent(event);
    return event.defaultPrevented;
  };
  expect(press('own')).toBe(true);
  expect(path.value).toBe('/traces');
  document.getElementById('api')?.addEventListener('click', (event) => event.preventDefault());
  press('api');
  expect(path.value).toBe('/traces');
});

test('a link carries the range, the zone and the environment, unless it names its own', () => {
  go('/ui/logs?q=x&start=A&end=B&tz=UTC&env=test');
  const of = (link: string) => Object.fromEntries(new URL(link, location.href).searchParams);
  expect(of(href('/trace/1'))).toEqual({ start: 'A', end: 'B', tz: 'UTC', env: 'test' });
  expect(of(href('/traces', { since: '1d', tz: 'Asia/Seoul' }))).toEqual({
    since: '1d',
    tz: 'Asia/Seoul',
    env: 'test',
  });
});

test('the order of traces goes along to a comparison and back, and nowhere else', () => {
  go('/ui/traces?order=slowest');
  expect(href('/logs')).not.toContain('order');
  go(href('/compare-traces'));
  expect(href('/traces')).toContain('order=slowest');
  expect(href('/traces', { order: null })).not.toContain('order');
});
