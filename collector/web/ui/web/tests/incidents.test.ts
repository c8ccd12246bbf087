// A team with five open incidents, and with exceptions to work through. The server checks for findings every second or so.
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, keepPictures, launch, open, OTLP, WEB } from './browser';
import { pairs, send } from './shop.mjs';

let browser: Browser;
const poll = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 60_000 });
const api = async <T>(path: string) => (await (await fetch(`${WEB}/api/v1/${path}`)).json()) as T;
const openCount = async () => (await api<{ open: number }>('incidents')).open;

/** Each service, its route, for how many minutes it has been in trouble, and every how many requests one fails; 0 if it is slow. */
const FAULTS: [string, string, number, number][] = [
  ['search', 'GET /search', 3, 0],
  ['mail', 'POST /send', 4, 3],
  ['payment', 'POST /charges', 9, 1],
  ['stock', 'GET /stock/{sku}', 6, 0],
  ['orders', 'GET /orders/{id}', 7, 2],
];

const nanoseconds = (milliseconds: number) => `${Math.round(milliseconds)}000000`;
const resource = (service: string) => ({ attributes: pairs({ 'service.name': service, 'service.version': '1.4.0' }) });

/** A request a second of each service, for the last 25 minutes. */
function traffic(now: number) {
  const resourceSpans = FAULTS.map(([service, name, minutes, every], index) => {
    const spans = Array.from({ length: 1500 }, (_, ago) => {
      const isBad = ago < minutes * 60;
      const start = now - 3000 - ago * 1000;
      const id = ((index + 1) * 10_000 + ago).toString(16);
      return {
        traceId: id.padStart(32, '0'),
        spanId: id.padStart(16, '0'),
        name,
        kind: 2,
        startTimeUnixNano: nanoseconds(start),
        endTimeUnixNano: nanoseconds(start + (isBad && every === 0 ? 1800 : 20) + (ago % 17)),
        status: { code: isBad && every > 0 && ago % every === 0 ? 2 : 0 },
      };
    });
    return { resource: resource(service), scopeSpans: [{ spans }] };
  });
  return { resourceSpans };
}

function thrown(type: string, method: string, time: number) {
  const stack = `${type}: no such item\n\tat com.shop.Cart.${method}(Cart.java:42)`;
  const attributes = pairs({
    'exception.type': type,
    'exception.message': 'no such item',
    'exception.stacktrace': stack,
  });
  const record = { timeUnixNano: nanoseconds(time), severityNumber: 17, body: { stringValue: 'failed' }, attributes };
  return { resourceLogs: [{ resource: resource('cart'), scopeLogs: [{ logRecords: [record] }] }] };
}

const rows = (page: Page) => page.locator('.incidents > tbody');
const row = (page: Page, service: string) => rows(page).filter({ has: page.locator('.suspect', { hasText: service }) });

async function addNote(page: Page, note: string): Promise<void> {
  await page.getByLabel('Note').fill(note);
  await page.getByRole('button', { name: 'Add note' }).click();
  await page.locator('.incident-timeline .note').getByText(note).waitFor();
}

beforeAll(async () => {
  browser = await launch();
  const { page, context } = await open(browser, '/ui/incidents');
  await page.getByText('No incident has ended yet').waitFor();
  expect(await accessibility(page)).toEqual([]);
  await context.close();
  await send(OTLP, '/v1/traces', traffic(Date.now()));
});
afterAll(() => browser?.close());

test('the first page, Alerts and the navigation show the same five incidents, without waiting for findings', async () => {
  await poll(openCount).toBe(5);
  const { page, context, troubles } = await open(browser, '/ui/welcome');
  await page.route('**/api/v1/findings*', () => {});
  for (const path of ['services', 'alerts', 'incidents']) {
    await page.goto(`${WEB}/ui/${path}`);
    await page.getByRole('heading', { level: 1, name: '5 open incidents' }).waitFor();
    const suspects = await page.locator('.incidents tbody .suspect').allInnerTexts();
    expect(suspects, path).toEqual(['payment', 'orders', 'mail', 'stock', 'search']);
    expect(await rows(page).first().innerText()).toMatch(
      /^Critical\s+payment\s+100% errors in POST \/charges\s+Open\s/,
    );
  }
  await page.locator('.rail li', { hasText: 'Incidents' }).getByText('5 open incidents').waitFor({ state: 'attached' });
  expect(troubles).toEqual([]);
  await context.close();
});

