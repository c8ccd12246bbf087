// From a selection to what its records have in common, and the facets and columns of Traces.
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { accessibility, launch, open, OTLP, WEB } from './browser';
import { pairs, send } from './shop.mjs';

let browser: Browser;
const END = Math.floor(Date.now() / 60_000) * 60_000;
const START = END - 1_800_000;
const RANGE = `start=${new Date(START).toISOString()}&end=${new Date(END).toISOString()}`;
/** A value that needs quotes in a query and must stay text on the page. */
const ODD = 'a "b" <i>c</i> OR d\\';

/** 600 requests in half an hour. Those of coral, 3%, take 3 s. Exports always take 8 s. From minute 20 on, a tenth of the records are errors. */
beforeAll(async () => {
  browser = await launch();
  const [spans, logRecords]: [object[], object[]] = [[], []];
  for (let number = 0; number < 600; number += 1) {
    const at = START + number * 3000 + 100;
    const tenant = number % 33 === 0 ? 'coral' : ['acme', 'birch'][number % 2];
    const span = (trace: number, id: number, name: string, took: number, more: object) =>
      spans.push({
        traceId: trace.toString(16).padStart(32, '0'),
        spanId: id.toString(16).padStart(16, '0'),
        name,
        startTimeUnixNano: `${at}000000`,
        endTimeUnixNano: `${at + took}000000`,
        ...more,
      });
    const took = tenant === 'coral' ? 3100 : 15 + (number % 7);
    span(number + 1, 1, 'GET /orders', took + 1, {
      kind: 2,
      attributes: pairs({ 'tenant.id': tenant, 'request.id': `r${number}` }),
    });
    span(number + 1, 2, 'SELECT orders', took, {
      kind: 3,
      parentSpanId: '1'.padStart(16, '0'),
      attributes: pairs({ 'db.system.name': 'postgresql', 'db.rows': tenant === 'coral' ? 12_000 + number : number }),
    });
    if (number % 10 === 0) span(number + 1001, 1, 'export', 8000, { kind: 2, attributes: pairs({ format: 'pdf' }) });
    const isBad = number >= 400 && number % 10 === 0;
    logRecords.push({
      timeUnixNano: `${at}000000`,
      severityNumber: isBad ? 17 : 9,
      body: { stringValue: isBad ? `order ${number} failed` : `order ${number} listed` },
      attributes: pairs({ 'my key': number >= 400 ? ODD : 'plain' }),
    });
  }
  const resource = { attributes: pairs({ 'service.name': 'gateway' }) };
  await send(OTLP, '/v1/traces', { resourceSpans: [{ resource, scopeSpans: [{ spans }] }] });
  await send(OTLP, '/v1/logs', { resourceLogs: [{ resource, scopeLogs: [{ logRecords }] }] });
  const stored = async (signal: string) =>
    ((await (await fetch(`${WEB}/api/v1/${signal}/histogram?${RANGE}`)).json()) as { matched: number }).matched;
  await vi.waitFor(async () => expect([await stored('spans'), await stored('logs')]).toEqual([1260, 600]), 20_000);
});
afterAll(() => browser?.close());

const expectText = (page: Page, selector: string) =>
  expect.poll(async () => (await page.locator(selector).allInnerTexts()).join('\n'), { timeout: 20_000 });

/** Drags over the chart; places are from 0 to 1, from the left and from the top. */
async function drag(page: Page, from: [number, number], to: [number, number]) {
  const box = await page.locator('.water .field').boundingBox();
  if (!box) throw new Error('there is no chart');
  await page.mouse.move(box.x + box.width * from[0], box.y + box.height * from[1]);
  await page.mouse.down();
  await page.mouse.move(box.x + box.width * to[0], box.y + box.height * to[1], { steps: 3 });
  await page.mouse.up();
}

test('one slow tenant is found from Traces with one click, and its traces with a second', async () => {
  const { page, context, troubles } = await open(browser, '/ui/traces?since=1h');
  await page.getByRole('link', { name: 'Analyse slow spans' }).click();
  await expectText(page, '.finding h1').toBe(
    'tenant.id=coral: 100% of the selection (19 spans), 0% of the rest (581 spans)',
  );
  expect(page.url()).toMatch(/start=.*end=/);
  expect(page.url()).not.toContain('since');
  await expectText(page, '.diff').toMatch(/Other spans in these traces[^]*db\.rows\s+10,000 or more/);
  await expectText(page, '.steps-of .chosen').toMatch(/postgresql SELECT orders\s+> 99\.9%\s+3\.10 s\s+1\d ms/);
  await expectText(page, '.aside').toContain('1 high-cardinality');
  await page.keyboard.press('y');
  await expect
    .poll(() => page.evaluate(() => navigator.clipboard.readText()))
    .toContain('- tenant.id=coral: selection 100%, rest 0%');
  await page.getByRole('link', { name: 'Filter by tenant.id=coral' }).click();
  await expectText(page, '.bar b').toBe('19 traces');
  expect(troubles).toEqual([]);
  await context.close();
});

