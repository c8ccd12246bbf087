// Dashboards: from a pinned chart to an edited page, with every kind of panel, and an alert on a chart.
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, launch, open, OTLP, WEB, type Look } from './browser';
import { figures, send, tell } from './shop.mjs';

const TIMEOUT = { timeout: 30_000 };
const ORDERS = 'sum by (method) (rate(shop_orders_total[10m]))';
const LOOKS: Look[] = [{}, { theme: 'dark', language: 'ko' }, { width: 390, language: 'ko' }];

let browser: Browser;

beforeAll(async () => {
  browser = await launch();
  await tell(OTLP, { minutes: 6, rate: 2 });
  await send(OTLP, '/v1/metrics', figures({ minutes: 6 }));
});
afterAll(() => browser?.close());

async function call(action: string, body: object): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${WEB}/api/v1/dashboards/${action}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
  });
  expect(response.status, await response.text()).toBe(200);
}

async function saved(name: string): Promise<string[]> {
  const { dashboard } = (await (await fetch(`${WEB}/api/v1/dashboards/show?name=${name}`)).json()) as {
    dashboard: { panels: { title: string; width: number }[] };
  };
  return dashboard.panels.map(({ title, width }) => `${title} ${width}`);
}

async function pin(page: Page, title: string, fill: () => Promise<unknown>): Promise<void> {
  await page.getByRole('button', { name: 'Pin', exact: true }).click();
  await page.getByLabel('Panel title').fill(title);
  await fill();
  await page.getByRole('dialog').getByRole('button', { name: 'Pin' }).click();
  await page.getByText('Pinned.').waitFor();
}

test('charts are pinned, and their panels are moved by keyboard, resized, renamed and removed', async () => {
  const { page, context, troubles } = await open(browser, `/ui/metrics?since=15m&q=${encodeURIComponent(ORDERS)}`);
  await pin(page, 'Orders', async () => {
    await page.getByLabel('Name of the new dashboard').fill('Shop');
    expect(await accessibility(page)).toEqual([]);
  });
  await page.goto(`${WEB}/ui/logs?q=level:error`);
  await pin(page, 'Errors', () => page.getByLabel('Show as').selectOption('Log records'));
  await page.getByRole('link', { name: 'Open Shop' }).click();
  await page.locator('.panel .entries li').first().waitFor();
  await page.locator('.panel canvas').waitFor();
  expect(new URL(page.url()).searchParams.get('since')).toBe('15m');

  await page.getByRole('button', { name: 'Edit' }).click();
  await page.getByRole('button', { name: 'Move “Orders” later' }).press('Enter');
  await expect.poll(() => saved('Shop'), TIMEOUT).toEqual(['Errors 12', 'Orders 6']);
  await page.locator('.panel:last-child [aria-label="Move “Orders” later"]:focus').waitFor();
  await page.getByLabel('Panel title').first().fill('Failures');
  await page.getByLabel('Panel title').first().press('Enter');
  await page.getByLabel('Width').first().selectOption('Third');
  await expect.poll(() => saved('Shop'), TIMEOUT).toEqual(['Failures 4', 'Orders 6']);
  await page.locator('.panel .handle').last().dragTo(page.locator('.panel').first());
  await expect.poll(() => saved('Shop'), TIMEOUT).toEqual(['Orders 6', 'Failures 4']);
  expect([await accessibility(page), troubles]).toEqual([[], []]);

  // A colleague pins a panel meanwhile, which is no reason to refuse the removal of another.
  await call('pin', { name: 'Shop', panel: { title: 'Theirs', language: 'spans', kind: 'volume', query: '' } });
  await page.getByRole('button', { name: 'Remove' }).first().click();
  await page.getByRole('alertdialog').getByRole('button', { name: 'Remove' }).click();
  await page.getByRole('button', { name: 'Move “Theirs” earlier' }).waitFor();
  expect(await saved('Shop')).toEqual(['Failures 4', 'Theirs 6']);

  // Both rename one panel. The later title is kept in a notice, although Done has ended the editing.
  const colleague = await open(browser, '/ui/dashboard/Shop?edit=1');
  await colleague.page.getByLabel('Panel title').last().fill('Spans');
  await colleague.page.keyboard.press('Enter');
  await expect.poll(() => saved('Shop'), TIMEOUT).toEqual(['Failures 4', 'Spans 6']);
  await colleague.context.close();
  await page.getByLabel('Panel title').last().fill('Mine');
  await page.getByRole('button', { name: 'Done' }).click();
  await page.getByText(/Not saved: Rename “Theirs” to “Mine”.*changed it to “Spans”/).waitFor();
  await page.getByRole('link', { name: 'Spans', exact: true }).waitFor();
  await page.getByRole('button', { name: 'Save again' }).click();
  await expect.poll(() => saved('Shop'), TIMEOUT).toEqual(['Failures 4', 'Mine 6']);
  await page.getByRole('link', { name: 'Failures' }).click();
  await page.waitForURL(/\/ui\/logs\?.*q=level%3Aerror/);

  await page.getByRole('button', { name: 'Pin', exact: true }).click();
  await page.getByRole('option', { name: 'New dashboard…' }).waitFor({ state: 'attached' });
  await page.getByRole('dialog').getByRole('combobox').last().selectOption('New dashboard…');
  await page.getByLabel('Name of the new dashboard').fill('Shop');
  await page.getByRole('dialog').getByRole('button', { name: 'Pin' }).click();
  await page.getByText('already exists').waitFor();
  await context.close();
});

