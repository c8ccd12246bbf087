// The pages of caches and queues, over what really happened to a cache and a queue.
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { accessibility, launch, open, OTLP, TARGET_SIZE, WEB, type Look } from './browser';
import { PAYLOADS } from './payloads';

const CACHE = process.env.OUTRIGGER_CACHE ?? '';
const QUEUE = process.env.OUTRIGGER_QUEUE ?? '';
const TRACE = '4bf92f3577b34da6a3ce929d0e0e4736';
const TIMEOUT = { timeout: 30_000 };
const BILLING = `${QUEUE}/api/v1/queue/topics/orders/subscriptions/billing`;

let browser: Browser;
beforeAll(async () => {
  browser = await launch();
});
afterAll(() => browser?.close());

async function post(url: string, body: unknown, headers: Record<string, string> = {}): Promise<unknown> {
  const response = await fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`${url} returned ${response.status}: ${await response.text()}`);
  return response.json();
}

/** Sends inline commands to the cache, and returns all replies. */
async function redis(...commands: string[]): Promise<string> {
  const { port } = (await (await fetch(`${CACHE}/v1/overview`)).json()) as { port: number };
  const socket = connect(port, '127.0.0.1');
  let replies = '';
  socket.on('data', (chunk) => (replies += chunk)).write([...commands, 'QUIT', ''].join('\r\n'));
  await once(socket, 'close');
  return replies;
}

/** Publishes orders that billing rejects. */
async function reject(numbers: number[], error: (number: number) => string): Promise<void> {
  for (const order of numbers)
    await post(
      `${QUEUE}/api/v1/queue/topics/orders/messages`,
      { order },
      { traceparent: `00-${TRACE}-00f067aa0ba902b7-01` },
    );
  const { messages } = (await post(`${BILLING}/pull`, { max_messages: numbers.length })) as {
    messages: { receipt: string; data: { order: number } }[];
  };
  expect(messages.length).toBe(numbers.length);
  await post(
    `${BILLING}/settle`,
    messages.map(({ receipt, data }) => ({ receipt, action: 'reject', error: error(data.order) })),
  );
}

test('an unused cache and an empty queue say what to do', async () => {
  for (const [path, command] of [
    ['/ui/caches', 'redis-cli'],
    ['/ui/queues', `${WEB}/api/v1/queues/local/topics/orders/messages`],
  ] as const) {
    const { page, context, troubles } = await open(browser, path);
    await page.locator('pre', { hasText: command }).waitFor();
    if (path === '/ui/queues') await page.getByText(`itself, at ${QUEUE}.`).waitFor();
    expect(await accessibility(page), path).toEqual([]);
    expect(troubles).toEqual([]);
    await context.close();
  }
});

test('the page of caches shows rates, hits, namespaces, the keys that are used most, and what lies under one', async () => {
  for (let number = 0; number < 20; number += 1)
    await fetch(`${CACHE}/v1/cache/user/${number}?ttl=10m`, { method: 'PUT', body: `name ${number}` });
  const { page, context, troubles } = await open(browser, '/ui/caches');
  const use = setInterval(() => void fetch(`${CACHE}/v1/cache/user/7`).then((response) => response.text()), 20);
  await page.locator('.finding h1', { hasText: 'req/s' }).waitFor();
  await page.getByText(/% hit rate/).waitFor();
  clearInterval(use);
  await page.locator('.hot tbody a', { hasText: 'user:7' }).first().click();
  await page.locator('.look pre', { hasText: 'name 7' }).waitFor();
  expect(await page.locator('.look .content .bar').innerText()).toMatch(/^user:7 string, 6 B, expires in 9 min/);
  await page.getByRole('textbox', { name: 'Look up a key' }).fill('user:absent');
  await page.keyboard.press('Enter');
  await page.getByText('key not found').waitFor();
  // The history and the rate of the last minute are there at once, although the traffic has ended before the page opens.
  const stored = `${WEB}/api/v1/query?query=${encodeURIComponent('outrigger_cache_keys == 20')}&time=`;
  const lastSecond = () => Math.floor(Date.now() / 1000);
  await expect.poll(async () => (await fetch(stored + lastSecond())).text(), { timeout: 60_000 }).toContain('"20"');
  const result = [{ metric: { outcome: 'read' }, value: [0, '1.5'] }];
  await page.route('**/api/v1/query?*', (route) => route.fulfill({ json: { data: { result } } }));
  await page.reload();
  await page.locator('.history .plot:has(h3:text-is("Keys")) .legend', { hasText: '20' }).waitFor();
  await page.locator('.finding h1', { hasText: '1.50 req/s' }).waitFor();
  expect(troubles).toEqual([]);
  await context.close();
});

