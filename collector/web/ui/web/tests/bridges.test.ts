// The pages of caches and queues, over what really happened to a cache and a queue.
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, launch, open, WEB, type Look } from './browser';
import { PAYLOADS } from './payloads';

const CACHE = process.env.OUTRIGGER_CACHE ?? '';
const QUEUE = process.env.OUTRIGGER_QUEUE ?? '';
const TRACE = '4bf92f3577b34da6a3ce929d0e0e4736';
const BILLING = `${QUEUE}/api/v1/queue/topics/orders/subscriptions/billing`;

let browser: Browser;
beforeAll(async () => {
  browser = await launch();
});
afterAll(() => browser?.close());

async function post(url: string, body: unknown, headers: Record<string, string> = {}): Promise<unknown> {
  const response = await fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`${url} returned ${response.status}: ${await response.text()}`);
  return response.json();
}

/** Publishes orders that billing rejects. */
async function reject(numbers: number[], error: (number: number) => string): Promise<void> {
  for (const order of numbers)
    await post(
      `${QUEUE}/api/v1/queue/topics/orders/messages`,
      { order },
      { traceparent: `00-${TRACE}-00f067aa0ba902b7-01` },
    );
  const { messages } = (await post(`${BILLING}/pull`, { max_messages: numbers.length })) as {
    messages: { receipt: string; data: { order: number } }[];
  };
  expect(messages.length).toBe(numbers.length);
  await post(
    `${BILLING}/settle`,
    messages.map(({ receipt, data }) => ({ receipt, action: 'reject', error: error(data.order) })),
  );
}

test('an unused cache and an empty queue say what to do', async () => {
  for (const [path, command] of [
    ['/ui/caches', 'redis-cli'],
    ['/ui/queues', '/api/v1/queue/topics/orders/messages'],
  ] as const) {
    const { page, context, troubles } = await open(browser, path);
    await page.locator('pre', { hasText: command }).waitFor();
    expect(await accessibility(page), path).toEqual([]);
    expect(troubles).toEqual([]);
    await context.close();
  }
});

test('the page of caches shows rates, hits, namespaces, the keys that are used most, and what lies under one', async () => {
  for (let number = 0; number < 20; number += 1)
    await fetch(`${CACHE}/v1/cache/user/${number}?ttl=10m`, { method: 'PUT', body: `name ${number}` });
  const { page, context, troubles } = await open(browser, '/ui/caches');
  const use = setInterval(() => void fetch(`${CACHE}/v1/cache/user/7`).then((response) => response.text()), 20);
  await page.locator('.finding h1', { hasText: 'req/s' }).waitFor();
  await page.getByText(/% hit rate/).waitFor();
  clearInterval(use);
  await page.locator('.hot tbody a', { hasText: 'user:7' }).first().click();
  await page.locator('.look pre', { hasText: 'name 7' }).waitFor();
  expect(await page.locator('.look .bar').innerText()).toMatch(/^user:7 string, 6 B, expires in 9 min/);
  await page.getByRole('textbox', { name: 'Look up a key' }).fill('user:absent');
  await page.keyboard.press('Enter');
  await page.getByText('key not found').waitFor();
  expect(troubles).toEqual([]);
  await context.close();
});

test('dead letters are grouped, link to their trace, are redriven singly or together, and are deleted after confirmation', async () => {
  await reject([1, 2, 3], (order) => `order ${order} has no address`);
  await reject([4], () => 'the card is closed');
  const { page, context, troubles } = await open(browser, '/ui/queues');
  await page.locator('.finding a', { hasText: '4 dead letters' }).click();
  const groups = page.locator('.group h2 b');
  await groups.first().waitFor();
  expect(await groups.allInnerTexts()).toEqual(['order … has no address', 'the card is closed']);
  expect(await page.locator('.group li').first().getByRole('link', { name: 'Trace' }).getAttribute('href')).toBe(
    `/ui/trace/${TRACE}`,
  );
  await page.locator('.group li').first().getByRole('button', { name: 'Payload' }).click();
  await page.locator('.group pre', { hasText: '"order": 1' }).waitFor();

  // One is sent back, and its consumer can take it again.
  await page.locator('.group li').first().getByRole('button', { name: 'Redrive' }).click();
  await page.getByText('1 message redriven').waitFor();
  const again = (await post(`${BILLING}/pull`, {})) as { messages: { receipt: string; data: unknown }[] };
  expect(again.messages.map(({ data }) => data)).toEqual([{ order: 1 }]);
  await post(
    `${BILLING}/settle`,
    again.messages.map(({ receipt }) => ({ receipt, action: 'ack' })),
  );

  // Two are selected and deleted; cancelling keeps them.
  await page.locator('.group').first().getByRole('checkbox', { name: 'Select all in this group' }).check();
  await page.getByRole('button', { name: 'Delete 2' }).click();
  await page.getByRole('button', { name: 'Cancel' }).click();
  expect(await page.locator('.group').count()).toBe(2);
  await page.getByRole('button', { name: 'Delete 2' }).click();
  await page.getByRole('button', { name: 'Delete permanently' }).click();
  await page.getByText('2 dead letters deleted').waitFor();

  await page.getByRole('button', { name: 'Redrive all' }).click();
  await page.getByText('1 message redriven').waitFor();
  const { messages } = (await post(`${BILLING}/pull`, {})) as { messages: { data: unknown }[] };
  expect(messages.map(({ data }) => data)).toEqual([{ order: 4 }]);
  expect(troubles).toEqual([]);
  await context.close();
});

