// An operator finds what takes the most space, tries the offered rule and a draft, and activates a rule.
import { writeFileSync } from 'node:fs';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, launch, open, OTLP, wanted, WEB } from './browser';
import { pairs, send } from './shop.mjs';

/** The file that `collector.ingestion_rules` names. It has no rules at first. */
const RULES_FILE = wanted('OUTRIGGER_RULES_FILE');
const WAIT = { timeout: 30_000 };

const PARSING = `rules:
  - name: orders
    query: service=orders
    steps:
      - parse: 'regex /^order (?<order>[0-9]+) /'
`;
const INVALID = PARSING.replace('steps', 'stepz');

let browser: Browser;

async function sendLogs(service: string, bodies: string[]): Promise<void> {
  const resource = { attributes: pairs({ 'service.name': service }) };
  const logRecords = bodies.map((body) => ({ severityNumber: 9, body: { stringValue: body } }));
  await send(OTLP, '/v1/logs', { resourceLogs: [{ resource, scopeLogs: [{ logRecords }] }] });
}

async function getJson<T>(path: string): Promise<T> {
  const response = await fetch(WEB + path);
  return (await response.json()) as T;
}

const heartbeats = () => Array.from({ length: 200 }, (_, index) => `heartbeat ${index} acknowledged`);

beforeAll(async () => {
  browser = await launch();
});
afterAll(() => browser?.close());

test('the largest pattern offers a rule, which is tried, edited and activated', async () => {
  await sendLogs('poller', heartbeats());
  await sendLogs('orders', ['order 17 shipped', 'order 18 shipped', 'warehouse closed']);
  const stored = async () => (await getJson<{ records: unknown[] }>('/api/v1/logs/search?limit=500')).records;
  await expect.poll(stored, WAIT).toHaveLength(203);

  const { page, troubles } = await open(browser, '/ui/ingest');
  let usageRequests = 0;
  page.on('request', (request) => {
    if (request.url().includes('/ingest/usage')) usageRequests += 1;
  });
  const editor = page.getByLabel('Draft rules in YAML');
  const tryDraft = async (draft: string) => {
    await editor.fill(draft);
    await editor.press('Control+Enter');
  };

  const largest = page.locator('.ranking').last().locator('tbody tr').first();
  expect(await largest.innerText()).toMatch(/poller.*heartbeat <_> acknowledged/);
  const usageRequestsAtFirst = usageRequests;
  await largest.getByRole('button').click();
  await page.getByText('Tried on 200 matching records').waitFor();
  await page.getByText('Dropped by sample-poller').first().waitFor();
  const offered = await editor.inputValue();
  expect(new URL(page.url()).searchParams.get('draft')).toBe(offered);
  writeFileSync(RULES_FILE, offered);

  await tryDraft(PARSING);
  await page.getByText('orders failed: the pattern does not match body').waitFor();
  expect(await page.locator('.preview .changed').first().innerText()).toMatch(
    /^order\s+before\s+not set\s+after\s+1[78]$/,
  );

  await tryDraft(PARSING.replace('service=orders', 'service=absent'));
  await page.getByText('No stored record in this range matches').waitFor();
  await page.goBack();
  await page.getByText('Tried on 3 matching records').waitFor();
  expect(await editor.inputValue()).toBe(PARSING);

  await tryDraft(INVALID);
  await page.getByRole('button', { name: 'Line 4, column 5' }).click();
  expect(await page.locator('.rule-errors').innerText()).toContain('unknown key "stepz"');
  expect(await editor.evaluate((area: HTMLTextAreaElement) => area.selectionStart)).toBe(INVALID.indexOf('stepz'));

  // The polling of the ledger brings the activated rule, and does not repeat the estimate.
  await page.locator('.active-rules').getByText('sample-poller').waitFor();
  expect(usageRequests).toBe(usageRequestsAtFirst);
  writeFileSync(RULES_FILE, INVALID);
  expect(await accessibility(page)).toEqual([]);

  await sendLogs('poller', heartbeats());
  const isSampled = async () => (await getJson<{ sampled?: boolean }>('/api/v1/logs/search?q=service=poller')).sampled;
  await expect.poll(isSampled, WAIT).toBe(true);
  await largest.getByRole('link').click();
  await page.locator('.sampled').getByRole('link', { name: 'Show rules' }).click();
  expect(await page.locator('.reload-error').innerText()).toContain('Line 4, column 5: unknown key "stepz"');
  expect(troubles).toEqual([]);
});

test('a draft is saved after its share is confirmed, is edited and deleted, and is not replaced without asking', async () => {
  await sendLogs('pinger', ['ping', 'ping', 'pong']);
  const stored = async () => (await getJson<{ records: unknown[] }>('/api/v1/logs/search?q=service=pinger')).records;
  await expect.poll(stored, WAIT).toHaveLength(3);
  const saved = async () => (await getJson<{ saved: { rules: string }[] }>('/api/v1/ingest/rules/saved')).saved;
  const { page, troubles } = await open(browser, '/ui/ingest', { width: 400 });
  await page.locator('.accounts').getByRole('columnheader', { name: 'Dropped' }).waitFor();
  const editor = page.getByLabel('Draft rules in YAML');
  const save = async (draft: string, question: RegExp) => {
    await editor.fill(draft);
    await editor.press('Control+Enter');
    await page.getByRole('button', { name: 'Save…' }).dblclick();
    await page.getByRole('alertdialog', { name: question }).waitFor();
    await page.getByRole('button', { name: 'Save and apply' }).dblclick();
    await page.getByText('pings is saved').waitFor();
    expect(await saved()).toMatchObject([{ rules: draft }]);
  };
  const pings = 'rules: [{ name: pings, query: ping, steps: [drop] }]';
  await save(pings, /tenant default\? In this range it would have dropped ≈ .*% of all logs \(2 of /);

  await editor.fill('rules: # my work');
  await page.locator('.saved-rules').getByRole('button', { name: 'Edit' }).click();
  expect(await editor.inputValue()).toBe('rules: # my work');
  await page.getByRole('button', { name: 'Replace draft' }).click();
  await expect.poll(() => editor.inputValue()).toBe(pings);
  await save(pings.replace('query: ping', 'query: pong'), /It replaces pings\..*\(1 of /);
  expect(await accessibility(page)).toEqual([]);

  await editor.fill(pings.replace('pings', 'others'));
  await editor.press('Control+Enter');
  await page.getByRole('button', { name: 'Save…' }).click();
  await page.getByRole('button', { name: 'Save and apply' }).click();
  await page.getByText('others is saved').waitFor();
  expect(await saved()).toHaveLength(2);
  await expect.poll(() => page.locator('.saved-rules').getByRole('button', { name: 'Delete' }).count()).toBe(2);
  await page.locator('.saved-rules').getByRole('button', { name: 'Delete' }).last().click();
  await page.getByRole('button', { name: 'Delete rule' }).click();
  await page.locator('.saved-rules').getByText('others').first().waitFor({ state: 'detached' });

  await page.locator('.saved-rules').getByRole('button', { name: 'Delete' }).click();
  await page.getByRole('button', { name: 'Delete rule' }).click();
  await page.locator('.saved-rules').waitFor({ state: 'detached' });
  expect(await saved()).toEqual([]);
  expect(troubles).toEqual([]);
});