test('a prefix finds its few keys among 100,000, a binary key opens, and its time to live runs out', async () => {
  const thousand = (first: number) => Array.from({ length: 1000 }, (_, number) => `k${first}-${number} x`).join(' ');
  const fill = Array.from({ length: 100 }, (_, first) => `MSET ${thousand(first)}`);
  await redis('SELECT 3', ...fill, String.raw`SET "rare:\xff" binary`, 'SET rare:text plain');
  const { page, context, troubles } = await open(browser, '/ui/caches?db=3');
  const lookUp = async (typed: string) => {
    await page.getByRole('textbox', { name: 'Look up a key' }).fill(typed);
    await page.keyboard.press('Enter');
  };
  await lookUp('rare:');
  await page.locator('.folder a', { hasText: 'rare:text' }).waitFor();
  await page.locator('.folder a', { hasText: String.raw`rare:\xff` }).click();
  await page.locator('.look pre', { hasText: 'binary' }).waitFor();
  await lookUp('rare:te');
  await page.waitForURL(/prefix=rare%3Ate/);

  await redis('SELECT 3', 'EXPIRE rare:text 5');
  await lookUp('rare:text');
  await page.locator('.look .content .bar', { hasText: /expires in [01]\b/ }).waitFor();
  await page.getByText('key not found').waitFor();
  await redis('SELECT 3', 'FLUSHDB');
  expect(troubles).toEqual([]);
  await context.close();
});

test('keys are browsed by database and prefix, one step at a time, and a key of any type is shown and deleted', async () => {
  const many = Array.from({ length: 6000 }, (_, number) => `SET page:${number} x`);
  await redis('SELECT 1', 'RPUSH job:mail:due first second', 'HSET job:owner name kim', 'SELECT 2', ...many);
  const { page, context, troubles } = await open(browser, '/ui/caches?db=2');
  await page.locator('.folder li', { hasText: /page:….*at least/ }).waitFor();
  await page.getByRole('button', { name: 'Load more' }).click();
  await page.locator('.folder li', { hasText: /page:…6,000 keys/ }).waitFor();

  await page.getByLabel('Database').selectOption('1');
  await page.locator('.folder a', { hasText: 'job:…' }).click();
  await page.locator('.folder a', { hasText: 'job:owner' }).click();
  await page.locator('.content tr', { hasText: 'namekim' }).waitFor();
  await page.locator('.folder a', { hasText: 'job:mail:…' }).click();
  await page.locator('.folder a', { hasText: 'job:mail:due' }).click();
  await page.reload();
  await page.locator('.content tr', { hasText: 'second' }).waitFor();
  await page.getByRole('button', { name: 'Delete' }).click();
  await page.getByRole('alertdialog', { name: 'Permanently delete job:mail:due from database 1?' }).waitFor();
  expect(await accessibility(page)).toEqual([]);
  expect(await redis('SELECT 1', 'EXISTS job:mail:due')).toContain(':1');
  await page.getByRole('button', { name: 'Delete permanently' }).click();
  await page.getByText('No keys have this prefix.').waitFor();
  expect(await redis('SELECT 1', 'EXISTS job:mail:due')).toContain(':0');

  // A backend may refuse one command and allow the others.
  const error = { message: "ERR unknown command 'SLOWLOG'" };
  await page.route('**/slow-commands', (route) => route.fulfill({ status: 409, json: { error } }));
  await page.goto(`${WEB}/ui/caches?db=1`);
  await page.locator('.slow-commands').getByText(error.message).waitFor();
  await page.locator('.folder a', { hasText: 'job:…' }).waitFor();
  expect(troubles).toEqual([]);
  await context.close();
});

