// The live tail shows every line once, or a gap with its size: behind a slow network that breaks, with wrong clocks, and across a restart.
// The tests start their own server, which stores in ClickHouse if `OUTRIGGER_CLICKHOUSE` has its URL.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { launch, open, wanted } from './browser';
import { pairs, send } from './shop.mjs';

const DELAY_MS = 150;
const HOUR_MS = 3_600_000;
const WAIT = { timeout: 60_000 };

const folder = mkdtempSync(join(tmpdir(), 'outrigger-tail-'));
const sockets = new Set<Socket>();
let browser: Browser;
let server: { child: ChildProcess; web: number; otlp: string };

/** Delays everything between the browser and the server, and keeps its address when the server restarts. */
const network = createServer((near) => {
  const far = connect(server.web, '127.0.0.1');
  for (const [from, to] of [
    [near, far],
    [far, near],
  ] as const) {
    sockets.add(from);
    from.on('data', (bytes) => setTimeout(() => sockets.has(to) && to.write(bytes), DELAY_MS));
    from.on('error', () => from.destroy());
    from.on('close', () => setTimeout(() => sockets.delete(to) && to.destroy(), DELAY_MS));
  }
});

async function start(): Promise<void> {
  const listen = { listen: '127.0.0.1:0' };
  const url = process.env.OUTRIGGER_CLICKHOUSE;
  const collector = { otlp: { grpc: listen, http: listen }, http: listen, ...(url && { clickhouse: { url } }) };
  const config = join(folder, 'outrigger.yaml');
  writeFileSync(config, JSON.stringify({ data_dir: join(folder, 'data'), collector }));
  const child = spawn(wanted('OUTRIGGER_BIN'), ['collector', '--config', config], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const ports = new Map<string, number>();
  for await (const line of createInterface(child.stdout)) {
    const [, name, port] = /(OTLP HTTP|web UI).*?127\.0\.0\.1:(\d+)/.exec(line) ?? [];
    if (name) ports.set(name, Number(port));
    if (ports.size === 2) break;
  }
  child.stdout.resume();
  server = { child, web: ports.get('web UI') ?? 0, otlp: `http://127.0.0.1:${ports.get('OTLP HTTP')}` };
  await vi.waitUntil(async () => (await fetch(`http://127.0.0.1:${server.web}/readyz`)).ok, WAIT);
}

async function kill(): Promise<void> {
  server.child.kill('SIGKILL');
  await once(server.child, 'exit');
}

beforeAll(async () => {
  await start();
  await once(network.listen(0, '127.0.0.1'), 'listening');
  browser = await launch();
});

afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));

afterAll(async () => {
  await kill();
  await browser.close();
  network.close();
  rmSync(folder, { recursive: true });
});

async function show(query: string): Promise<Page> {
  const { port } = network.address() as AddressInfo;
  return (await open(browser, `/ui/logs?${query}`, { server: `http://127.0.0.1:${port}` })).page;
}

/** Sends lines `WORD 0`, `WORD 1` and so on. */
class Sender {
  sent = 0;

  constructor(readonly word: string) {}

  async send(count: number, aheadMs = 0): Promise<void> {
    const logRecords = Array.from({ length: count }, (_, index) => ({
      timeUnixNano: `${Date.now() + aheadMs}000000`,
      body: { stringValue: `${this.word} ${this.sent + index}` },
    }));
    this.sent += count;
    const resource = { attributes: pairs({ 'service.name': 'tail' }) };
    await send(server.otlp, '/v1/logs', { resourceLogs: [{ resource, scopeLogs: [{ logRecords }] }] });
  }

  /** Keeps sending with a clock that is two seconds ahead until a step is done. */
  async during(step: () => Promise<unknown>): Promise<void> {
    let isDone = false;
    const running = step().finally(() => {
      isDone = true;
    });
    while (!isDone) {
      await this.send(1, 2000);
      await sleep(40);
    }
    await running;
  }
}