test('an incident is acknowledged, annotated, silenced, closed and reopened, and stays in the history', async () => {
  const { page, context, troubles } = await open(browser, '/ui/incidents');
  await row(page, 'orders').getByRole('link', { name: 'Details' }).click();
  await row(page, 'orders').locator('.incident-actions').getByRole('button', { name: 'Acknowledge' }).click();
  await page.locator('.acknowledge input').fill(' ');
  await page.keyboard.press('Enter');
  await page.locator('.acknowledge input:invalid').fill('mina');
  await page.keyboard.press('Enter');
  await page.getByText('Acknowledged · mina').first().waitFor();
  await addNote(page, 'Rolling back to 1.3.2. The new index is missing in production.');
  await keepPictures(browser, 'incidents', page.url(), '.incident-timeline .note');
  await addNote(page, '<img src=x onerror=alert(1)>');

  await row(page, 'search').getByRole('link', { name: 'Details' }).click();
  await page.getByRole('button', { name: 'Silence', exact: true }).click();
  await page.getByLabel('Reason').fill('reindexing');
  await page.getByRole('button', { name: 'Create silence' }).click();
  await page.getByText(/^Silenced until .* by mina: reindexing$/).waitFor();
  await page.getByLabel('Note').fill('half a thought');
  await page.getByRole('button', { name: 'Close incident' }).click();
  expect(await accessibility(page)).toEqual([]);
  await page.getByRole('button', { name: 'Close', exact: true }).click();
  await page.getByRole('heading', { level: 1, name: '4 open incidents' }).waitFor();
  await page.getByRole('table', { name: 'History' }).getByText('Closed without a recovery · mina').waitFor();
  expect(await page.getByLabel('Note').inputValue()).toBe('half a thought');
  await page.getByRole('button', { name: 'Reopen incident' }).click();
  await page.getByRole('button', { name: 'Reopen', exact: true }).click();
  await page.getByRole('heading', { level: 1, name: '5 open incidents' }).waitFor();
  await page.getByText(/^Reopened · \w+ · mina$/).waitFor();

  await page.goto(`${WEB}/ui/incidents?find=rolling`);
  await poll(() => page.locator('.incidents tbody .suspect').allInnerTexts()).toEqual(['orders']);
  expect(troubles).toEqual([]);
  await context.close();
});

test('exceptions are searched, ignored and resolved, and one that returns opens an incident', async () => {
  const earlier = Date.now() - 10 * 60_000;
  await send(OTLP, '/v1/logs', thrown('java.lang.IllegalStateException', 'total', earlier));
  await send(OTLP, '/v1/logs', thrown('java.io.EOFException', 'upload', earlier));
  await poll(async () => (await api<{ total: number }>('exceptions')).total).toBe(2);
  const { page, context, troubles } = await open(browser, '/ui/exceptions');
  const titles = () => page.locator('.groups tbody th').allInnerTexts();
  await page.getByLabel('Search exceptions').fill('cart UPLOAD');
  await page.keyboard.press('Enter');
  await poll(titles).toEqual([expect.stringContaining('EOFException')]);
  await page.locator('.groups tbody th a').click();
  await page.getByRole('button', { name: 'Ignore', exact: true }).click();
  await page.getByLabel('Your name').fill('jun');
  await page.keyboard.press('Enter');
  await page.getByText('No unresolved exceptions in this range.').waitFor();
  await page.getByRole('link', { name: 'Clear the filters' }).click();
  await page.getByRole('link', { name: 'IllegalStateException' }).click();
  await page.getByRole('button', { name: 'Resolve', exact: true }).click();
  await page.getByRole('button', { name: 'Undo' }).waitFor();
  await page.getByRole('link', { name: 'Ignored 1' }).waitFor();
  expect(await accessibility(page)).toEqual([]);

  // A log record waits half a minute for a fault that explains it, so only its finding is awaited here.
  await send(OTLP, '/v1/logs', thrown('java.lang.IllegalStateException', 'total', Date.now()));
  await poll(async () => (await api<{ total: number }>('exceptions?state=returned')).total).toBe(1);
  await page.reload();
  await poll(titles).toEqual([expect.stringMatching(/^returned java\.lang\.IllegalStateException/)]);
  await page.goto(`${WEB}/ui/incidents`);
  await row(page, 'cart').getByText('resolved exception is back: IllegalStateException in').waitFor();
  expect(troubles).toEqual([]);
  await context.close();
});
