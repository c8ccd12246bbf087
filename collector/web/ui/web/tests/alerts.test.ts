// The Alerts page, against a collector that evaluates tests/alerts.yml every second and cannot reach its webhook.
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { accessibility, keepPictures, launch, open, OTLP, WEB } from './browser';

let browser: Browser;
const TIMEOUT = { timeout: 30_000 };

const post = async (url: string, body: object) =>
  expect(
    (await fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }))
      .status,
  ).toBe(200);
const counts = async () =>
  ((await (await fetch(`${WEB}/api/v1/alerting?brief=true`)).json()) as { counts: object }).counts;
const pairs = (labels: Record<string, string>) =>
  Object.entries(labels).map(([key, stringValue]) => ({ key, value: { stringValue } }));
const ago = (minutes: number) => `${Math.round(Date.now() - minutes * 60_000)}000000`;
/** A value for each minute of the last hour. */
const hour = (labels: Record<string, string>, at: (minutesAgo: number) => number) =>
  Array.from({ length: 60 }, (_, index) => ({
    attributes: pairs(labels),
    timeUnixNano: ago(59 - index),
    asDouble: at(59 - index),
  }));
const gauges = (all: Record<string, object[]>) =>
  post(`${OTLP}/v1/metrics`, {
    resourceMetrics: [
      {
        scopeMetrics: [{ metrics: Object.entries(all).map(([name, dataPoints]) => ({ name, gauge: { dataPoints } })) }],
      },
    ],
  });
const row = (page: Page, name: string) =>
  page.locator('.alert-list > li', { has: page.getByRole('link', { name, exact: true }) });

beforeAll(async () => {
  browser = await launch();
  await gauges({
    error_share: [
      ...hour({ service: 'payment' }, (back) => (back < 8 ? 0.94 : back === 40 ? 0.04 : 0.01)),
      ...hour({ service: 'stock' }, () => 0.02),
    ],
    orders_waiting: hour({}, (back) => Math.max(5, 104 - back * 6)),
    disk_free_share: hour({}, (back) => 0.12 + back / 1000),
  });
  const logRecords = Array.from({ length: 40 }, (_, index) => ({
    timeUnixNano: ago(index / 40),
    severityNumber: 17,
    body: { stringValue: 'card declined' },
  }));
  await post(`${OTLP}/v1/logs`, {
    resourceLogs: [{ resource: { attributes: pairs({ 'service.name': 'checkout' }) }, scopeLogs: [{ logRecords }] }],
  });
  // Twenty requests a minute, which fail in the last eight.
  const spans = Array.from({ length: 1200 }, (_, index) => {
    const [id, start] = [(index + 1).toString(16), ago(index / 20)];
    return {
      traceId: id.padStart(32, '0'),
      spanId: id.padStart(16, '0'),
      name: 'POST /charge',
      kind: 2,
      startTimeUnixNano: start,
      endTimeUnixNano: String(BigInt(start) + 20_000_000n),
      status: { code: index < 160 ? 2 : 0 },
    };
  });
  await post(`${OTLP}/v1/traces`, {
    resourceSpans: [{ resource: { attributes: pairs({ 'service.name': 'payment' }) }, scopeSpans: [{ spans }] }],
  });
  await post(`${WEB}/api/v1/silences/add`, {
    matchers: [{ name: 'alertname', value: 'StockDisk' }],
    for: '6h',
    by: 'oncall',
    reason: 'bigger disk tomorrow',
  });
  await vi.waitFor(async () => expect(await counts()).toEqual({ firing: 2, pending: 1, silenced: 1 }), TIMEOUT);
}, 60_000);
afterAll(() => browser.close());

test('an open alert has its chart, its limit, its runbook, its delivery and other limits, and leads to its incident', async () => {
  const { page, context, troubles } = await open(browser, '/ui/alerts?rule=PaymentErrors');
  await page.locator('.would .now i').waitFor();
  expect(await page.locator('.chart .limit').innerText()).toBe('threshold 5%');
  expect(await page.locator('.would li').allInnerTexts()).toEqual(
    [/^more than 2.5%\s+2 times/, /^more than 5% \(current\)\s+once/, /^more than 10%\s+once/].map((label) =>
      expect.stringMatching(label),
    ),
  );
  expect(await page.getByRole('link', { name: /^Runbook/ }).getAttribute('href')).toBe(
    'https://wiki.example/runbooks/card-payments',
  );
  await page.getByText('Sending to webhooks[0] http://127.0.0.1:1 failed').waitFor();
  expect(await row(page, 'OrdersWaiting').innerText()).toMatch(/104, threshold 100\s+fires at /);
  expect(await row(page, 'StockDisk').innerText()).toMatch(/until .*\s+by oncall at .*“bigger disk tomorrow”/);
  expect(await row(page, 'Misspelled').innerText()).toContain('alerts.yml:');
  expect(await page.getByText(/^Defined in /).innerText()).toBe('Defined in alerts.yml, group shop.');
  await page.getByRole('link', { name: 'View incident' }).click();
  await page.waitForURL(/\/ui\/incident\/payment\?/);
  await page.getByRole('heading', { level: 1, name: /payment/ }).waitFor();
  expect(troubles).toEqual([]);
  await context.close();
});

