// What is shown is what was sent: every digit, the whole or a marked part, and its time. The server is empty at first.
import { readFileSync } from 'node:fs';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { launch, open, OTLP } from './browser';
import { pairs, send } from './shop.mjs';

const HOUR = 3_600_000;
const NOW = Date.now();
const WAIT = { timeout: 20_000 };
const resource = { attributes: pairs({ 'service.name': 'orders' }) };

let browser: Browser;

beforeAll(async () => {
  browser = await launch();
});
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
afterAll(() => browser.close());

const nanos = (time: number): string => `${time}000000`;
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
const line = (text: string, time = NOW, attributes: object[] = []): object => ({
  timeUnixNano: nanos(time),
  body: { stringValue: text },
  attributes,
});
const sendLogs = (logRecords: object[]): Promise<void> =>
  send(OTLP, '/v1/logs', { resourceLogs: [{ resource, scopeLogs: [{ logRecords }] }] });
const span = (trace: number, id: number, name: string, start: number, tookMs: number): object => ({
  traceId: trace.toString(16).padStart(32, '0'),
  spanId: id.toString(16).padStart(16, '0'),
  ...(id > 1 && { parentSpanId: '1'.padStart(16, '0') }),
  name,
  startTimeUnixNano: nanos(start),
  endTimeUnixNano: nanos(start + tookMs),
});
const sendSpans = (spans: object[]): Promise<void> =>
  send(OTLP, '/v1/traces', { resourceSpans: [{ resource, scopeSpans: [{ spans }] }] });

async function show(path: string, params: Record<string, string> = {}): Promise<Page> {
  const { page } = await open(browser, `/ui${path}?${new URLSearchParams(params)}`);
  page.setDefaultTimeout(WAIT.timeout);
  return page;
}

const expectText = (page: Page, selector: string) =>
  expect.poll(() => page.locator(selector).first().innerText(), WAIT);

test('Welcome says why lines were not stored, and leads to a file of three hours ago', async () => {
  const page = await show('/welcome');
  await page.getByText('No data received yet').waitFor();
  await sendLogs([line('expired', NOW - 10_000 * HOUR)]);
  await page.getByText('1 record not stored').waitFor();
  await sendLogs([line('from a file', NOW - 4 * HOUR), line('from a file', NOW - 3 * HOUR)]);
  await expectText(page, '.bar [role=status]').toMatch(/^2 records/);
});

test('a long id keeps its digits in a filter, a table and its CSV', async () => {
  const id = [{ key: 'order', value: { intValue: '9007199254740993' } }];
  await sendLogs([
    line('{"id":1234567890123456789,"msg":"결제"}', NOW, id),
    line('{"id":1234567890123456788,"msg":"결제"}'),
  ]);
  const page = await show('/logs', { q: 'order:*' });
  await page.locator('.log .time').click();
  const field = page.locator('.record dd', { hasText: '9007199254740993' });
  await field.hover();
  await field.getByRole('button', { name: 'Filter' }).click();
  expect(new URL(page.url()).searchParams.get('q')).toBe('order:* order=9007199254740993');

  const table = await show('/logs', { q: 'body.id:* | stats count() by body.id, body.msg' });
  const [download] = await Promise.all([
    table.waitForEvent('download'),
    table.getByRole('button', { name: 'Export as CSV' }).click(),
  ]);
  expect(readFileSync(await download.path(), 'utf8')).toBe(
    "\ufeffbody.id,body.msg,count()\r\n'1234567890123456788,결제,1\r\n'1234567890123456789,결제,1\r\n",
  );
});

test('the sidebar has the most frequent of 6,000 values first, and a context goes on beyond 1,000 lines', async () => {
  const users = [...range(6000).map((user) => `user-${user}`), ...range(900).map(() => 'zoe')];
  await sendLogs(users.map((user, index) => line('signed in', NOW - 10_000 + index, pairs({ user }))));
  const page = await show('/logs', { q: 'signed', facets: 'user' });
  await expectText(page, '.facet:has(h2:has-text("user")) li').toMatch(/^zoe.*900$/s);
  await page.getByRole('button', { name: '94+ more' }).click();
  await page.getByText('Only the 100 most frequent').waitFor();

  await page.locator('.log .time').first().click();
  await page.getByRole('link', { name: 'Show context' }).click();
  const size = async (): Promise<number> =>
    Number(await page.locator('.around li').first().getAttribute('aria-setsize'));
  for (const _ of range(6)) {
    const before = await size();
    await page.getByRole('button', { name: 'Earlier' }).click();
    await expect.poll(size, WAIT).toBe(before + 200);
  }
});

