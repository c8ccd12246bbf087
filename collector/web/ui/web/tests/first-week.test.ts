// The questions of an operator's first week, against a real application whose faults are going on. Each is answered within two
// clicks of the home page.
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Schemas } from '../src/api/client';
import { accessibility, launch, open, WEB, type Look } from './browser';

let browser: Browser;

beforeAll(async () => {
  browser = await launch();
});
afterAll(() => browser?.close());

const LOOKS: Look[] = [
  {},
  { theme: 'dark', language: 'ko' },
  { width: 390, theme: 'dark' },
  { width: 390, language: 'ko' },
];

/** Opens the home page and clicks on an entry of the rail, which is the first click. */
async function fromHome(entry: string) {
  const opened = await open(browser, '/ui/');
  await opened.page.locator('.services tbody tr').first().waitFor();
  await opened.page.getByRole('navigation').getByRole('link', { name: entry, exact: true }).click();
  return opened;
}

/** Clicks on the first group of a list. Returns the API's response for the same request that the page has made. */
async function openFirst<T>(entry: string, route: string) {
  const opened = await fromHome(entry);
  const { page } = opened;
  await page.locator('.groups th a').first().click();
  await page.locator('.groups .group-detail').waitFor();
  // Counts keep growing, so another range could have another order.
  const requests = await page.evaluate(() => performance.getEntriesByType('resource').map(({ name }) => name));
  const environment = new URL(page.url()).searchParams.get('env') ?? '';
  const response = await fetch(requests.findLast((name) => name.includes(`${route}?`)) ?? WEB + route, {
    headers: { 'x-outrigger-environment': encodeURIComponent(environment) },
  });
  return { ...opened, response: (await response.json()) as T };
}

async function expectAccessible(shown: Page, name: string, there: string): Promise<void> {
  const { pathname, search } = new URL(shown.url());
  await shown.context().close();
  for (const look of LOOKS) {
    const { page, context, troubles } = await open(browser, pathname + search, look);
    await page.locator(there).first().waitFor();
    await page.waitForLoadState('networkidle');
    if (process.env.SCREENSHOTS)
      await page.screenshot({ path: `${process.env.SCREENSHOTS}/${[name, ...Object.values(look)].join('-')}.png` });
    const sideways = await page.evaluate(
      () => document.documentElement.scrollWidth > document.documentElement.clientWidth,
    );
    expect([await accessibility(page), troubles, sideways], JSON.stringify(look)).toEqual([[], [], false]);
    await context.close();
  }
}

test('the most frequent exception opens at the line that threw', async () => {
  const { page, troubles, response } = await openFirst<Schemas['Exceptions']>('Exceptions', '/api/v1/exceptions');
  const group = response.groups.find(({ id }) => id === new URL(page.url()).searchParams.get('id'));
  // A few exceptions of the range's last seconds may have arrived after the page's request.
  expect(group?.count).toBeGreaterThanOrEqual(0.9 * Math.max(...response.groups.map(({ count }) => count)));
  expect(await page.locator('.group-detail').innerText()).toContain(group?.type);
  expect(await page.locator('.group-detail .stack mark').innerText()).toContain(group?.frame?.file);
  expect(troubles).toEqual([]);
  await expectAccessible(page, 'exception', '.group-detail .stack mark');
});

test('the most expensive statement opens with its full text', async () => {
  const { page, troubles, response } = await openFirst<Schemas['Statements']>('Statements', '/api/v1/statements');
  const statement = response.statements.find(({ id }) => id === new URL(page.url()).searchParams.get('id'));
  const most = Math.max(...response.statements.map(({ total_nano }) => total_nano));
  expect(statement?.total_nano).toBeGreaterThanOrEqual(0.9 * most);
  expect(await page.locator('.group-detail pre').textContent()).toBe(statement?.text);
  expect(troubles).toEqual([]);
  await expectAccessible(page, 'statement', '.group-detail pre');
});

test('the stuck subscription is marked, and opens', async () => {
  const { page, troubles } = await fromHome('Queues');
  const stuck = page.locator('[data-state="stuck"]', { hasText: 'mailer' });
  await stuck.getByRole('link', { name: 'mailer' }).first().click();
  await page.waitForURL((url) => url.href.includes('orders') && url.href.includes('mailer'));
  expect(troubles).toEqual([]);
  await expectAccessible(page, 'subscription', 'main :text("mailer")');
});