test('an open alert is accessible in every look', () =>
  keepPictures(browser, 'alerts', `${WEB}/ui/alerts?rule=PaymentErrors`, '.opened:has(.chart .limit) .would .now i'));

test('an alert of a search is charted, silenced with a reason, and released', async () => {
  const { page, context, troubles } = await open(browser, '/ui/alerts?service=checkout');
  await page.getByRole('link', { name: 'OrdersFail' }).click();
  await page.locator('.chart .limit', { hasText: 'threshold 10' }).waitFor();
  expect(await page.locator('.alert-row').count()).toBe(1);
  expect(await page.getByRole('link', { name: /^Runbook/ }).count()).toBe(0);
  expect(page.url()).toMatch(/open=[0-9a-f]{16}/);
  await page.getByLabel('Reason').fill('the bank is down');
  await page.getByLabel('Your name').fill('mina');
  await page.getByRole('button', { name: 'Create silence' }).click();
  await page.getByText(/by mina at .*the bank is down/).waitFor();
  expect(await counts()).toEqual({ firing: 1, pending: 1, silenced: 2 });
  await page.getByRole('button', { name: 'Unsilence' }).click();
  await page.locator('li.firing').waitFor();

  await page.goto(`${WEB}/ui/alerts?open=0000000000000000&rule=ShardDown&in=metrics&q=shard_up&since=3h`);
  expect(
    await page.locator('p', { hasText: 'This alert is no longer firing.' }).getByRole('link').getAttribute('href'),
  ).toBe('/ui/metrics?since=3h&q=shard_up');
  expect(troubles).toEqual([]);
  await context.close();
});

test('a search in Logs becomes an alert, which is edited, exported and removed', async () => {
  const { page, context, troubles } = await open(browser, '/ui/logs?q=declined');
  await page.getByRole('button', { name: 'Create alert' }).click();
  await page.getByText('Notifications go to webhooks[0]').waitFor();
  await page.getByLabel('Alert name').fill('PaymentErrors');
  await page.getByRole('button', { name: 'Save alert' }).click();
  await page.getByText('choose another name').waitFor();
  await page.getByLabel('Alert name').fill('카드 거절');
  await page.getByLabel('Fires when').selectOption('below');
  expect(await page.getByLabel('Threshold').inputValue()).toBe('1');
  await page.getByLabel('Threshold').fill('0');
  await page.getByRole('button', { name: 'Save alert' }).click();
  await page.getByText('would never fire').waitFor();
  await page.getByLabel('Fires when').selectOption('above');
  await page.getByLabel('Threshold').fill('20');
  expect(await accessibility(page)).toEqual([]);
  await page.getByRole('button', { name: 'Save alert' }).click();
  await expect.poll(counts, TIMEOUT).toMatchObject({ firing: 3 });
  await page.getByRole('link', { name: 'View alert' }).click();
  await page.locator('li.firing.open', { hasText: '40, threshold 20' }).waitFor();
  const since = await page.locator('li.firing.open .at').innerText();
  await page.getByRole('button', { name: 'Edit rule' }).click();
  expect(await page.getByLabel('Threshold').inputValue()).toBe('20');
  await page.getByLabel('Threshold').fill('30');
  expect(await accessibility(page)).toEqual([]);
  await page.getByRole('button', { name: 'Save alert' }).click();
  await page.locator('li.firing.open', { hasText: '40, threshold 30' }).waitFor();
  expect(await page.locator('li.firing.open .at').innerText()).toBe(since);
  await page.getByRole('button', { name: 'Saved rules' }).click();
  await page.locator('.aside pre', { hasText: 'alert: "카드 거절"' }).waitFor();
  await page.getByRole('button', { name: 'Delete rule' }).dblclick();
  await page.getByRole('button', { name: 'Delete for everyone' }).click();
  await row(page, '카드 거절').waitFor({ state: 'detached' });
  expect(troubles).toEqual([]);
  await context.close();
});

