// What is stored is hostile: texts that would be a script, a style, a link or a command elsewhere go through every field, and
// none of them does anything on any page.
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, launch, open, OTLP, WEB } from './browser';
import { PAYLOADS } from './payloads';
import { pairs, send } from './shop.mjs';

let browser: Browser;
const traceId = (index: number) => (index + 1).toString(16).padStart(32, 'a');

beforeAll(async () => {
  browser = await launch();
  const now = Date.now();
  const time = (index: number) => String(BigInt(now - 60_000 + index * 100) * 1_000_000n);
  const batches = PAYLOADS.map((text, index) => {
    const resource = {
      attributes: pairs({
        'service.name': text,
        'service.version': text,
        'deployment.environment.name': index % 25 ? 'production' : text,
        [text]: text,
      }),
    };
    const attributes = pairs({
      [text]: text,
      [`nested ${index}`]: { [text]: [text] },
      'exception.type': text,
      'exception.message': text,
      'exception.stacktrace': `Traceback (most recent call last):\n  File "${text}", line 1, in ${text}\n${text}`,
    });
    const [trace, span] = [traceId(index), (index + 1).toString(16).padStart(16, 'b')];
    return {
      log: {
        resource,
        scopeLogs: [
          {
            scope: { name: text, version: text, attributes },
            logRecords: [
              {
                timeUnixNano: time(index),
                severityNumber: 17,
                severityText: text,
                body: { stringValue: text },
                eventName: text,
                attributes,
                traceId: trace,
                spanId: span,
              },
            ],
          },
        ],
      },
      spans: {
        resource,
        scopeSpans: [
          {
            scope: { name: text },
            spans: [
              {
                traceId: trace,
                spanId: span,
                name: text,
                kind: 2,
                traceState: text,
                startTimeUnixNano: time(index),
                endTimeUnixNano: time(index + 1),
                attributes,
                status: { code: 2, message: text },
                events: [{ timeUnixNano: time(index), name: text, attributes }],
                links: [{ traceId: traceId(0), spanId: span, attributes }],
              },
              {
                traceId: trace,
                spanId: span.replace('b', 'c'),
                parentSpanId: span,
                name: text,
                kind: 3,
                startTimeUnixNano: time(index),
                endTimeUnixNano: time(index + 1),
                attributes: pairs({ 'db.system.name': 'postgresql', 'db.namespace': text, 'db.query.text': text }),
              },
            ],
          },
        ],
      },
    };
  });
  await send(OTLP, '/v1/logs', { resourceLogs: batches.map((batch) => batch.log) });
  await send(OTLP, '/v1/traces', { resourceSpans: batches.map((batch) => batch.spans) });
  // What people and senders choose beside records: names of views, and what a refused sender calls itself.
  for (const text of PAYLOADS) {
    const view = {
      name: text.slice(0, 100),
      path: `/ui/logs?q=${encodeURIComponent(text.slice(0, 500)).replace(/'/g, '%27')}`,
    };
    await fetch(`${WEB}/api/v1/views`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(view),
    });
    if (/^[\x20-\x7e]+$/.test(text))
      await fetch(`${OTLP}/${encodeURIComponent(text)}`, {
        method: 'POST',
        headers: { 'user-agent': text },
        body: 'x',
      });
  }
});
afterAll(() => browser?.close());

test('there are enough of them', () => expect(new Set(PAYLOADS).size).toBeGreaterThanOrEqual(150));

test('none of them does anything on any page', { timeout: 300_000 }, async () => {
  const { page, context, troubles } = await open(browser, '/ui/logs?since=15m');
  const look = async (path: string, there: string) => {
    await page.goto(WEB + path);
    await page.locator(there).first().waitFor();
    await page.waitForLoadState('networkidle');
    for (let scroll = 0; scroll < 3; scroll += 1) {
      await page.mouse.wheel(0, 900);
      await page.waitForTimeout(50);
    }
  };
  await look('/ui/logs?since=15m&wrap=1', '.log .time');
  const response = (await (await fetch(`${WEB}/api/v1/logs/search?since=15m&limit=5000&q=level:error`)).json()) as {
    records: { id: string; trace_id?: string }[];
  };
  const hostile = response.records.filter((record) => record.trace_id?.startsWith('aaaa'));
  expect(hostile.length).toBe(PAYLOADS.length);
  // Each is opened once, with all its fields.
  await look('/ui/logs?since=15m&q=level:error', '.log .time');
  for (const [index, record] of response.records.entries()) {
    await page.evaluate(
      ({ position, top }) => {
        history.replaceState(null, '', `/ui/logs?since=15m&q=level:error&open=${position}`);
        dispatchEvent(new PopStateEvent('popstate'));
        scrollTo(0, top);
      },
      { position: record.id, top: index * 24 },
    );
    await page.locator('.record').waitFor();
  }
  await look('/ui/services?since=15m', '.services tbody tr');
  const services = await page
    .locator('.services tbody th a')
    .evaluateAll((links) => links.map((link) => link.getAttribute('href') ?? ''));
  for (const path of services.filter((href) => href.startsWith('/ui/service')).filter((_, index) => index % 20 === 0))
    await look(path, '.service .book');
  await look('/ui/traces?since=15m', '.found li');
  await look('/ui/compare-traces?since=15m&selected=status:error', '.comparison .book');
  for (const index of [0, 90, 120]) await look(`/ui/trace/${traceId(index)}`, '.spans li');
  for (const path of ['/ui/exceptions', '/ui/statements']) {
    await look(`${path}?since=15m`, '.groups th a');
    await page.getByRole('button', { name: /^\d+ more$/ }).click();
    await page.locator('.groups th a').nth(60).waitFor();
    // Each is opened once.
    await page.locator('.groups th a').evaluateAll(async (links) => {
      for (const link of links as HTMLElement[]) {
        link.click();
        await new Promise((resolve) => setTimeout(resolve));
      }
    });
    await page.locator('.groups > tbody:last-child .group-detail').waitFor();
    expect(await accessibility(page), path).toEqual([]);
  }
  await look('/ui/ingest?since=15m', '.senders tbody tr');
  expect(await page.locator('.causes ul li').count()).toBeGreaterThan(3);
  await page.keyboard.press('v');
  await page.locator('dialog.views li a').first().waitFor();
  expect(await page.locator('dialog.views li a').count()).toBeGreaterThan(100);
  await page.keyboard.press('Escape');
  // The query itself comes from a link that an attacker sent.
  for (const text of PAYLOADS.filter((_, index) => index % 25 === 0))
    await page.goto(
      `${WEB}/ui/logs?q=${encodeURIComponent(text)}&columns=${encodeURIComponent(text)}&tz=${encodeURIComponent(text)}&open=${encodeURIComponent(text)}`,
    );
  expect(await page.evaluate(() => 'hostile' in window || 'hostile' in {})).toBe(false);
  expect(troubles).toEqual([]);
  await context.close();
});