test('every kind of panel is drawn beside one that fails, and two tabs send the same queries', async () => {
  const panels = [
    ['promql', 'chart', 'shop_orders_total * on () shop_orders_total', '[role=alert]'],
    ['promql', 'chart', ORDERS, 'canvas'],
    ['promql', 'table', ORDERS, 'tbody tr'],
    [
      'promql',
      'heatmap',
      'sum by (le) (increase(http_server_request_duration_seconds_bucket[step()] anchored))',
      '.heat',
    ],
    ['logs', 'volume', '', '.water'],
    ['logs', 'records', 'level>=warn', '.entries .e'],
    ['logs', 'patterns', '', '.entries li'],
    ['logs', 'chart', '* | stats count() by service, 1m', 'canvas'],
    ['spans', 'table', '* | stats count(), p95(duration) by service', 'tbody tr'],
    ['spans', 'heatmap', '', '.durations'],
    ['spans', 'traces', 'status:error', '.entries .e'],
    ['spans', 'volume', 'service=nobody', '.remark'],
  ];
  const described = panels.map(([language, kind, query], index) => ({
    title: `${language} ${kind} ${index}`,
    language,
    kind,
    query,
  }));
  await call('apply', { yaml: JSON.stringify({ name: 'All', since: '15m', panels: described }) });
  const drawn = (page: Page) =>
    Promise.all(
      panels.map(([, , , there], index) =>
        page
          .locator(`.panel:nth-child(${index + 1}) ${there}`)
          .first()
          .waitFor(),
      ),
    );
  for (const look of LOOKS) {
    const { page, context } = await open(browser, '/ui/dashboard/All', look);
    await drawn(page);
    const overflow = await page.evaluate(
      () => document.documentElement.scrollWidth - document.documentElement.clientWidth,
    );
    expect([await accessibility(page), overflow > 0], JSON.stringify(look)).toEqual([[], false]);
    await context.close();
  }

  const context = await browser.newContext();
  const interval = Math.floor(Date.now() / 30_000) * 30_000;
  const queriesAt = async (time: number) => {
    const tab = await context.newPage();
    const queries: string[] = [];
    tab.on(
      'request',
      (request) =>
        /[?&]start=/.test(request.url()) && request.headers()['x-outrigger-max-age'] && queries.push(request.url()),
    );
    await tab.addInitScript((fixed) => (Date.now = () => fixed), time);
    await tab.goto(`${WEB}/ui/dashboard/All?since=15m`);
    await drawn(tab);
    return queries.sort();
  };
  const early = await queriesAt(interval + 1000);
  expect(early.length).toBeGreaterThanOrEqual(panels.length);
  expect(await queriesAt(interval + 29_000)).toEqual(early);
  await context.close();
});

test('a chart of PromQL becomes an alert, after a look at when it would have fired', async () => {
  const { page, context, troubles } = await open(browser, `/ui/metrics?since=15m&q=${encodeURIComponent(ORDERS)}`);
  await page.getByRole('button', { name: 'Create alert' }).click();
  await page.getByText('Current values:').waitFor();
  await page.getByLabel('Fires when the value is').selectOption('below');
  await page.getByLabel('Threshold').fill('1000');
  await page.getByLabel('For at least').selectOption('fire at once');
  await page.getByRole('button', { name: 'Would it have fired?' }).click();
  await page.locator('.would .now .days i').first().waitFor();
  expect(await accessibility(page)).toEqual([]);
  await page.getByRole('button', { name: 'Save alert' }).click();
  await page.getByRole('link', { name: 'View alert' }).click();
  await page.locator('li.firing', { hasText: 'shop_orders_total' }).first().waitFor();
  expect(troubles).toEqual([]);
  await context.close();
});
