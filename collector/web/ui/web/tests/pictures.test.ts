// The pictures of the README: the shop of `outrigger demo`, as an operator finds out why orders fail. The caller has already sent the demo,
// and sets the folder for the pictures.
import type { Browser, Page } from 'playwright-core';
import { statSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { launch, WEB } from './browser';

const FOLDER = process.env.PICTURES;
/** A stranger with a slow line sees them too. */
const BYTES_MAX = 150_000;
/** Minutes before and after the beginning of the incident. */
const AROUND = { before: 9, after: 6 };

let browser: Browser;
beforeAll(async () => {
  browser = await launch();
});
afterAll(() => browser?.close());

const minutes = (from: string, by: number) => new Date(Date.parse(from) + by * 60_000).toISOString();

/** When payments begin to fail, and the range around it. */
async function incident(): Promise<string> {
  const { faults } = (await (await fetch(`${WEB}/api/v1/findings?since=1h`)).json()) as {
    faults: { service: string; since: string }[];
  };
  const since = faults.find(({ service }) => service === 'payment')?.since;
  if (!since) throw new Error('the server has no finding about payment; was the demo sent?');
  return `start=${minutes(since, -AROUND.before)}&end=${minutes(since, AROUND.after)}`;
}

async function picture(
  name: string,
  path: string,
  height: number,
  prepare: (page: Page) => Promise<void>,
): Promise<void> {
  if (!FOLDER) throw new Error('PICTURES must name a folder');
  const context = await browser.newContext({
    viewport: { width: 1280, height },
    deviceScaleFactor: 2,
    colorScheme: 'light',
    locale: 'en-US',
    timezoneId: 'UTC',
  });
  const page = await context.newPage();
  await page.goto(WEB + path);
  await prepare(page);
  await page.mouse.move(0, 0);
  await page.waitForLoadState('networkidle');
  const input = await context.newCDPSession(page);
  const { data } = await input.send('Page.captureScreenshot', { format: 'webp', quality: 80 });
  const file = `${FOLDER}/${name}.webp`;
  writeFileSync(file, Buffer.from(data, 'base64'));
  await context.close();
  expect(statSync(file).size, name).toBeLessThan(BYTES_MAX);
}

test('the finding on top of the services', async () => {
  await picture('services', `/ui/services?${await incident()}`, 860, async (page) => {
    await page.locator('.incidents tbody').first().waitFor();
    await page.locator('.services tbody tr').first().waitFor();
  });
});

test('the logs with a record open', async () => {
  await picture('logs', `/ui/logs?${await incident()}`, 860, async (page) => {
    await page.locator('.log li.e', { hasText: 'no rounding rule' }).first().locator('.time').click();
    await page.locator('.record dl').first().waitFor();
  });
});

test('a trace of an order that failed', async () => {
  const found = (await (
    await fetch(`${WEB}/api/v1/traces/search?q=service:payment%20status:error&limit=50&${await incident()}`)
  ).json()) as { traces: { trace_id: string; spans: number }[] };
  const [largest] = found.traces.sort((a, b) => b.spans - a.spans);
  await picture('trace', `/ui/trace/${largest?.trace_id}`, 760, async (page) => {
    await page.locator('.spans li').first().waitFor();
  });
});

test('a dashboard of the payment service', async () => {
  const own = 'service=payment';
  const requests = 'sum by (status_code) (rate(traces_spanmetrics_calls_total{service="payment"}[2m]))';
  const panels = [
    { title: 'Spans by status', language: 'promql', kind: 'chart', query: requests, unit: 'per_second' },
    { title: 'Durations', language: 'spans', kind: 'heatmap', query: own },
    { title: 'Errors', language: 'logs', kind: 'patterns', query: `${own} level>=error` },
    { title: 'Operations', language: 'spans', kind: 'table', query: `${own} | stats count(), p95(duration) by name` },
  ];
  const applied = await fetch(`${WEB}/api/v1/dashboards/apply`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ yaml: JSON.stringify({ name: 'Payments', panels }) }),
  });
  expect(applied.status).toBe(200);
  await picture('dashboard', `/ui/dashboard/Payments?${await incident()}`, 660, async (page) => {
    await page.getByText('POST /charges').first().waitFor();
  });
});
