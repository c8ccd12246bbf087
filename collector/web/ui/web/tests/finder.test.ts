// The field that finds anything with a name.
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, launch, open, OTLP, type Look } from './browser';
import { PAYLOADS } from './payloads';
import { figures, pairs, send, tell } from './shop.mjs';

const CACHE = process.env.OUTRIGGER_CACHE ?? '';
const QUEUE = process.env.OUTRIGGER_QUEUE ?? '';
const TRACE = '4bf92f3577b34da6a3ce929d0e0e4736';

let browser: Browser;
beforeAll(async () => {
  browser = await launch();
  await tell(OTLP, { minutes: 2, rate: 2 });
  await send(OTLP, '/v1/metrics', figures({ minutes: 2, trace: TRACE }));
  const of = (service: string, logRecords: object[]) => ({
    resource: { attributes: pairs({ 'service.name': service }) },
    scopeLogs: [{ logRecords }],
  });
  const tickets = Array.from({ length: 50 }, (_, number) => ({
    body: { stringValue: 'settled' },
    attributes: pairs({ ticket: `t${1000 + number}` }),
  }));
  await send(OTLP, '/v1/logs', {
    resourceLogs: [of('정산-배치', tickets), ...PAYLOADS.map((payload) => of(`hostile ${payload}`, [{}]))],
  });
  await fetch(`${QUEUE}/api/v1/queue/topics/invoices/messages`, { method: 'POST', body: 'hello' });
  await fetch(`${CACHE}/v1/cache/wishlist/7`, { method: 'PUT', body: 'socks' });
});
afterAll(() => browser?.close());

const parameter = (page: Page, name: string) => new URL(page.url()).searchParams.get(name);

/** Types and presses Enter without waiting for the list. */
async function find(page: Page, text: string, path: string): Promise<void> {
  await page.keyboard.press('Control+k');
  await page.getByRole('dialog').getByRole('combobox').waitFor();
  await page.keyboard.type(text);
  await page.keyboard.press('Enter');
  await page.waitForURL((url) => url.pathname === `/ui${path}`);
  await page.getByRole('dialog').waitFor({ state: 'detached' });
}

test('every kind of name leads to its page by keyboard alone, in spite of typing errors', async () => {
  const { page, context, troubles } = await open(browser, '/ui/ingest?since=15m');
  await page.locator('.ledger tbody tr').first().waitFor();
  await find(page, 'chekout', '/service/checkout');
  expect(parameter(page, 'since')).toBe('15m');
  await page.locator('.operations tbody tr').first().waitFor();
  await find(page, 'shop ordres', '/metrics');
  await page.locator('.chart canvas').waitFor();
  await find(page, 'invoics', '/queues');
  await page.locator('tr[aria-current]', { hasText: 'invoices' }).waitFor();
  await find(page, 'wishl', '/caches');
  await page.locator('tr[aria-current]', { hasText: 'wishlist' }).waitFor();
  await find(page, 'no such thing', '/logs');
  expect(parameter(page, 'q')).toBe('"no such thing"');
  // From inside the editor too. On the page of logs a service means its logs; the arrows reach its other pages.
  await page.locator('.cm-content').click();
  await page.keyboard.press('Meta+k');
  await page.getByRole('dialog').getByRole('combobox').fill('checkout');
  await page.getByRole('option', { name: /^Service checkout Logs/, selected: true }).waitFor();
  await page.getByRole('option', { name: /^Service checkout Traces/ }).waitFor();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await page.waitForURL(/\/ui\/service\/checkout/);
  await find(page, TRACE, `/trace/${TRACE}`);
  expect(troubles).toEqual([]);
  await context.close();
});

test('a message is found by roughly what it says, in the finder and after an empty search', async () => {
  const logRecords = [1, 2, 3].map((number) => ({ body: { stringValue: `refund r${number} failed: ledger locked` } }));
  const resource = { attributes: pairs({ 'service.name': 'books' }) };
  await send(OTLP, '/v1/logs', { resourceLogs: [{ resource, scopeLogs: [{ logRecords }] }] });
  const { page, context, troubles } = await open(browser, '/ui/logs?q=ledger');
  await page.getByText('refund r3 failed').first().waitFor();
  await page.goto(page.url().replace('q=ledger', 'q=ledgers+locking'));
  await page.locator('.nothing .similar', { hasText: 'books · 3 times' }).waitFor();
  await find(page, 'refund failure', '/logs');
  expect(parameter(page, 'q')).toBe('service=books message:"refund" message:"failed: ledger locked"');
  await page.getByText('refund r1 failed').first().waitFor();
  await find(page, 'level:error', '/logs');
  expect(parameter(page, 'q')).toBe('level:error');
  expect(troubles).toEqual([]);
  await context.close();
});

test('a syllable under composition finds names, and its Enter opens nothing', async () => {
  const { page, context } = await open(browser, '/ui/services', { language: 'ko' });
  await page.getByRole('button', { name: '찾기' }).click();
  const input = await context.newCDPSession(page);
  await page.keyboard.insertText('정');
  await input.send('Input.imeSetComposition', { text: '사', selectionStart: 1, selectionEnd: 1 });
  await page.getByRole('option', { name: /정산-배치/, selected: true }).waitFor();
  await page.getByRole('dialog').getByRole('combobox').dispatchEvent('keydown', { key: 'Enter', isComposing: true });
  await input.send('Input.insertText', { text: '산' });
  await page.locator('mark', { hasText: '정산' }).first().waitFor();
  expect(page.url()).toMatch(/\/ui\/services$/);
  await page.keyboard.press('Enter');
  await page.getByText('settled').first().waitFor();
  await context.close();
});

test('the finder is accessible in both themes and languages and on a narrow screen, and draws names as text', async () => {
  const looks: Look[] = [{}, { theme: 'dark', language: 'ko' }, { width: 400, language: 'ko' }];
  for (const look of looks) {
    const { page, context, troubles } = await open(browser, '/ui/services', look);
    await page.locator('.opener').click();
    for (const [text, shown] of [
      ['hostile', 'hostile'],
      ['paymnet', 'payment'],
    ] as const) {
      await page.getByRole('dialog').getByRole('combobox').fill(text);
      await page.locator('[role=option] b', { hasText: shown }).nth(1).waitFor();
      expect(await accessibility(page), JSON.stringify(look)).toEqual([]);
    }
    await page.keyboard.press('Escape');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    expect(await page.evaluate(() => document.activeElement?.className)).toBe('opener');
    expect(troubles).toEqual([]);
    await context.close();
  }
});

test('searches are completed in spite of typing errors, and with rare values too', async () => {
  const { page, context } = await open(browser, '/ui/logs');
  await page.locator('.cm-content').click();
  for (const [typed, offered] of [
    ['tikcet', 'ticket'],
    ['service:chekc', 'checkout'],
    ['ticket:t104', 't1047'],
  ] as const) {
    await page.keyboard.press('Control+a');
    await page.keyboard.type(typed, { delay: 30 });
    await page.getByRole('option', { name: offered }).waitFor();
  }
  await page.goto(page.url().replace('/logs', '/metrics'));
  await page.getByRole('searchbox').fill('reqest duraiton');
  await page.locator('.metrics a', { hasText: 'shop_orders_total' }).waitFor({ state: 'detached' });
  await page.locator('.metrics a', { hasText: 'http_server_request_duration_seconds' }).waitFor();
  await context.close();
});