const status = (page: Page): Promise<string> => page.locator('.bar [role=status]').innerText();
const streaming = (page: Page): Promise<void> => page.getByText('streaming').waitFor();

/** Scrolls through the list, and checks that it has each of the lines that were sent once. */
async function expectAll(page: Page, sent: number): Promise<void> {
  await expect.poll(() => status(page), WAIT).toMatch(new RegExp(`^${sent.toLocaleString('en')} records`));
  const rows = new Map<string, number>();
  const scroll = async (): Promise<number> => {
    const shown = await page.locator('.log li').evaluateAll((all) => {
      all.at(-1)?.scrollIntoView();
      return all.map((row) => [row.dataset.index ?? '', row.querySelector('p')?.textContent ?? ''] as const);
    });
    for (const [index, text] of shown) rows.set(index, Number(text.split(' ')[1]));
    return rows.size;
  };
  await expect.poll(scroll, WAIT).toBeGreaterThanOrEqual(sent);
  expect([...rows.values()].sort((a, b) => a - b)).toEqual(Array.from({ length: sent }, (_, number) => number));
  expect(await page.locator('.log li').first().getAttribute('aria-setsize')).toBe(String(sent));
}

test('lines that arrive between the search of an empty store and the tail are shown', async () => {
  const sender = new Sender('first');
  const page = await show('q=first');
  await page.route('**/logs/tail?*', async (route) => {
    await sender.send(3);
    await route.continue();
  });
  await page.getByRole('button', { name: 'Live tail' }).click();
  await streaming(page);
  // The range advances after 30 seconds, which must not be what brings them.
  await page.locator('.log').getByText('first 2').waitFor({ timeout: 20_000 });
  await expectAll(page, 3);
  await page
    .locator('.notes')
    .getByText(/^Counted until \d\d:\d\d:\d\d$/)
    .waitFor();
});

test('no line is lost or doubled by wrong clocks, a refresh, a broken connection or a restart', async () => {
  const sender = new Sender('steady');
  await sender.send(230, -60_000);
  await sender.send(1, 60_000);
  const page = await show('q=steady&since=15m');
  await page.clock.install();
  await sender.during(async () => {
    await page.getByRole('button', { name: 'Live tail' }).click();
    await streaming(page);
  });
  // One is older than the range, and one belongs to the second page of the search.
  await sender.send(1, -HOUR_MS);
  await sender.send(1, -120_000);
  await sender.during(() => Promise.all([page.waitForResponse(/logs\/histogram/), page.clock.fastForward(31_000)]));
  await streaming(page);
  for (const socket of sockets) socket.destroy();
  await sender.during(() => page.waitForResponse(/logs\/tail/));
  await sender.send(5);
  await kill();
  await page.getByText('reconnecting').waitFor();
  await start();
  await sender.during(() => streaming(page));
  await expectAll(page, sender.sent);
});

test('what a long pause cannot hold is marked with its size', async () => {
  const sender = new Sender('flood');
  const page = await show('q=flood&follow=1');
  await streaming(page);
  await page.getByRole('button', { name: 'Pause' }).click();
  while (sender.sent < 25_000) {
    await sender.send(5000);
    await page.getByRole('button', { name: `${sender.sent.toLocaleString('en')} new` }).waitFor(WAIT);
  }
  await page.getByRole('button', { name: 'Resume' }).click();
  await expect.poll(() => status(page), WAIT).toMatch(/^25,000 records/);
  await page.evaluate(() => scrollTo(0, document.body.scrollHeight));
  expect(await page.locator('.log .gap').innerText()).toContain('5,000 records skipped');
});

test('a range in the past is not followed, and moves to the present on request', async () => {
  const page = await show('q=past&follow=1&start=2026-01-01T00:00:00Z&end=2026-01-02T00:00:00Z');
  await page.getByRole('button', { name: 'Live tail', pressed: false }).click();
  await streaming(page);
  expect(new URL(page.url()).searchParams.has('end')).toBe(false);
});
