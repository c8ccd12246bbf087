// Every page, as an operator meets it.
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, launch, open, OTLP, TARGET_SIZE, WEB, type Look } from './browser';
import { figures, pairs, send, tell } from './shop.mjs';

let browser: Browser;
let trace = '';

beforeAll(async () => {
  browser = await launch();
  const { page, context } = await open(browser, '/ui/');
  // Nothing was sent yet: the page says how, and shows the first record by itself.
  await page.getByText('No data received yet').waitFor();
  expect(await page.locator('pre').innerText()).toContain(OTLP.replace('localhost', '127.0.0.1'));
  await send(OTLP, '/v1/logs', logs([{ body: { stringValue: 'the first record' } }]));
  await page.waitForURL(/\/ui\/logs/);
  await page.getByText('the first record').first().waitFor();
  await context.close();
  await tell(OTLP, { minutes: 12, rate: 5 });
  const found = (await (await fetch(`${WEB}/api/v1/traces/search?q=status:error&since=30m&limit=1`)).json()) as {
    traces?: { trace_id: string }[];
  };
  trace = found.traces?.[0]?.trace_id ?? '';
  await send(OTLP, '/v1/metrics', figures({ minutes: 12, trace }));
});
afterAll(() => browser?.close());

const logs = (logRecords: object[], service = 'tests') => ({
  resourceLogs: [{ resource: { attributes: pairs({ 'service.name': service }) }, scopeLogs: [{ logRecords }] }],
});

const PAGES = [
  { name: 'logs', path: () => '/ui/logs?since=15m', there: '.log .time' },
  { name: 'services', path: () => '/ui/services?since=15m', there: '.services tbody tr' },
  { name: 'traces', path: () => '/ui/traces?since=15m', there: '.found li' },
  { name: 'comparison', path: () => '/ui/compare-traces?since=15m&selected=status:error', there: '.diff tbody tr' },
  { name: 'trace', path: () => `/ui/trace/${trace}`, there: '.spans li' },
  { name: 'exceptions', path: () => '/ui/exceptions?since=15m', there: '.groups th a', opened: '.group-detail .stack' },
  { name: 'statements', path: () => '/ui/statements?since=15m', there: '.groups th a', opened: '.group-detail pre' },
  { name: 'no-infrastructure', path: () => '/ui/infrastructure', there: '.begin pre' },
  { name: 'metrics', path: () => '/ui/metrics?since=15m', there: '.metrics tbody tr' },
  {
    name: 'chart',
    path: () => `/ui/metrics?since=15m&q=${encodeURIComponent('sum by (job, method) (rate(shop_orders_total[2m]))')}`,
    there: '.chart canvas',
  },
  {
    name: 'builder',
    path: () =>
      `/ui/metrics?since=15m&q=${encodeURIComponent('sum by (method) (rate(shop_orders_total{job="payment"}[5m]))')}`,
    there: '.builder select',
  },
  { name: 'no-dashboards', path: () => '/ui/dashboards', there: '.dashboard-list .remark' },
  { name: 'no-alerts', path: () => '/ui/alerts', there: '.alerts pre' },
  { name: 'no-slos', path: () => '/ui/slos?add=1', there: '.slo-form' },
  { name: 'ingest', path: () => '/ui/ingest', there: '.ledger tbody tr' },
  { name: 'welcome', path: () => '/ui/welcome?from=Node.js', there: '.send pre' },
];
const LOOKS: Look[] = [{}, { theme: 'dark', language: 'ko' }, { width: 400, language: 'ko' }];

for (const { name, path, there, opened } of PAGES) {
  test(`${name}: nobody stumbles, in both themes and languages and on a narrow screen`, async () => {
    for (const look of LOOKS) {
      const { page, context, troubles } = await open(browser, path(), look);
      await page.locator(there).first().waitFor();
      if (opened) {
        await page.locator(there).first().click();
        await page.locator(opened).waitFor();
      }
      await page.waitForLoadState('networkidle');
      const folder = process.env.SCREENSHOTS;
      if (folder)
        await page.screenshot({
          path: `${folder}/${name}-${look.theme ?? 'light'}-${look.language ?? 'en'}-${look.width ?? 1440}.png`,
        });
      expect(await accessibility(page, name === 'services' ? TARGET_SIZE : {}), JSON.stringify(look)).toEqual([]);
      const sideways = await page.evaluate(
        () => document.documentElement.scrollWidth - document.documentElement.clientWidth,
      );
      expect(sideways, `${JSON.stringify(look)} scrolls sideways`).toBeLessThanOrEqual(0);
      expect(troubles, JSON.stringify(look)).toEqual([]);
      await context.close();
    }
  });
}

