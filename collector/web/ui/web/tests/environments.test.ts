// One service runs in production and in staging, and only staging fails.
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, launch, open, OTLP } from './browser';
import { pairs, send } from './shop.mjs';

let browser: Browser;

async function tell(environment: string, isBroken: boolean): Promise<void> {
  const resource = { attributes: pairs({ 'service.name': 'api', 'deployment.environment.name': environment }) };
  const start = Date.now() - 1_200_000;
  const nanoseconds = (milliseconds: number) => String(BigInt(milliseconds) * 1_000_000n);
  const spans = Array.from({ length: 1200 }, (_, second) => ({
    traceId: `${Number(isBroken) + 1}${String(second).padStart(31, '0')}`,
    spanId: String(second + 1).padStart(16, '0'),
    name: 'GET /books',
    kind: 2,
    startTimeUnixNano: nanoseconds(start + second * 1000),
    endTimeUnixNano: nanoseconds(start + second * 1000 + 20),
    status: { code: isBroken && second >= 900 ? 2 : 0 },
  }));
  await send(OTLP, '/v1/traces', { resourceSpans: [{ resource, scopeSpans: [{ spans }] }] });
  const logRecords = [{ body: { stringValue: `served by ${environment}` } }];
  await send(OTLP, '/v1/logs', { resourceLogs: [{ resource, scopeLogs: [{ logRecords }] }] });
}

beforeAll(async () => {
  browser = await launch();
  await tell('production', false);
  await tell('staging', true);
});
afterAll(() => browser?.close());

test('production is selected before any figure is requested, and staging fails only where it is shown', async () => {
  const { page, context, troubles } = await open(browser, '/ui/welcome');
  const requested = new Set<string | undefined>();
  await page.route('**/api/v1/environments*', (route) => void setTimeout(() => route.continue().catch(() => {}), 500));
  page.on('request', (request) => {
    if (/v1\/(?:services|findings)/.test(request.url())) requested.add(request.headers()['x-outrigger-environment']);
  });
  await page.goto(new URL('/ui/services', page.url()).href);
  await page.getByText('No incidents in this range').waitFor();
  expect([...requested]).toEqual(['production']);
  expect(new URL(page.url()).searchParams.get('env')).toBe('production');
  // The range is an hour, and 20 minutes of it have data.
  expect(Number(await page.locator('.services tbody td').nth(1).innerText())).toBeGreaterThan(0.8);

  const selector = page.getByLabel('Environment');
  await selector.selectOption('staging');
  await page.locator('.incidents tbody', { hasText: /api.*errors in GET \/books/ }).waitFor();
  await selector.selectOption({ label: 'All environments' });
  await page.locator('.incidents tbody', { hasText: 'api (staging)' }).waitFor();
  expect(await accessibility(page)).toEqual([]);
  await selector.selectOption('production');
  await page.getByText('No incidents in this range').waitFor();
  expect(await page.locator('.rail li > b').count()).toBe(0);
  expect(troubles).toEqual([]);
  await context.close();
});

test('the environment travels with navigation, and limits exports and new alerts', async () => {
  const { page, context } = await open(browser, '/ui/services?env=staging');
  await page.getByRole('navigation').getByRole('link', { name: 'Logs' }).click();
  await page.locator('.log li', { hasText: 'served by staging' }).waitFor();
  expect(await page.locator('.log li').count()).toBe(1);
  await page.goto(`${page.url()}&q=served`);
  await page.getByRole('button', { name: 'Export' }).click();
  const address = (await page.locator('.exports a').first().getAttribute('href')) ?? '';
  const exported = await (await fetch(new URL(address, page.url()))).text();
  expect(exported.match(/served by \w+/g)).toEqual(['served by staging']);
  await page.getByRole('button', { name: 'Create alert' }).click();
  expect(await page.locator('dialog code').innerText()).toMatch(/^served .*deployment\.environment\.name=staging/);
  await context.close();
});