test('a list of traces that is cut says so', async () => {
  await sendSpans(range(602).map((trace) => span(trace + 100, 1, 'many', NOW - 60_000, trace + 1)));
  const page = await show('/traces', { q: 'name=many', order: 'slowest' });
  await page.getByRole('button', { name: 'Load more' }).click();
  await page.getByText('Only the slowest 200').waitFor();
  await expectText(page, '.bar [role=status]').toMatch(/^200\+ traces/);
});

test('an old trace is searched by conditions, and leads to its own time in the same zone', async () => {
  const then = NOW - 48 * HOUR;
  await sendSpans([span(1, 1, 'old', then, 900), span(1, 2, 'quick', then, 5), span(1, 3, 'slow', then + 5, 800)]);
  const page = await show('/traces', { q: 'name=old', since: '3d', tz: 'UTC' });
  await expectText(page, '.found time').toMatch(new RegExp(`^${new Date(then).getUTCDate()} [A-Z]`));
  await page.locator('.found li > a').click();
  await expectText(page, '.when').toContain('UTC');
  await page.getByRole('button', { name: 'Errors only' }).click();
  await page.getByRole('link', { name: 'Show all spans' }).click();
  await page.goto(`${page.url()}&find=duration>500ms`);
  await page.getByText('match 1 of 2').waitFor();
  await page.getByRole('link', { name: 'Similar traces' }).click();
  await expectText(page, '.bar [role=status]').toMatch(/^1 trace/);
});

test('a jump of a counter is a spike in a chart of a week', async () => {
  // The jump is a quarter of an hour away from every point of the chart.
  const jump = Math.floor(NOW / HOUR) * HOUR - 1.25 * HOUR;
  const dataPoints = range(120).map((minute) => ({
    startTimeUnixNano: nanos(jump - HOUR),
    timeUnixNano: nanos(jump + (minute - 59) * 60_000),
    asInt: minute < 60 ? '1' : '1001',
  }));
  const metrics = [{ name: 'jumps', sum: { aggregationTemporality: 2, isMonotonic: true, dataPoints } }];
  await send(OTLP, '/v1/metrics', { resourceMetrics: [{ resource, scopeMetrics: [{ metrics }] }] });
  const page = await show('/metrics', { since: '7d' });
  await page.getByRole('link', { name: 'jumps_total' }).click();
  await expectText(page, '.series td:nth-of-type(3)').toMatch(/^0\.4\d\d$/);
});

test('typing over a query breaks no rule of the content security policy', async () => {
  const { page, troubles } = await open(browser, '/ui/logs?q=level%3Aerror+service%3Aorders');
  for (const edit of [() => page.keyboard.type('a:b c:d'), () => page.keyboard.insertText('결제:실패 x')]) {
    await page.locator('.cm-content').click();
    await page.keyboard.press('Control+A');
    await edit();
  }
  await page.keyboard.press('Shift+Home');
  await (
    await page.context().newCDPSession(page)
  ).send('Input.imeSetComposition', { text: 'ㅈ', selectionStart: 1, selectionEnd: 1 });
  await page.keyboard.insertText('주문');
  expect([await page.locator('.cm-content').innerText(), troubles]).toEqual(['주문', []]);
});

test('on a phone the navigation is one line of large links, and no figure is left out', async () => {
  const { page } = await open(browser, '/ui/logs?since=6h', { width: 390, language: 'ko' });
  page.setDefaultTimeout(WAIT.timeout);
  await page.locator('.water .scale').first().waitFor();
  expect((await page.locator('.rail').boundingBox())?.height).toBeLessThan(50);
  expect(await page.getByRole('link', { name: '로그', exact: true }).boundingBox()).toMatchObject({ height: 44 });
  await page.getByRole('button', { name: '다크' }).click();
  await page.getByRole('link', { name: '수집', exact: true }).click();
  for (const name of ['거부', '폐기']) await page.locator('.accounts th', { hasText: name }).waitFor();
});