test('a metric is found by a word, drawn as people mostly want it, and an example leads to its trace', async () => {
  const { page, context } = await open(browser, '/ui/metrics?since=15m');
  await page.getByRole('searchbox').fill('duration of http');
  const metric = page.locator('.metrics a', { hasText: 'http_server_request_duration_seconds' });
  await metric.click();
  await page.locator('.chart canvas').waitFor();
  expect(await page.locator('.series tbody tr').allInnerTexts()).toHaveLength(2);
  expect(await page.locator('.series tbody').innerText()).toContain('job="payment"');
  await page.locator('.chart .ring').first().click();
  await page.waitForURL(`**/ui/trace/${trace}*`);
  await context.close();
});

test('a metric is filtered and split without PromQL, and a query that the controls cannot express stays', async () => {
  const { page, context, troubles } = await open(browser, '/ui/metrics?since=15m');
  const query = () => expect.poll(() => new URL(page.url()).searchParams.get('q'));
  await page.locator('.metrics a', { hasText: 'shop_orders_total' }).click();
  await page.getByLabel('Add label to split by').selectOption('method');
  await page.getByLabel('Stop splitting by job').click();
  await page.getByLabel('Add label to filter by').selectOption('job');
  await page.getByLabel('Operator for job').selectOption('!=');
  await page.getByLabel('Value of job').selectOption('payment');
  await query().toBe('sum by (method) (rate(shop_orders_total{job!="payment"}[5m + step()]))');
  await page.locator('.series tbody', { hasText: 'method=' }).waitFor();
  await page.locator('.cm-content', { hasText: 'job!="payment"' }).click();
  await page.keyboard.press('End');
  await page.keyboard.type(' * 60 ');
  await page.keyboard.press('Enter');
  await page.locator('.builder').waitFor({ state: 'detached' });
  await query().toBe('sum by (method) (rate(shop_orders_total{job!="payment"}[5m + step()])) * 60');

  await page.getByRole('link', { name: 'All metrics' }).click();
  await page.locator('.metrics a', { hasText: 'http_server_request_duration_seconds' }).click();
  await page.getByLabel('Function').selectOption('p99');
  await query().toMatch(/^histogram_quantile\(0.99, sum by \(job, le\)/);
  expect(troubles).toEqual([]);
  await context.close();
});

test('the keyboard skips the rail, and j and k move through the traces', async () => {
  const { page, context } = await open(browser, '/ui/traces?since=15m');
  const second = await page.locator('.found li > a').nth(1).getAttribute('href');
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await page.locator('main:focus').waitFor();
  for (const key of ['j', 'j', 'j', 'k', 'Enter']) await page.keyboard.press(key);
  await page.waitForURL(WEB + second);
  await context.close();
});

test('PromQL is completed while it is written, and an error in it is marked', async () => {
  const { page, context } = await open(browser, '/ui/metrics?since=15m');
  await page.locator('.metrics tbody tr').first().waitFor();
  await page.keyboard.press('/');
  await page.locator('.cm-focused').waitFor();
  await page.keyboard.type('shop_or', { delay: 30 });
  await page.getByRole('option', { name: 'shop_orders_total' }).waitFor();
  await page.keyboard.press('Control+a');
  await page.keyboard.type('sum(shop_orders_total');
  await page.keyboard.press('Escape');
  await page.locator('.cm-content').focus();
  await page.keyboard.press('Enter');
  await page.locator('.error-text').waitFor();
  await context.close();
});

test('the finding says what is wrong, where and since when, and leads to its records', async () => {
  const { page, context } = await open(browser, '/ui/logs?since=15m');
  const finding = page.locator('.finding h1');
  await finding.waitFor();
  expect(await finding.innerText()).toMatch(/^payment: .* (?:since|from) \d\d:\d\d:\d\d/);
  expect(await page.locator('.finding p').innerText()).toContain('service.version=2.14.0');
  await finding.locator('a').click();
  await page.waitForFunction(
    () =>
      [...document.querySelectorAll('.log .who')].length > 0 &&
      [...document.querySelectorAll('.log .who')].every((who) => who.textContent === 'payment'),
  );
  await context.close();
});

test('a query is typed, an error is marked at its place, and the last good response stays', async () => {
  const { page, context } = await open(browser, '/ui/logs?since=15m');
  await page.locator('.log .time').first().waitFor();
  await page.keyboard.press('/');
  await page.locator('.cm-focused').waitFor();
  await page.keyboard.type('level>=wran');
  await page.keyboard.press('Enter');
  await page.locator('.error-text').waitFor();
  expect(await page.locator('.query-bar .bad').innerText()).toBe('wran');
  expect(await page.locator('.log .time').count()).toBeGreaterThan(0);
  await page.keyboard.press('Control+a');
  await page.keyboard.type('level:error');
  await page.keyboard.press('Enter');
  await page.locator('.error-text').waitFor({ state: 'detached' });
  await page.waitForFunction(() =>
    [...document.querySelectorAll('.log li')].every((row) => row.classList.contains('e')),
  );
  expect(new URL(page.url()).searchParams.get('q')).toBe('level:error');
  await page.goBack();
  await page.goBack();
  expect(new URL(page.url()).searchParams.get('q')).toBeNull();
  await context.close();
});

test('fields and their values are completed while a query is written', async () => {
  const { page, context } = await open(browser, '/ui/logs?since=15m');
  await page.locator('.log .time').first().waitFor();
  await page.keyboard.press('/');
  await page.locator('.cm-focused').waitFor();
  await page.keyboard.type('service:che', { delay: 30 });
  const option = page.getByRole('option', { name: 'checkout' });
  await option.waitFor();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await page.keyboard.press('Enter');
  await page.waitForFunction(() => new URL(location.href).searchParams.get('q') === 'service:checkout');
  await context.close();
});

test('a record opens in place, and its attributes narrow the query', async () => {
  const { page, context } = await open(browser, '/ui/logs?since=15m&q=service:payment');
  const first = page.locator('.log li').first();
  await first.locator('.time').click();
  const attribute = page.locator('.record dl div', { hasText: 'order.id' });
  // The buttons are there while the pointer is: what is still being loaded can move the line away from under it.
  for (let attempt = 0; ; attempt += 1) {
    await attribute.hover();
    try {
      await attribute.getByText('Filter').click({ timeout: 1_000 });
      break;
    } catch (error) {
      if (attempt === 10) throw error;
    }
  }
  await page.waitForFunction(() => /order\.id=\d+/.test(new URL(location.href).searchParams.get('q') ?? ''));
  await page.locator('.log li').first().waitFor();
  await context.close();
});

test('records are followed as they arrive, wait while the reader is elsewhere, and none is lost', async () => {
  const { page, context } = await open(browser, '/ui/logs?since=15m&q=followed');
  await page.locator('.bar').waitFor();
  await page.keyboard.press('f');
  await page.getByText('streaming').waitFor();
  const arrive = (from: number, to: number) =>
    send(
      OTLP,
      '/v1/logs',
      logs(
        Array.from({ length: to - from }, (_, index) => ({
          body: { stringValue: `followed number ${from + index} of them` },
        })),
      ),
    );
  await arrive(0, 3);
  await page.getByText('followed number 2 of them').waitFor();
  await page.getByRole('button', { name: 'Pause' }).click();
  await arrive(3, 60);
  await page.getByRole('button', { name: '57 new' }).click();
  await page.getByText('followed number 59 of them').waitFor();
  expect(await page.locator('.log li').first().getAttribute('aria-setsize')).toBe('60');
  await context.close();
});

test('keys work with a Korean keyboard, and text that is selected opens nothing', async () => {
  const { page, context } = await open(browser, '/ui/logs?since=15m', { language: 'ko' });
  await page.locator('.log .time').first().waitFor();
  await page.evaluate(() =>
    document.dispatchEvent(new KeyboardEvent('keydown', { key: 'ㅈ', code: 'KeyW', bubbles: true })),
  );
  await page.waitForURL(/wrap=1/);
  await page.locator('.log li > p').nth(2).dblclick();
  await page.waitForTimeout(400);
  expect(page.url()).not.toContain('open=');
  await context.close();
});

test('a trace shows where it failed; only errors and a search find the way', async () => {
  const { page, context } = await open(browser, `/ui/trace/${trace}`);
  await page.locator('.spans li').first().waitFor();
  expect(await page.locator('.finding h1').innerText()).toContain('payment: POST cards.acme.internal');
  const all = await page.locator('.spans li').count();
  await page.getByRole('button', { name: 'Errors only' }).click();
  await page.waitForFunction((before) => document.querySelectorAll('.spans li').length < before, all);
  await page.keyboard.press('/');
  await page.locator('.cm-focused').waitFor();
  await page.keyboard.type('cards.acme');
  await page.keyboard.press('Enter');
  await page.getByText('match 1 of 3').waitFor();
  await context.close();
});

test('the services page names the fault, the deployment before it and who passes it on', async () => {
  const { page, context } = await open(browser, '/ui/services?since=15m');
  const row = page.locator('.incidents tbody').first();
  expect(await row.locator('.suspect').innerText()).toBe('payment');
  expect(await row.locator('.headline a').innerText()).toMatch(
    /^\w+: .+ — \d\d(?:\.\d)?% errors in calls to cards\.acme\.internal$/,
  );
  expect(await row.locator('.headline span').innerText()).toMatch(
    /2[0-9.]+ s after version 2\.14\.0 was deployed, also affects /,
  );
  expect(await row.locator('.start').innerText()).toMatch(/\d\d:\d\d$/);
  await row.locator('.headline a').click();
  await page.getByRole('link', { name: 'All traces' }).click();
  await page.locator('.found li.e').first().waitFor();
  await context.close();
});
