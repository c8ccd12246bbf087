import { expect, test } from 'vitest';
import { briefly, summariseFault, summarisePattern, whatOf } from './finding-text';
import { setLanguage } from '../frame/texts';
import type { Fault, NewPattern } from '../lib/findings';

const figures = { spans: 200, affected: 50, errors: 90, slow: 0, p50_nano: 1e7, p95_nano: 1e8 };
const counted = { start: '2026-01-01T00:10:00.000000500Z', end: '2026-01-01T00:19:59.999000001Z' };
const fault = (more: object) =>
  ({
    id: 'failure:shop',
    title: 'shop: 25% errors',
    incident: 'one',
    kind: 'failure',
    service: 'shop',
    operations: ['GET /a', 'GET /b'],
    since: counted.start,
    until: null,
    during: figures,
    before: figures,
    counted,
    baseline: counted,
    passed_on_by: [],
    shared: [],
    ...more,
  }) as unknown as Fault;
const wording = (en: string, ko = en) => ({ code: null, arguments: {}, en, ko });
const headline = (en: string, ko = en) => ({ wording: { headline: wording(en, ko), work: wording('GET /a') } });

test('a headline is that of the server, in the language of the user and without colour codes', () => {
  const failing = fault(headline('\u001b[31mno disk\u001b[0m — 25% errors in GET /a', 'GET /a의 25% 실패'));
  expect(whatOf(failing)).toBe('no disk — 25% errors in GET /a');
  setLanguage('ko');
  expect(whatOf(failing)).toBe('GET /a의 25% 실패');
  setLanguage('en');
});

test('a fault of a host has its words, and a link to that host', () => {
  const infrastructure = {
    object_kind: 'Host',
    object_name: 'db-1',
    cluster: '',
    part: '/data',
    reason: 'bytes',
    value: 0.97,
  };
  expect(
    summariseFault(fault({ kind: 'disk', service: 'db-1', infrastructure, ...headline('disk /data 97% full') }), {
      start: 0,
      end: Date.now(),
    }),
  ).toMatchObject({
    what: 'disk /data 97% full',
    isWarning: true,
    place: { href: '/ui/infrastructure/host/db-1', text: 'View host' },
  });
});

test('a message links to its records over the counted time, and an exception that returned in spans to those', () => {
  const pattern = { service: 'shop', message: 'no disk', since: counted.start, until: null, counted, q: 'disk' };
  const summaryOf = (more: object) => summarisePattern({ ...pattern, ...more } as NewPattern, { start: 0, end: 1 });
  const search = '?start=2026-01-01T00:10:00.000Z&end=2026-01-01T00:20:00.000Z&q=disk';
  expect(decodeURIComponent(summaryOf({}).href)).toBe(`/ui/logs${search}`);
  expect(decodeURIComponent(summaryOf({ returned_in: 'spans' }).href)).toBe(`/ui/traces${search}`);
});

test('a long error leaves room for the share of failures', () => {
  const failing = (error: string) => briefly(`${error} — 25% errors in GET /a`);
  expect(failing('no disk')).toBe('no disk — 25% errors in GET /a');
  expect(failing('x'.repeat(200))).toBe(`${'x'.repeat(63)}… — 25% errors in GET /a`);
  expect(briefly('y'.repeat(200))).toBe('y'.repeat(200));
});
