// Histograms on the page Metrics: from the list to a cell, and from the cell to its traces.
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, launch, open, OTLP, WEB, type Look } from './browser';
import { figures, pairs, send } from './shop.mjs';

const TRACE = '5b8efff798038103d269b633813fc60c';
const MINUTE = 60_000;
/** The last point is sent for this time. */
const END = Math.floor(Date.now() / MINUTE) * MINUTE;
const nanoseconds = (milliseconds: number) => `${milliseconds}000000`;
const resource = (service: string) => ({ attributes: pairs({ 'service.name': service }) });

/** A delta for each of 25 minutes at scale 5: 640 calls between 62.5 and 250 ms. In the 20th, 3 more take about 3 s. */
function charges(service: string) {
  const dataPoints = Array.from({ length: 25 }, (_, index) => {
    const time = END - (24 - index) * MINUTE;
    const isSlow = index === 19 && service === 'payment';
    const counts = [...Array<number>(64).fill(10), ...(isSlow ? [...Array<number>(114).fill(0), 3] : [])];
    const exemplars = isSlow
      ? [{ traceId: TRACE, spanId: '00000000000000a1', asDouble: 3, timeUnixNano: nanoseconds(time - 20_000) }]
      : [];
    const times = { startTimeUnixNano: nanoseconds(time - MINUTE), timeUnixNano: nanoseconds(time) };
    return {
      ...times,
      scale: 5,
      count: isSlow ? '643' : '640',
      sum: 90,
      positive: { offset: -128, bucketCounts: counts.map(String) },
      exemplars,
    };
  });
  const signed = dataPoints.map(({ startTimeUnixNano, timeUnixNano }, index) => ({
    startTimeUnixNano,
    timeUnixNano,
    scale: 0,
    count: String(24 + index),
    sum: 0,
    zeroCount: '9',
    zeroThreshold: 0.25,
    positive: { offset: -2, bucketCounts: ['5', '3', String(index)] },
    negative: { offset: -1, bucketCounts: ['6', '1'] },
  }));
  const metrics = [
    { name: 'charge.duration', unit: 's', exponentialHistogram: { aggregationTemporality: 1, dataPoints } },
    { name: 'clock.skew', unit: 's', exponentialHistogram: { aggregationTemporality: 1, dataPoints: signed } },
  ];
  return { resource: resource(service), scopeMetrics: [{ metrics }] };
}

let browser: Browser;

beforeAll(async () => {
  const now = Date.now();
  const span = (traceId: string, name: string, took: number) => ({
    traceId,
    spanId: '00000000000000a1',
    name,
    kind: 2,
    startTimeUnixNano: nanoseconds(now - took),
    endTimeUnixNano: nanoseconds(now),
  });
  const spans = [span(TRACE, 'slow charge', 3000), span(TRACE.replace('5b', '6c'), 'quick charge', 20)];
  await send(OTLP, '/v1/traces', { resourceSpans: [{ resource: resource('payment'), scopeSpans: [{ spans }] }] });
  await send(OTLP, '/v1/metrics', { resourceMetrics: [charges('payment'), charges('checkout')] });
  await send(OTLP, '/v1/metrics', figures({ minutes: 12 }));
  browser = await launch();
});
afterAll(() => browser?.close());

const toQuery = (query: string) => `/ui/metrics?since=30m&q=${encodeURIComponent(query)}`;
const statusText = (page: Page) =>
  page
    .getByRole('status')
    .filter({ has: page.locator('b') })
    .innerText();

async function fromList(name: string, look: Look = {}) {
  const opened = await open(browser, '/ui/metrics?since=30m', look);
  const family = opened.page.locator('.metrics a', { hasText: name });
  await family.first().waitFor();
  expect(await family.allInnerTexts()).toEqual([name]);
  await family.click();
  await opened.page.locator('.heat .cells').waitFor();
  return opened;
}

