// What an operator does beside looking at pages: keeps a view, meets an error, pastes an id, wonders why nothing arrives.
import { readFileSync } from 'node:fs';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, launch, open, OTLP, WEB } from './browser';
import { pairs, send, tell as tellShop } from './shop.mjs';

let browser: Browser;
let trace = '';

beforeAll(async () => {
  browser = await launch();
  // Nothing has arrived, since what was sent was refused: the page says by whom, why, and what mends it.
  const { page, context, troubles } = await open(browser, '/ui/welcome');
  await page.getByText('No data received yet').waitFor();
  for (let time = 0; time < 2; time += 1)
    await fetch(`${OTLP}/v1/logs`, {
      method: 'POST',
      headers: { 'content-type': 'text/plain', 'user-agent': 'my-exporter/1.2' },
      body: 'hello',
    });
  await fetch(`${OTLP}/logs`, { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' });
  await page.getByText('3 requests refused').waitFor();
  const causes = await page.locator('.causes').innerText();
  for (const shown of [
    'Unsupported content type or compression',
    'Send application/x-protobuf',
    'my-exporter/1.2 from 127.0.0.1, 2 times',
    'Exporters add /v1/logs',
  ])
    expect(causes).toContain(shown);
  expect(await accessibility(page)).toEqual([]);
  expect(troubles).toEqual([]);
  await context.close();
  await tellShop(OTLP, { minutes: 12, rate: 5 });
  const found = (await (await fetch(`${WEB}/api/v1/traces/search?q=status:error&since=30m&limit=1`)).json()) as {
    traces: { trace_id: string }[];
  };
  trace = found.traces[0]?.trace_id ?? '';
});
afterAll(() => browser?.close());

async function runQuery(page: Page, query: string): Promise<void> {
  await page.keyboard.press('/');
  await page.locator('.cm-focused').waitFor();
  await page.keyboard.press('ControlOrMeta+A');
  await page.keyboard.type(query);
  await page.keyboard.press('Enter');
}

test('a view is saved, found again from another page, renamed and deleted, by keyboard', async () => {
  const { page, context, troubles } = await open(browser, '/ui/logs?q=level%3Aerror&since=15m');
  await page.locator('.log .time').first().waitFor();
  await page.keyboard.press('v');
  await page.getByLabel('Save current view as').waitFor();
  await page.keyboard.type('Errors of the shop');
  await page.keyboard.press('Enter');
  const link = page.getByRole('dialog').getByRole('link', { name: 'Errors of the shop' });
  await link.waitFor();
  expect(await accessibility(page)).toEqual([]);
  await page.keyboard.press('Escape');

  // Another user, on another page.
  const other = await open(browser, '/ui/services?since=1h', { language: 'ko', width: 400 });
  await other.page.locator('.services tbody tr').first().waitFor();
  await other.page.keyboard.press('v');
  await other.page.getByRole('dialog').getByRole('link', { name: 'Errors of the shop' }).waitFor();
  expect(await accessibility(other.page)).toEqual([]);
  await other.page.keyboard.press('Enter');
  await other.page.waitForURL(`${WEB}/ui/logs?q=level%3Aerror&since=15m&tz=Asia%2FSeoul`);
  await other.page.locator('.log li.e').first().waitFor();
  await other.context.close();

  await page.keyboard.press('v');
  await page.getByRole('button', { name: 'Rename: Errors' }).click();
  await page.keyboard.press('ControlOrMeta+A');
  await page.keyboard.type('주문 오류');
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').getByRole('link', { name: '주문 오류' }).waitFor();
  await page.locator('.rail .saved', { hasText: '주문 오류' }).waitFor();
  await page.getByRole('button', { name: 'Delete: 주문 오류' }).click();
  await page.getByRole('button', { name: 'Delete for everyone' }).click();
  await page.getByText('No saved views yet.').waitFor();
  expect(troubles).toEqual([]);
  await context.close();
});

test('the id of a trace leads to the trace, wherever it is pasted', async () => {
  const { page, context } = await open(browser, '/ui/logs?since=15m');
  await page.locator('.log .time').first().waitFor();
  await runQuery(page, trace.toUpperCase());
  await page.getByRole('link', { name: 'View trace' }).click();
  await page.waitForURL(`${WEB}/ui/trace/${trace}*`);
  await page.goto(`${WEB}/ui/traces`);
  await page.locator('.found li').first().waitFor();
  await runQuery(page, `00-${trace}-00f067aa0ba902b7-01`);
  await page.waitForURL(`${WEB}/ui/trace/${trace}*`);
  await page.goto(`${WEB}/ui/traces/${trace}`);
  await page.waitForURL(`${WEB}/ui/trace/${trace}*`);
  await page.locator('.spans li').first().waitFor();
  await context.close();
});

test('a link whose range or zone cannot be read says so', async () => {
  const { page, context } = await open(browser, '/ui/logs?since=banana&tz=Mars/Olympus&q=error');
  const notice = page.getByRole('alert').filter({ hasText: 'since=banana, tz=Mars/Olympus' });
  await notice.getByRole('button', { name: 'Close' }).click();
  await notice.waitFor({ state: 'detached' });
  expect(new URL(page.url()).search).toBe('?q=error');
  await context.close();
});

test('a typo in a trace query gets a suggestion', async () => {
  const { page, context } = await open(browser, '/ui/traces?since=15m&q=service%3Achekout');
  await page.getByRole('link', { name: 'service:checkout' }).click();
  await page.locator('.found li').first().waitFor();
  await context.close();
});

test('charts and tables appear while the findings are still loading', async () => {
  const { page, context } = await open(browser, '/ui/welcome');
  await page.route('**/api/v1/findings*', () => {});
  for (const [path, selector] of [
    ['services', '.services tbody svg'],
    ['service/payment', '.service .book tbody tr'],
    ['logs', '.log .who'],
    ['traces', '.found a b'],
  ] as const) {
    await page.goto(`${WEB}/ui/${path}?since=15m`);
    await page.locator(selector).first().waitFor();
  }
  await context.close();
});

test('nothing moves away from the pointer when the findings come, and a service has one colour on all pages', async () => {
  // At this width the finding does not fit in one line.
  const { page, context } = await open(browser, '/ui/welcome', { width: 1200 });
  let release = () => {};
  const held = new Promise<void>((resolve) => {
    release = resolve;
  });
  await page.route('**/api/v1/findings*', (route) => held.then(() => route.continue()));
  await page.goto(`${WEB}/ui/services?since=15m`);
  const table = page.locator('.services');
  await table.hover();
  const names = () => page.locator('.services tbody th').allInnerTexts();
  const [top, order] = [(await table.boundingBox())?.y, await names()];
  release();
  await page.locator('.finding h1').waitFor();
  expect(Math.abs(((await table.boundingBox())?.y ?? 0) - (top ?? 0))).toBeLessThan(2);
  expect(await names()).toEqual(order);
  const colour = async (place: string) =>
    page
      .locator(place, { hasText: /^gateway$/ })
      .first()
      .evaluate((element) => getComputedStyle(element).color);
  const here = await colour('.services th a');
  for (const [path, place] of [
    ['/ui/logs?since=15m', '.log .who'],
    ['/ui/traces?since=15m', '.found a b'],
    ['/ui/ingest?since=15m', '.senders th span'],
  ] as const) {
    await page.goto(WEB + path);
    await page.locator(place).first().waitFor();
    expect(await colour(place), path).toBe(here);
  }
  await context.close();
});

test('whoever sends spans only is seen on the ingest page', async () => {
  const { page, context } = await open(browser, '/ui/ingest?since=15m');
  await page.locator('.senders tbody tr').first().waitFor();
  const rows = (await page.locator('.senders tbody tr').allInnerTexts()).map((row) => row.split('\t'));
  expect(rows.find(([service]) => service === 'gateway')?.[3]).toMatch(/^[\d,]{3,}$/);
  await context.close();
});

test('every query error is translated in the Korean UI', async () => {
  // The queries with which the language's own tests prove its messages.
  const sources = ['errors', 'pipes'].map((name) =>
    readFileSync(new URL(`../../../../query/search-lang/src/tests/${name}.rs`, import.meta.url), 'utf8'),
  );
  const queries = sources.flatMap((source) =>
    [...source.matchAll(/(r?)"((?:\\.|[^"\\])*«(?:\\.|[^"\\])*)"/g)].map(([, raw, text = '']) =>
      (raw ? text : text.replace(/\\(["\\])/g, '$1')).replace(/[«»]/g, ''),
    ),
  );
  const shown = new Map<string, string>();
  const tell = async (path: string, q: string) => {
    const response = (await (await fetch(`${WEB}${path}?${new URLSearchParams({ q, limit: '1' })}`)).json()) as {
      error?: { message: string; wording?: { ko: string }; parameter?: string };
    };
    if (response.error?.parameter === 'q') shown.set(response.error.message, response.error.wording?.ko ?? '');
  };
  for (const q of queries)
    await Promise.all(
      ['/api/v1/logs/search', '/api/v1/logs/query', '/api/v1/spans/search'].map((path) => tell(path, q)),
    );
  expect(shown.size).toBeGreaterThan(50);
  expect([...shown].filter(([english, korean]) => korean === english || !/[가-힣]/.test(korean))).toEqual([]);
  const { page, context } = await open(browser, '/ui/logs?q=a%20OR', { language: 'ko' });
  await page.getByText('OR 뒤에 조건이 없습니다').waitFor();
  await context.close();
});

const HOUR = 3_600_000;
const nanos = (time: number) => `${Math.floor(time)}000000`;
const resource = (service: string) => ({ attributes: pairs({ 'service.name': service }) });
const moments = (start: number, end: number) =>
  new URLSearchParams({ start: new Date(start).toISOString(), end: new Date(end).toISOString() }).toString();

/** Sends warnings at their times, and waits until they can be found. */
async function warn(service: string, lines: [time: number, body: string][]): Promise<{ id: string; body: string }[]> {
  const logRecords = lines.map(([time, body]) => ({
    timeUnixNano: nanos(time),
    severityNumber: 13,
    body: { stringValue: body },
  }));
  await send(OTLP, '/v1/logs', { resourceLogs: [{ resource: resource(service), scopeLogs: [{ logRecords }] }] });
  const found = async () =>
    (
      (await (await fetch(`${WEB}/api/v1/logs/search?q=service:${service}&since=2d&limit=1000`)).json()) as {
        records: { id: string; body: string }[];
      }
    ).records;
  await expect.poll(async () => (await found()).length, { timeout: 20_000 }).toBe(lines.length);
  return found();
}

test('an open page refreshes by itself, without dimming or losing the focus', async () => {
  const { page, context, troubles } = await open(browser, '/ui/welcome');
  await page.clock.install();
  // Slow responses would dim the page if the user had asked for them.
  await page.route('**/api/v1/findings*', (route) => void setTimeout(() => route.continue().catch(() => {}), 600));
  for (const [path, link] of [
    ['services', '.services th a'],
    ['service/payment', '.neighbours a'],
    ['incident/payment', '.pair .onward a'],
  ] as const) {
    await page.goto(`${WEB}/ui/${path}?since=15m`);
    await page.locator('.finding h1').waitFor();
    await page.waitForLoadState('networkidle');
    await page.locator(link).first().focus();
    const focused = await page.evaluateHandle(() => {
      new MutationObserver(() => document.querySelector('.late') && console.error('dimmed')).observe(document.body, {
        attributes: true,
        subtree: true,
      });
      return document.activeElement;
    });
    const loaded = page.waitForResponse(/services\/series/);
    await page.clock.fastForward(31_000);
    await (await loaded).finished();
    await page.waitForTimeout(500);
    expect(await focused.evaluate((element) => element === document.activeElement), path).toBe(true);
  }
  expect(troubles).toEqual([]);
  await context.close();
});

test('a link to a record or to an incident works when its range has moved on', async () => {
  const [record] = await warn('yesterday', [[Date.now() - 26 * HOUR, 'the linked record']]);
  const { page, context, troubles } = await open(browser, `/ui/logs?q=service%3Ayesterday&open=${record?.id}`);
  await page.locator('.around .log .open', { hasText: 'the linked record' }).waitFor();
  await page.getByRole('link', { name: 'Back to search' }).click();
  await page.locator('.book .log .open', { hasText: 'the linked record' }).waitFor();
  await page.goto(`${WEB}/ui/services?since=15m`);
  const link = new URL((await page.locator('.incidents td.headline a').first().getAttribute('href')) ?? '', WEB)
    .searchParams;
  expect([link.has('since'), link.has('start'), link.has('end')]).toEqual([false, true, true]);
  expect(troubles).toEqual([]);
  await context.close();
});

test('a message is new only if it did not come before the range either', async () => {
  const start = Date.now() - 30 * HOUR;
  const thrice = (body: string) => [0, 1, 2].map((place): [number, string] => [start + 400_000 + place * 1000, body]);
  const steady = Array.from({ length: 60 }, (_, place): [number, string] => [
    start + place * 10_000,
    'shelves are checked',
  ]);
  await warn('shelves', [
    [start - 2 * HOUR, 'an item is sold out'],
    ...thrice('an item is sold out'),
    ...thrice('the scanner is jammed'),
    ...steady,
  ]);
  const { page, context } = await open(browser, `/ui/logs?${moments(start, start + 600_000)}`);
  await page.locator('.patterns li.new', { hasText: 'the scanner is jammed' }).waitFor();
  expect(await page.locator('.patterns li', { hasText: 'sold out' }).innerText()).toContain('seen before');
  await page.getByText('No new warnings or errors').waitFor({ state: 'detached' });
  await context.close();
});

test('the count matches the list, a stale result is dimmed, and requests are retried when the server returns', async () => {
  const { page, context } = await open(browser, '/ui/logs?since=15m');
  const shown = page.locator('.book [role=status] b');
  await shown.filter({ hasText: /^[\d,]{3,} records$/ }).waitFor();
  // The chart, which brings the count, never comes.
  await page.route('**/logs/histogram*', () => undefined);
  await runQuery(page, 'absentword');
  await page.locator('.nothing').waitFor();
  expect(await shown.innerText()).toBe('0 records');
  await runQuery(page, 'level:info');
  await shown.filter({ hasText: '200+ records' }).waitFor();
  await page.unroute('**/logs/histogram*');

  await page.route('**/api/**', (route) => route.abort());
  await runQuery(page, 'level:error');
  await page.getByText('The server is not responding').waitFor();
  for (const part of ['.log.late', '.notes.late', '.book [role=status].late'])
    await page.locator(part).waitFor({ state: 'attached' });
  await page.unroute('**/api/**');
  await page.locator('.log:not(.late) li.e').first().waitFor();
  await context.close();
});

test('of 200 services the one that fails is on the map, and the table is in sight', async () => {
  const start = Date.now() - 40 * HOUR;
  const id = (number: number, digits: number) => (number + 1).toString(16).padStart(digits, '0');
  const resourceSpans = Array.from({ length: 200 }, (_, callee) => {
    const isFailing = callee === 177;
    const calls = Array.from({ length: isFailing ? 2 : 5 }, (_, call) => ({
      traceId: id(0xf000 + callee * 10 + call, 32),
      startTimeUnixNano: nanos(start + 1000),
      endTimeUnixNano: nanos(start + 1010),
      name: 'GET',
    }));
    const spans = (service: string, more: object) => ({
      resource: resource(service),
      scopeSpans: [{ spans: calls.map((call) => ({ ...call, ...more })) }],
    });
    return [
      spans(`s${Math.floor(callee / 8)}`, { spanId: id(1, 16), kind: 3, parentSpanId: id(9, 16) }),
      spans(`s${callee + 1}`, {
        spanId: id(2, 16),
        kind: 2,
        parentSpanId: id(1, 16),
        status: { code: isFailing ? 2 : 0 },
      }),
    ];
  }).flat();
  await send(OTLP, '/v1/traces', { resourceSpans });
  const range = moments(start, start + 60_000);
  await expect
    .poll(
      async () =>
        ((await (await fetch(`${WEB}/api/v1/services?${range}`)).json()) as { services: unknown[] }).services.length,
      { timeout: 20_000 },
    )
    .toBe(201);
  const { page, context } = await open(browser, `/ui/services?${range}`);
  await page.locator('.map .n', { hasText: 's178' }).waitFor();
  await page.locator('.map .n', { hasText: 's22' }).waitFor();
  const first = page.locator('.services tbody tr').first();
  expect(await first.locator('th').innerText()).toBe('s178');
  expect((await first.boundingBox())?.y).toBeLessThan(700);
  await context.close();
});
