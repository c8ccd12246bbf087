import { expect, test } from 'vitest';
import { briefly, summariseFault, summarisePattern, whatOf } from './finding-text';
import type { Fault, NewPattern } from '../lib/findings';

const figures = { spans: 200, affected: 50, errors: 90, slow: 0, p50_nano: 1e7, p95_nano: 1e8 };
const counted = { start: '2026-01-01T00:10:00.000000500Z', end: '2026-01-01T00:19:59.999000001Z' };
const fault = (more: object) =>
  ({
    id: 'failure:shop',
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
const detail = (kind: string, name: string, value = 0) => ({ detail: { kind, names: [name], value } });

test.each([
  [{}, '25% errors in GET /a, GET /b'],
  [{ operations: ['a', 'b', 'c', 'd', 'e'] }, '25% errors in a, b, c and 2 more'],
  [{ is_sampled_unevenly: true }, '50 errors in GET /a, GET /b'],
  [detail('exception', 'KeyError'), 'KeyError — 25% errors in GET /a, GET /b'],
  [{ error: 'KeyError: vat' }, 'KeyError: vat — 25% errors in GET /a, GET /b'],
  [{ caller: { name: 'web', refused: false, unanswered: true } }, 'does not answer — 25% errors in calls from web'],
  [
    { ...detail('messages', 'm-7'), operations: ['process'], error: 'too long' },
    'message m-7 keeps failing in process — too long',
  ],
  [
    { kind: 'heap', ...detail('metric', 'shop-0', 0.97) },
    'heap at 97% of its limit after garbage collection in shop-0',
  ],
  [{ kind: 'pool', ...detail('metric', 'shop-0', 5.8) }, 'connection pool exhausted in shop-0, with 6 waiting'],
  [{ kind: 'delay', during: { ...figures, p50_nano: 9e7 } }, 'GET /a, GET /b slow (p50 90 ms, was 10 ms)'],
  [
    { kind: 'delay', during: { ...figures, p95_nano: 9e8 }, ...detail('callees', 'db') },
    'calls to db slow (p95 900 ms, was 100 ms)',
  ],
  [{ kind: 'delay', slow_from_nano: 5e8 }, 'GET /a, GET /b slow (50 of 200 took 500 ms or more)'],
  [{ kind: 'refusals', ...detail('status', '429') }, '25% refused in GET /a, GET /b (status 429)'],
  [{ kind: 'wait', calls: { name: 'mails' } }, 'messages in mails wait long to be processed'],
  [{ kind: 'missing', ...detail('missing_lines', 'paid\nin full') }, 'GET /a, GET /b stopped logging “paid”'],
  [{ kind: 'silence', ...detail('sent', 'gateway', 124) }, 'no requests handled (124 sent to it)'],
  [{ kind: 'traffic', before: { ...figures, affected: 600 } }, 'traffic down to 5 req/min (was 60)'],
  [{ kind: 'backlog', ...detail('metric', 'mails', 4990) }, '4,990 messages waiting in mails'],
  [{ kind: 'down', ...detail('metric', 'db:9100') }, 'db:9100 cannot be scraped'],
  [{ kind: 'cpu', ...detail('metric', 'shop-0', 0.97) }, 'CPU at 97% of its limit in shop-0'],
])('a fault is put into words: %#', (more, words) => expect(whatOf(fault(more))).toBe(words));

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
    summariseFault(fault({ kind: 'disk', service: 'db-1', infrastructure }), { start: 0, end: Date.now() }),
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
  expect(summaryOf({}).what).toBe('new error “no disk”');
  expect(summaryOf({ is_warning: true }).what).toBe('new warning “no disk”');
  expect(decodeURIComponent(summaryOf({}).href)).toBe(`/ui/logs${search}`);
  expect(summaryOf({ returned_in: 'spans' }).what).toBe('resolved exception is back: no disk');
  expect(decodeURIComponent(summaryOf({ returned_in: 'spans' }).href)).toBe(`/ui/traces${search}`);
});

test('a long error leaves room for the share of failures', () => {
  const failing = (error: string) => briefly(whatOf(fault({ error, operations: ['GET /a'] })));
  expect(failing('no disk')).toBe('no disk — 25% errors in GET /a');
  expect(failing('x'.repeat(200))).toBe(`${'x'.repeat(63)}… — 25% errors in GET /a`);
  expect(briefly('y'.repeat(200))).toBe('y'.repeat(200));
});