test('a subscription shows its history, consumers and messages, and publish and purge ask first', async () => {
  const mails = `${QUEUE}/api/v1/queue/topics/mails`;
  await post(`${mails}/messages/batch`, { messages: [{ data: 'to kim' }, { data: 'to lee' }] });
  await post(
    `${mails}/subscriptions/mailer/pull`,
    { max_messages: 1, lease_ms: 600_000 },
    { 'user-agent': 'mailer/2' },
  );
  const { page, context, troubles } = await open(browser, '/ui/queues');
  // A message in flight is no evidence that consumers keep up.
  await page.locator('.finding h1', { hasText: '1 waiting, 1 in flight' }).waitFor();
  await page.getByRole('link', { name: 'mailer' }).click();
  await page.locator('.consumers tr', { hasText: 'mailer/2' }).waitFor();
  await page.locator('.unsettled li', { hasText: /to kim.*In flight/ }).waitFor();

  await page.getByRole('button', { name: 'New message' }).click();
  await page.getByLabel('Content type').fill('text/csv');
  await page.getByRole('textbox', { name: 'Payload' }).fill('to,park');
  await page.getByRole('button', { name: 'Publish' }).click();
  await page.getByRole('alertdialog', { name: 'Publish 1 message to mails, which has 1 subscription?' }).waitFor();
  expect(await accessibility(page)).toEqual([]);
  await page.getByRole('button', { name: 'Publish now' }).click();
  await page.locator('.unsettled li', { hasText: 'to,park' }).getByRole('button').click();
  await page.locator('.unsettled pre', { hasText: 'content-type: text/csv' }).waitFor();

  const error = { message: 'this credential lacks the scope `queue`, or may not use it for this tenant' };
  await page.route('**/purge?*', (route) => route.fulfill({ status: 403, json: { error } }), { times: 1 });
  await page.getByRole('button', { name: 'Purge' }).click();
  await page.getByRole('alertdialog', { name: '3 messages from mailer in mails' }).waitFor();
  await page.getByRole('button', { name: 'Purge permanently' }).click();
  await page.getByRole('alertdialog').getByText('scope `queue`').waitFor();
  await post(`${mails}/messages/batch`, { messages: [{ data: 'late' }] });
  await page.getByRole('button', { name: 'Purge permanently' }).dblclick();
  await page.getByRole('alertdialog', { name: 'More messages have arrived, so nothing was dropped' }).waitFor();
  await page.getByRole('button', { name: 'Purge permanently' }).click();
  await page.getByText('4 messages purged').waitFor();
  await page.getByText('No messages are waiting').waitFor();

  // The metrics are sampled every 15 seconds.
  await vi.waitFor(
    async () => {
      await page.reload();
      await page.locator('.history canvas').first().waitFor({ timeout: 2000 });
    },
    { timeout: 60_000 },
  );
  expect(troubles).toEqual([]);
  await context.close();
});

test('an old message without acknowledgements makes a subscription stuck, which is listed first', async () => {
  const { page, context } = await open(browser, '/ui/caches');
  // Real ages and rates would take minutes.
  const subscription = (name: string, oldest_age_ms: number) => ({
    name,
    oldest_age_ms,
    depth: 9,
    in_flight: 1,
    dead_letters: 0,
  });
  const topics = [
    { name: 'mails', messages: 9, subscriptions: [subscription('audit', 500), subscription('mailer', 120_000)] },
  ];
  const rate = (name: string, value: string) => ({ metric: { topic: 'mails', subscription: name }, value: [0, value] });
  const result = [rate('', '2'), rate('audit', '2'), rate('mailer', '0')];
  await page.route('**/topics', (route) => route.fulfill({ json: { topics } }));
  await page.route('**/api/v1/query?*', (route) => route.fulfill({ json: { data: { result } } }));
  await page.getByRole('link', { name: 'Queues' }).click();
  await page.locator('.finding h1', { hasText: 'mailer is stuck' }).waitFor();
  const states = await page.locator('.queues tbody tr').evaluateAll((rows) => rows.map((row) => row.dataset.state));
  expect(states).toEqual(['stuck', 'keeping-up']);
  expect(await accessibility(page)).toEqual([]);
  await page.locator('[data-state=stuck] a').click();
  await page.locator('.trail', { hasText: 'mailer' }).waitFor();
  await context.close();
});