test('cells of the heat map are selected, and a mix of operations leads to the comparison within one', async () => {
  const { page, context, troubles } = await open(browser, `/ui/traces?${RANGE}&order=slowest&q=kind:server`);
  await page.locator('.durations path').first().waitFor();
  const before = await page.locator('.water').boundingBox();
  await drag(page, [0.001, 0.02], [0.999, 0.4]);
  await expectText(page, '.held h1').toMatch(/^79 spans selected, \d+ ms or more/);
  expect(await page.locator('.water').boundingBox()).toEqual(before);
  await page.keyboard.press('Escape');
  await expectText(page, '.held h1').toBe('');
  await drag(page, [0.001, 0.02], [0.999, 0.4]);
  await page.locator('.held').waitFor();
  expect(await accessibility(page)).toEqual([]);
  await page.keyboard.press('c');
  await expectText(page, '.finding h1').toBe(
    'name=export: 76% of the selection (79 spans), 0% of the rest (581 spans)',
  );
  await page.goto(`${WEB}/ui/compare-traces?${RANGE}&selected=${encodeURIComponent('tenant.id=coral')}`);
  await page.getByRole('link', { name: 'Compare within gateway GET /orders' }).click();
  await expectText(page, '.finding h1').toMatch(
    /^duration 3s or more: 100% of the selection \(19 spans\), 0% of the rest \(581 spans\)/,
  );
  expect(troubles).toEqual([]);
  await context.close();
});

test('bars of Logs are selected, compared or kept, and an odd value leads to exactly its records', async () => {
  const { page, context, troubles } = await open(browser, `/ui/logs?${RANGE}`);
  await expectText(page, '.bar b').toBe('600 records');
  await drag(page, [0.67, 0.5], [0.999, 0.5]);
  await expectText(page, '.held h1').toMatch(/^200 records selected/);
  await page.getByRole('link', { name: 'Find common attributes' }).click();
  await expectText(page, '.finding h1').toBe(
    `"my key"=${ODD}: 100% of the selection (200 records), 0% of the rest (400 records)`,
  );
  await expectText(page, '.diff').toMatch(/level\s+error\s+20\s+0/);
  await expectText(page, '.diff').toMatch(/message\s+order … failed\s+20\s+0/);
  await page.locator('.chosen').getByRole('link', { name: 'Exclude' }).click();
  await expectText(page, '.bar b').toBe('400 records');
  await page.goBack();
  await page.locator('.diff .chosen').waitFor();
  await page.keyboard.press('Enter');
  await expectText(page, '.bar b').toBe('200 records');
  await drag(page, [0.67, 0.5], [0.83, 0.5]);
  await page.getByRole('link', { name: 'Filter to selection' }).click();
  await expectText(page, '.bar b').toBe('100 records');
  await page.locator('.facet li', { hasText: 'info' }).getByRole('link', { name: 'Exclude' }).click();
  await expectText(page, '.bar b').toBe('10 records');
  await page.goto(`${WEB}/ui/compare-logs?${RANGE}&selected=${encodeURIComponent('400 OR 410 OR 420')}`);
  await expectText(page, '.finding h1').toBe('Not enough data to compare: 3 records selected, 597 others');
  expect(troubles).toEqual([]);
  await context.close();
});

test('Traces has facets, exclusion, columns and pipes', async () => {
  const { page, context, troubles } = await open(browser, `/ui/traces?${RANGE}&order=slowest`);
  await page.locator('.facet li', { hasText: 'export' }).getByRole('link', { name: 'Exclude' }).click();
  await expectText(page, '.found li:first-child a').toBe('gateway GET /orders');
  await page.getByRole('button', { name: 'Columns' }).click();
  await page.getByRole('checkbox', { name: 'tenant.id' }).check();
  await expectText(page, '.found li:first-child .cell').toBe('coral');
  await page.locator('.fields').getByRole('button', { name: 'tenant.id' }).click();
  await page.locator('.facet').getByRole('link', { name: 'coral', exact: true }).click();
  await expectText(page, '.bar b').toBe('19 traces');
  await page.goto(
    `${WEB}/ui/traces?${RANGE}&q=${encodeURIComponent('kind:server | stats count() by name | sort by name')}`,
  );
  await expectText(page, '.table tbody').toMatch(/GET \/orders\s+600\s+export\s+60/);
  await page.goto(`${WEB}/ui/traces?${RANGE}&q=${encodeURIComponent('| sort by duration desc | limit 2')}`);
  await expectText(page, '.found a').toBe('gateway export\ngateway export');
  expect(troubles).toEqual([]);
  await context.close();
});