test('a click on the outlier of a native histogram says what it is, and opens its trace', async () => {
  const { page, context, troubles } = await fromList('charge_duration_seconds');
  const [payment] = await page.locator('.distributions tbody tr').allInnerTexts();
  expect(payment?.split(/\s+/).join(' ')).toBe('{job="payment"} 16,003 125 ms 233 ms 247 ms');
  // The palest cell is the only outlier.
  const outlier = await page.locator('.heat .h1').boundingBox();
  await page.mouse.click((outlier?.x ?? 0) + (outlier?.width ?? 0) / 2, (outlier?.y ?? 0) + 5);
  const clock = (time: number) => new Date(time).toLocaleTimeString('en-GB', { timeZone: 'Asia/Seoul' });
  expect(await statusText(page)).toContain(
    `${clock(END - 6 * MINUTE)} to ${clock(END - 5 * MINUTE)}, 2.83 s to 4.00 s: 3 observations`,
  );
  // The address has the cell.
  await page.reload();
  await page.getByRole('link', { name: 'Find payment spans with this duration' }).waitFor();
  await page.getByRole('link', { name: /^Trace at .* \(3.00 s\)/ }).click();
  await page.waitForURL(`**/ui/trace/${TRACE}*`);
  expect(troubles).toEqual([]);
  await context.close();
});

test('a classic histogram is walked by keys, and one series is looked at alone', async () => {
  const { page, context } = await fromList('http_server_request_duration_seconds');
  await page.getByRole('link', { name: '{job="checkout"}' }).click();
  await page.locator('.heat .cells').press('ArrowUp');
  await page.keyboard.press('ArrowLeft');
  await expect.poll(() => statusText(page)).toContain('above 250 ms: 3 observations');
  await page.keyboard.press('ArrowDown');
  await expect.poll(() => statusText(page)).toContain('100 ms to 250 ms: 15 observations');
  await context.close();
});

test('a duration that was counted from spans leads to the search for exactly those', async () => {
  const counted = async () =>
    (await (await fetch(`${WEB}/api/v1/query?query=traces_spanmetrics_latency`)).text()).includes('slow charge');
  await expect.poll(counted, { timeout: 40_000, interval: 500 }).toBe(true);
  const { page, context } = await fromList('traces_spanmetrics_latency');
  await page.locator('.heat .cells').press('ArrowUp');
  await page.getByRole('link', { name: 'Find matching traces in payment' }).click();
  await page.locator('.found li').first().waitFor();
  expect(await page.locator('.found li').allInnerTexts()).toEqual([expect.stringContaining('slow charge')]);
  await context.close();
});

test('typed queries are drawn in both themes and languages and on a narrow screen', async () => {
  const cases: [query: string, look: Look, edge: string][] = [
    ['increase(charge_duration_seconds[step()] anchored)', { width: 400, language: 'ko' }, '4.00초'],
    ['sum(rate(clock_skew_seconds[5m]))', { theme: 'dark', language: 'ko' }, '-2.00초'],
    ['rate(http_server_request_duration_seconds_bucket[2m])', {}, '∞'],
  ];
  for (const [index, [query, look, edge]] of cases.entries()) {
    const { page, context, troubles } = await open(browser, toQuery(query), look);
    await page.locator('.heat .cells').press('ArrowUp');
    await page.waitForLoadState('networkidle');
    if (process.env.SCREENSHOTS)
      await page.screenshot({ path: `${process.env.SCREENSHOTS}/heatmap-${index}.png`, fullPage: true });
    expect(await page.locator('.heat small').allInnerTexts()).toContain(edge);
    expect(await accessibility(page), query).toEqual([]);
    expect(
      await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth),
    ).toBeLessThanOrEqual(0);
    expect(troubles, query).toEqual([]);
    await context.close();
  }
  const { page, context } = await open(browser, toQuery('charge_duration_seconds * 0'));
  await page.getByText('No observations in this range.').waitFor();
  await context.close();
});

test('an empty response comes with the warning that explains it', async () => {
  const { page, context } = await open(
    browser,
    toQuery('histogram_quantile(0.95, sum by (job) (rate(charge_duration_seconds_bucket[5m])))'),
  );
  await page.getByText('bucket label "le" is missing').waitFor();
  await context.close();
});