test('dead letters are grouped, link to their trace, are redriven singly or together, and are deleted after confirmation', async () => {
  await reject([1, 2, 3], (order) => `order ${order} has no address`);
  await reject([4], () => 'the card is closed');
  const { page, context, troubles } = await open(browser, '/ui/queues');
  await page.locator('.finding a', { hasText: '4 dead letters' }).click();
  const groups = page.locator('.group h3 b');
  await groups.first().waitFor();
  expect(await groups.allInnerTexts()).toEqual(['order … has no address', 'the card is closed']);
  expect(await page.locator('.group li').first().getByRole('link', { name: 'Trace' }).getAttribute('href')).toBe(
    `/ui/trace/${TRACE}`,
  );
  await page.locator('.group li').first().getByRole('button', { name: 'Payload' }).click();
  await page.locator('.group pre', { hasText: '"order": 1' }).waitFor();

  // One is sent back, and its consumer can take it again.
  await page.locator('.group li').first().getByRole('button', { name: 'Redrive' }).click();
  await page.getByText('1 message redriven').waitFor();
  const again = (await post(`${BILLING}/pull`, {})) as { messages: { receipt: string; data: unknown }[] };
  expect(again.messages.map(({ data }) => data)).toEqual([{ order: 1 }]);
  await post(
    `${BILLING}/settle`,
    again.messages.map(({ receipt }) => ({ receipt, action: 'ack' })),
  );

  // Two are selected and deleted; cancelling keeps them.
  await page.locator('.group').first().getByRole('checkbox', { name: 'Select all in this group' }).check();
  await page.getByRole('button', { name: 'Delete 2' }).click();
  await page.getByRole('button', { name: 'Cancel' }).click();
  expect(await page.locator('.group').count()).toBe(2);
  await page.getByRole('button', { name: 'Delete 2' }).click();
  await page.getByRole('button', { name: 'Delete permanently' }).click();
  await page.getByText('2 dead letters deleted').waitFor();

  await page.getByRole('button', { name: 'Redrive all' }).click();
  await page.getByRole('button', { name: 'Redrive now' }).click();
  await page.getByText('1 message redriven').waitFor();
  const { messages } = (await post(`${BILLING}/pull`, {})) as { messages: { data: unknown }[] };
  expect(messages.map(({ data }) => data)).toEqual([{ order: 4 }]);
  expect(troubles).toEqual([]);
  await context.close();
});

test('only the dead letters that were named are changed, and the count is that of the bridge', async () => {
  await reject([11, 12, 13, 14, 15], () => 'no stock');
  const { page, context } = await open(browser, '/ui/queues?topic=orders&of=billing');
  const left = async () => {
    const response = await fetch(`${BILLING}/dead-letters`);
    const { dead_letters } = (await response.json()) as { dead_letters: { data: { order: number } }[] };
    return dead_letters.map(({ data }) => data.order);
  };
  const row = page.locator('.group li').first();
  await row.getByRole('button', { name: 'Payload' }).click();
  await page.locator('.group pre', { hasText: /content-type: application\/json.*traceparent: /s }).waitFor();
  await row.getByRole('checkbox').check();
  await page.getByRole('button', { name: 'Redrive 1' }).dblclick({ delay: 120 });
  await expect.poll(() => page.locator('.group li').count(), TIMEOUT).toBe(4);
  await row.getByRole('button', { name: 'Redrive' }).dblclick({ delay: 120 });
  await expect.poll(() => page.locator('.group li').count(), TIMEOUT).toBe(3);
  expect(await left()).toEqual([13, 14, 15]);
  await post(`${BILLING}/purge`, {});

  await page.route('**/redrive', (route) => route.abort(), { times: 1 });
  await row.getByRole('button', { name: 'Redrive' }).click();
  await page.getByRole('alert').getByText('may or may not have been made').waitFor();

  await page.getByRole('button', { name: 'Delete all' }).click();
  await page.getByRole('alertdialog', { name: 'Delete 3 dead letters permanently?' }).waitFor();
  await post(`${BILLING}/dead-letters/delete`, { all: true });
  await reject([16], () => 'no stock');
  await page.getByRole('button', { name: 'Delete permanently' }).click();
  await page.getByText('0 dead letters deleted. 3 had already been redriven or deleted.').waitFor();
  expect(await left()).toEqual([16]);
  await post(`${BILLING}/dead-letters/delete`, { all: true });
  await context.close();
});