test('a weekly silence needs no firing alert, and a test notification shows what the receiver responds', async () => {
  const { page, context, troubles } = await open(browser, '/ui/alerts?show=silences');
  await page.getByRole('button', { name: 'New silence' }).click();
  await page.getByLabel('Alerts matching').fill('Backup service=~"db.*"');
  await page.getByRole('button', { name: 'weekly' }).click();
  await page.getByRole('button', { name: 'Sat', exact: true }).click();
  await page.getByLabel('Start').fill('23:00');
  await page.getByLabel('Reason').fill('weekend backup');
  await page.getByLabel('Your name').fill('mina');
  expect(await accessibility(page)).toEqual([]);
  await page.getByRole('button', { name: 'Create silence' }).click();
  await page.getByRole('alertdialog', { name: 'No rule is named “Backup”' }).waitFor();
  await page.getByRole('button', { name: 'Create it anyway' }).click();
  const silence = page.locator('.aside li', { hasText: 'alertname="Backup", service=~"db.*"' });
  expect(await silence.innerText()).toContain('repeats every Sat, Sun 23:00–04:00 Asia/Seoul');
  await silence.getByRole('button', { name: 'End all occurrences' }).click();
  await silence.waitFor({ state: 'detached' });

  await page.getByRole('button', { name: 'Receivers' }).click();
  await page.getByRole('button', { name: 'Send test notification' }).click();
  await page.locator('.test-result', { hasText: /Test failed:.*refused/ }).waitFor();
  expect(troubles).toEqual([]);
  await context.close();
});

test('the silence of a quiet rule is confirmed, and marks the rule', async () => {
  const { page, context, troubles } = await open(browser, '/ui/alerts?rule=ShardDown');
  await page.getByRole('button', { name: 'later' }).click();
  await page.getByLabel('Reason').fill('resharding');
  await page.getByLabel('Your name').fill('mina');
  await page.getByRole('button', { name: 'Create silence' }).dblclick();
  await page.getByRole('status').getByText('Silence scheduled from').waitFor();
  const mark = row(page, 'ShardDown').locator('.why');
  expect(await mark.innerText()).toMatch(/^Silence scheduled from .* by mina: “resharding”/);
  await mark.getByRole('button', { name: 'Cancel silence' }).click();
  await mark.waitFor({ state: 'detached' });
  expect(troubles).toEqual([]);
  await context.close();
});

test('an SLO is added on the page of its service, burns, and is changed and deleted', async () => {
  const { page, context, troubles } = await open(browser, '/ui/service/payment?since=1h');
  await page.getByRole('button', { name: 'Alert on errors' }).click();
  await page
    .getByRole('dialog')
    .getByText(/^Current value: [1-9]\d?\.|^Current value: 100\./)
    .waitFor();
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Add SLO' }).click();
  await page.getByLabel('Objective').fill('99.5');
  await page.getByRole('button', { name: 'Save SLO' }).click();
  await page.locator('.service-slos').getByRole('link', { name: 'availability' }).click();
  await page.getByRole('heading', { name: 'payment (availability) is burning its error budget fast' }).waitFor();
  await page.getByText('160, with 6 allowed').waitFor();
  await page.getByText('There are less than 30 days of data').waitFor();
  await keepPictures(browser, 'slos', page.url(), '.burn-down canvas');
  await page.getByRole('button', { name: 'Edit' }).click();
  await page.getByLabel('Objective').fill('80');
  await page.getByRole('button', { name: 'Save SLO' }).click();
  await page.getByText('160, with 240 allowed').waitFor();
  await page.getByRole('button', { name: 'Edit' }).click();
  await page.getByLabel('Type').selectOption('Latency');
  await page.getByRole('button', { name: 'Save SLO' }).click();
  await page.locator('dd', { hasText: 'payment-latency-300ms' }).waitFor();
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await page.getByRole('button', { name: 'Delete SLO' }).click();
  await page.getByRole('heading', { name: 'No SLOs yet' }).waitFor();
  expect(troubles).toEqual([]);
  await context.close();
});

test('of 2,000 alerts all are counted, some are listed, and any is found', async () => {
  await gauges({
    shard_up: Array.from({ length: 2000 }, (_, shard) => ({
      attributes: pairs({ shard: `s${shard}x` }),
      timeUnixNano: ago(0),
      asDouble: 0,
    })),
  });
  await expect.poll(counts, TIMEOUT).toMatchObject({ firing: 2002 });
  const { page, context, troubles } = await open(browser, '/ui/alerts');
  await page.getByText('2,002 firing', { exact: true }).waitFor();
  expect(await page.locator('li.firing').count()).toBe(50);
  await page.getByRole('button', { name: /^Show more/ }).click();
  await expect.poll(() => page.locator('li.firing').count(), TIMEOUT).toBe(200);
  await page.goto(`${WEB}/ui/alerts?find=s1999x&rule=ShardDown`);
  await page.locator('.chart canvas').waitFor();
  expect(await page.locator('li.firing').count()).toBe(1);
  await page.getByLabel('all 2,000 alerts from this rule').check();
  await page.getByLabel('Reason').fill('moving');
  await page.getByLabel('Your name').fill('mina');
  await page.getByRole('button', { name: 'Create silence' }).click();
  await expect.poll(counts, TIMEOUT).toMatchObject({ firing: 2, silenced: 2001 });
  expect(troubles).toEqual([]);
  await context.close();
});
