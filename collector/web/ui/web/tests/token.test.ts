// A server that wants a token: it is typed once, no script can read it or the session, and signing out ends the session in every tab.
import { readFile, writeFile } from 'node:fs/promises';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, launch, open, OTLP, WEB } from './browser';
import { freePort, PREFIX, startNginx } from './nginx';

/** It may send and search for the tenants `shop` and `bank`. */
const token = process.env.OUTRIGGER_TOKEN ?? '';
const tokenFile = process.env.OUTRIGGER_TOKEN_FILE ?? '';
let browser: Browser;

function send(tenant: string, body: string): Promise<Response> {
  const records = {
    resourceLogs: [
      { scopeLogs: [{ logRecords: [{ timeUnixNano: `${Date.now()}000000`, body: { stringValue: body } }] }] },
    ],
  };
  const headers = { authorization: `Bearer ${token}`, 'x-scope-orgid': tenant, 'content-type': 'application/json' };
  return fetch(`${OTLP}/v1/logs`, { method: 'POST', headers, body: JSON.stringify(records) });
}

async function type(page: Page, typed: string): Promise<void> {
  await page.getByLabel('Token').fill(typed);
  await page.keyboard.press('Enter');
}

beforeAll(async () => {
  await Promise.all([send('shop', 'a basket was filled'), send('bank', 'a loan was granted')]);
  browser = await launch();
});
afterAll(() => browser?.close());

test('a token is typed once, for reloads, tabs, tenants and downloads, until signing out', async () => {
  const { page, context, troubles } = await open(browser, '/ui/logs?q=was');
  await type(page, 'otr_wrong');
  await page.getByRole('alert').getByText('unknown or has been revoked').waitFor();
  expect(await accessibility(page)).toEqual([]);
  await type(page, token);
  await page.getByText('basket').first().waitFor();
  await page.getByRole('navigation').getByText('reader').waitFor();
  expect(await accessibility(page)).toEqual([]);
  const [cookie] = await context.cookies();
  expect(cookie).toMatchObject({ httpOnly: true, sameSite: 'Strict' });
  expect(await page.evaluate(() => document.cookie)).toBe('');
  const kept = await page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }, location.href]));
  expect(kept + JSON.stringify(cookie)).not.toContain(token.slice(4));

  await page.getByLabel('Tenant').selectOption('bank');
  await page.getByText('loan').first().waitFor();
  const tab = await context.newPage();
  await tab.goto(page.url());
  await tab.getByText('loan').first().waitFor();
  expect(await tab.getByText('basket').count()).toBe(0);
  await tab.getByRole('button', { name: /export/i }).click();
  const [download] = await Promise.all([
    tab.waitForEvent('download'),
    tab.locator('a[download="records.ndjson"]').click(),
  ]);
  expect(await readFile(await download.path(), 'utf8')).toContain('a loan was granted');
  await tab.goto(`${WEB}/ui/logs?tenant=other`);
  await tab.getByRole('button', { name: 'Open shop' }).click();
  await tab.getByText('basket').first().waitFor();

  await page.getByRole('button', { name: 'Sign out' }).click();
  await page.getByLabel('Token').waitFor();
  await tab.getByRole('link', { name: 'Ingestion' }).click();
  await tab.getByLabel('Token').waitFor();
  expect(
    (await fetch(`${WEB}/api/v1/ingest`, { headers: { cookie: `${cookie?.name}=${cookie?.value}` } })).status,
  ).toBe(401);
  expect(troubles).toEqual([]);
  await context.close();
});

test('below a path of nginx, links, reloads, the live tail, downloads and views work, and no request leaves the path', async () => {
  const port = await freePort();
  await startNginx(port, WEB);
  const server = `http://127.0.0.1:${port}${PREFIX}`;
  const { page, context, troubles } = await open(browser, '/ui/service/cart.shop', { server });
  await type(page, token);
  await page.getByRole('navigation').getByText('reader').waitFor();
  expect(page.url()).toBe(`${server}/ui/service/cart.shop?tenant=shop`);

  await page.getByRole('navigation').getByRole('link', { name: 'Metrics' }).click();
  await page.locator('.cm-content').click();
  await Promise.all([page.waitForRequest(/label\/__name__\/values/), page.keyboard.type('up')]);
  await page.getByRole('navigation').getByRole('link', { name: 'Logs' }).click();
  await page.reload();
  await page.getByText('basket').first().waitFor();
  await page.getByRole('button', { name: /export/i }).click();
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.locator('a[download="records.ndjson"]').click(),
  ]);
  expect(await readFile(await download.path(), 'utf8')).toContain('a basket was filled');
  await Promise.all([page.waitForResponse(/logs\/tail/), page.getByRole('button', { name: 'Live tail' }).click()]);
  await send('shop', 'a letter has left');
  await page.getByText('letter').first().waitFor();

  // The server stores a view without the path, so it also works for those who connect directly.
  await page.keyboard.press('v');
  await page.getByRole('dialog').getByRole('textbox').fill('mine');
  const [saved] = await Promise.all([
    page.waitForRequest((one) => one.method() === 'POST'),
    page.keyboard.press('Enter'),
  ]);
  expect(saved.postDataJSON()).toMatchObject({ path: expect.stringMatching(/^\/ui\/logs/) });
  await page.goto(`${server}/`);
  await page.waitForURL(`${server}/ui/logs*`);
  await page.keyboard.press('v');
  expect(await page.getByRole('dialog').getByRole('link', { name: 'mine' }).getAttribute('href')).toContain(
    `${PREFIX}/ui/logs`,
  );
  expect(troubles).toEqual([]);
  await context.close();
});

test('the live tail runs by the cookie, and a revoked token is named as the reason for its end', async () => {
  const { page, context } = await open(browser, '/ui/logs');
  await type(page, token);
  await page.getByText('basket').first().waitFor();
  await Promise.all([page.waitForResponse(/logs\/tail/), page.getByRole('button', { name: 'Live tail' }).click()]);
  await send('shop', 'a parcel has left');
  await page.getByText('parcel').first().waitFor();
  await writeFile(tokenFile, 'tokens: []\n');
  await page.getByText('The token you signed in with has been revoked.').waitFor();
  await context.close();
});
