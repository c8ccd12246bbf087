// An incident is saved on its page, and the file opens at the same page. The server holds the demo's last hour.
import { spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, launch, open, wanted } from './browser';

let browser: Browser;
let opened: ChildProcess | undefined;

beforeAll(async () => {
  browser = await launch();
});

afterAll(async () => {
  opened?.kill();
  await browser.close();
});

async function linkTo(file: string): Promise<URL> {
  const child = spawn(wanted('OUTRIGGER_BIN'), ['incident', 'open', file], { stdio: ['ignore', 'pipe', 'inherit'] });
  opened = child;
  for await (const line of createInterface(child.stdout)) {
    if (line.startsWith('open ')) return new URL(line.slice(5).trim());
  }
  throw new Error('the file did not open');
}

test('a saved incident shows the same finding, also years later', async () => {
  const { page } = await open(browser, '/ui/services');
  await page.locator('.incidents td.headline a').first().click();
  await page.getByRole('button', { name: 'Save as file' }).click();
  const finding = await page.locator('.incident .finding').first().innerText();
  await page.getByLabel('Description').fill('orders fail');
  await page.getByLabel('Fields to mask').fill('*');
  await page.getByRole('button', { name: 'Save file' }).click();
  await page.getByText('would match every key').waitFor();
  expect(await accessibility(page)).toEqual([]);
  await page.getByLabel('Fields to mask').fill('client.address');
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Save file' }).click(),
  ]);

  const link = await linkTo(await download.path());
  await page.goto(link.href);
  await page.getByText('Incident file: orders fail').waitFor();
  await page.locator('.facts').waitFor();
  expect(await page.locator('.incident .finding').first().innerText()).toBe(finding);
  expect(await page.getByRole('button', { name: 'Create alert' }).count()).toBe(0);
  expect(await accessibility(page)).toEqual([]);

  // The browser's fake clock would also hide the header that says that this is a file.
  await page.addInitScript(
    (later) => {
      Date.now = () => later;
    },
    Date.now() + 3 * 365 * 86_400_000,
  );
  const [searched] = await Promise.all([
    page.waitForResponse(/logs\/search/),
    page.goto(`${link.origin}/ui/logs?since=5m`),
  ]);
  expect(((await searched.json()) as { records: unknown[] }).records.length).toBeGreaterThan(0);
}, 120_000);