const LOOKS: Look[] = [{}, { theme: 'dark', language: 'ko' }, { width: 400, language: 'ko' }, { width: 400 }];
test('nobody stumbles on either page, in both themes and languages and on a narrow screen', async () => {
  await reject([5, 6], (order) => `order ${order} has no address`);
  for (const [name, path, there] of [
    ['caches', '/ui/caches?key=user:7', '.hot tbody tr'],
    ['queues', '/ui/queues?topic=orders&of=billing', '.group li'],
  ] as const) {
    for (const look of LOOKS) {
      const { page, context, troubles } = await open(browser, path, look);
      await page.locator(there).first().waitFor();
      await page.waitForTimeout(3500);
      const folder = process.env.SCREENSHOTS;
      if (folder)
        await page.screenshot({
          path: `${folder}/${name}-${look.theme ?? 'light'}-${look.language ?? 'en'}-${look.width ?? 1440}.png`,
        });
      expect(await accessibility(page), `${name} ${JSON.stringify(look)}`).toEqual([]);
      const sideways = await page.evaluate(
        () => document.documentElement.scrollWidth - document.documentElement.clientWidth,
      );
      expect(sideways, `${name} ${JSON.stringify(look)} scrolls sideways`).toBeLessThanOrEqual(0);
      expect(troubles).toEqual([]);
      await context.close();
    }
  }
});

test('nothing that a key, a message or a consumer says does anything', { timeout: 120_000 }, async () => {
  const spoken = `${QUEUE}/api/v1/queue/topics/hostile`;
  const messages = PAYLOADS.map((text) => ({
    data: text,
    headers: { traceparent: text.replace(/[^\x20-\x7e]/g, '').slice(0, 60) },
  }));
  await post(`${spoken}/messages/batch`, { messages });
  const { messages: taken } = (await post(`${spoken}/subscriptions/taker/pull`, { max_messages: PAYLOADS.length })) as {
    messages: { receipt: string }[];
  };
  await post(
    `${spoken}/subscriptions/taker/settle`,
    taken.map(({ receipt }, index) => ({ receipt, action: 'reject', error: PAYLOADS[index] })),
  );
  await post(`${CACHE}/v1/batch`, { put: PAYLOADS.map((text) => ({ key: text, value: text, ttl: '10m' })) });

  const { page, context, troubles } = await open(browser, '/ui/queues?topic=hostile&of=taker');
  await page.locator('.group li').first().waitFor();
  expect(await page.locator('.group').count()).toBeGreaterThan(100);
  for (const button of (await page.getByRole('button', { name: 'Payload' }).all()).filter(
    (_, index) => index % 10 === 0,
  ))
    await button.click();
  expect(await page.locator('.group a').count(), 'no trace leads elsewhere').toBe(0);
  for (const text of PAYLOADS.filter((_, index) => index % 15 === 0)) {
    await page.goto(`${WEB}/ui/caches?key=${encodeURIComponent(text)}&bridge=${encodeURIComponent(text)}`);
    await page.locator('.look .bar, .look [role=alert]').first().waitFor();
  }
  expect(await page.evaluate(() => 'hostile' in window || 'hostile' in {})).toBe(false);
  expect(troubles).toEqual([]);
  await context.close();
});