test('a dead letter of a silent consumer shows the exception of its span, and not that of another queue', async () => {
  const trace = '0af7651916cd43dd8448eb211c80319c';
  const topic = `${QUEUE}/api/v1/queue/topics/orders`;
  await post(`${topic}/messages`, { order: 21 }, { traceparent: `00-${trace}-00f067aa0ba902b7-01` });
  const { messages } = (await post(`${BILLING}/pull`, {})) as { messages: { receipt: string }[] };
  await post(
    `${BILLING}/settle`,
    messages.map(({ receipt }) => ({ receipt, action: 'reject' })),
  );
  const attribute = (key: string, stringValue: string) => ({ key, value: { stringValue } });
  const failures = [
    ['orders.billing', 'the card is <b>closed</b>'],
    ['orders.mail', 'no mailbox'],
  ] as const;
  const spans = failures.map(([queue, message], index) => ({
    traceId: trace,
    spanId: `b7ad6b716920333${index}`,
    name: `${queue} process`,
    kind: 5,
    startTimeUnixNano: `${Date.now() + index}000000`,
    endTimeUnixNano: `${Date.now() + 5}000000`,
    status: { code: 2 },
    attributes: [attribute('messaging.system', 'aws_sqs'), attribute('messaging.destination.name', queue)],
    events: [
      {
        name: 'exception',
        attributes: [
          attribute('exception.type', 'ListenerExecutionFailedException'),
          attribute(
            'exception.stacktrace',
            `ListenerExecutionFailedException\n\tat Adapter.run\nCaused by: IllegalStateException: ${message}\n\tat Billing.bill`,
          ),
        ],
      },
    ],
  }));
  const resource = { attributes: [attribute('service.name', 'billing')] };
  await post(`${OTLP}/v1/traces`, { resourceSpans: [{ resource, scopeSpans: [{ spans }] }] });

  const { page, context, troubles } = await open(browser, '/ui/queues?topic=orders&of=billing');
  const shown = () => page.locator('.group .exception').allInnerTexts();
  await expect.poll(shown, TIMEOUT).toEqual(['billing: IllegalStateException: the card is <b>closed</b>']);
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/dead-letter-exception.png` });
  expect(troubles).toEqual([]);
  await post(`${BILLING}/dead-letters/delete`, { all: true });
  await context.close();
});

const LOOKS: Look[] = [{}, { theme: 'dark', language: 'ko' }, { width: 400, language: 'ko' }, { width: 400 }];
test('nobody stumbles on either page, in both themes and languages and on a narrow screen', async () => {
  await reject([5, 6], (order) => `order ${order} has no address`);
  for (const [name, path, there] of [
    ['caches', '/ui/caches?key=user:7', '.hot tbody tr'],
    ['queues', '/ui/queues?topic=orders&of=billing', '.group li'],
  ] as const) {
    for (const look of LOOKS) {
      // A key is hot for a minute at most.
      await redis('GET user:7');
      const { page, context, troubles } = await open(browser, path, look);
      await page.locator(there).first().waitFor();
      await page.waitForTimeout(3500);
      const folder = process.env.SCREENSHOTS;
      if (folder)
        await page.screenshot({
          path: `${folder}/${name}-${look.theme ?? 'light'}-${look.language ?? 'en'}-${look.width ?? 1440}.png`,
        });
      expect(await accessibility(page, TARGET_SIZE), `${name} ${JSON.stringify(look)}`).toEqual([]);
      const sideways = await page.evaluate(
        () => document.documentElement.scrollWidth - document.documentElement.clientWidth,
      );
      expect(sideways, `${name} ${JSON.stringify(look)} scrolls sideways`).toBeLessThanOrEqual(0);
      expect(troubles).toEqual([]);
      await context.close();
    }
  }
});

test('nothing that a key, a message or a consumer says does anything', { timeout: 120_000 }, async () => {
  const spoken = `${QUEUE}/api/v1/queue/topics/hostile`;
  const messages = PAYLOADS.map((text) => ({
    data: text,
    headers: { traceparent: text.replace(/[^\x20-\x7e]/g, '').slice(0, 60) },
  }));
  await post(`${spoken}/messages/batch`, { messages });
  const { messages: taken } = (await post(`${spoken}/subscriptions/taker/pull`, { max_messages: PAYLOADS.length })) as {
    messages: { receipt: string }[];
  };
  await post(
    `${spoken}/subscriptions/taker/settle`,
    taken.map(({ receipt }, index) => ({ receipt, action: 'reject', error: PAYLOADS[index] })),
  );
  await post(`${CACHE}/v1/batch`, { put: PAYLOADS.map((text) => ({ key: text, value: text, ttl: '10m' })) });

  const { page, context, troubles } = await open(browser, '/ui/queues?topic=hostile&of=taker');
  await page.locator('.group li').first().waitFor();
  expect(await page.locator('.group').count()).toBeGreaterThan(100);
  for (const button of (await page.getByRole('button', { name: 'Payload' }).all()).filter(
    (_, index) => index % 10 === 0,
  ))
    await button.click();
  expect(await page.locator('.group a').count(), 'no trace leads elsewhere').toBe(0);
  for (const text of PAYLOADS.filter((_, index) => index % 15 === 0)) {
    await page.goto(`${WEB}/ui/caches?key=${encodeURIComponent(text)}&bridge=${encodeURIComponent(text)}`);
    await page.locator('.look .content, .look [role=alert]').first().waitFor();
  }
  expect(await page.evaluate(() => 'hostile' in window || 'hostile' in {})).toBe(false);
  expect(troubles).toEqual([]);
  await context.close();
});
