// Measures in Chromium what a person at the page waits for, and prints a line of JSON for each figure.
//
// A moment counts when the browser has painted it, by the page's own clock: from the press of a key, or the beginning of the
// navigation, until the frame that shows the answer is through. Nothing is taken from the network's side.
//
// Whoever starts this says where the server is, and what is in it, as JSON in the variable `MEASURED`:
// { binary, web, otlp, start, end, words, trace, spans }.
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { existsSync } from 'node:fs';

const { binary, web, otlp, start, end, words, trace, spans } = JSON.parse(process.env.MEASURED ?? '{}');
const { chromium } = createRequire(new URL('../../../collector/web/ui/web/package.json', import.meta.url))('playwright-core');

const PATHS = [process.env.CHROMIUM, '/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'];
const RANGE = `start=${start}&end=${end}`;
/** Loads behind a figure. */
const LOADS = 20;
/** Longest wait for anything. */
const PATIENCE_MS = 300_000;

/** A poor mobile connection, in bytes a second and milliseconds, and the loads over it. */
const POOR = { offline: false, downloadThroughput: 100_000, uploadThroughput: 100_000, latency: 300 };
const POOR_LOADS = 7;

/** Rows that the scrolling is over. */
const ROWS = 100_000;
/** How fast a wheel is turned by somebody in a hurry, in pixels a second, and for how long. */
const WHEEL = { speed: 6_000, seconds: 4 };
/** How long the scroll bar is dragged from the first row to the last. */
const DRAG_MS = 10_000;

/** Lines a second that are tried, from slow to fast. */
const TAIL_RATES = [500, 1_000, 2_000, 3_000, 4_000, 6_000, 8_000];
/** Lines that a trial sends at most: fewer than the page holds, so that all of them can be counted. */
const TAIL_LINES = 16_000;
const TAIL_SECONDS = 6;
/** A page whose newest line is older, or that stands still for longer, stalls. */
const TAIL_LATE_MS = 1_000;
const TAIL_STILL_MS = 300;

const executablePath = PATHS.find((path) => path && existsSync(path));
if (!executablePath) throw new Error('this needs Chromium: apt-get install chromium, or CHROMIUM=/path/to/it');
// Chromium refuses its sandbox to root.
const browser = await chromium.launch({ executablePath, chromiumSandbox: process.getuid?.() !== 0 });

const sorted = (values) => [...values].sort((a, b) => a - b);
/** The value that so many of a hundred do not exceed. */
const percentile = (values, of) => sorted(values)[Math.max(0, Math.ceil((values.length * of) / 100) - 1)];
const ms = (value) => `${value.toFixed(1)} ms`;
const told = (times) => `${times.length} times; p50 ${ms(percentile(times, 50))}, p95 ${ms(percentile(times, 95))}, most ${ms(Math.max(...times))}`;
const tell = (name, value, line) => console.log(JSON.stringify({ name, value, line }));

/** Opens a page with an empty cache, in which `window.painted(isThere)` says when something was painted. */
async function open(path) {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, locale: 'en-US', timezoneId: 'UTC' });
  await context.addInitScript(() => {
    window.painted = (isThere) =>
      new Promise((resolve) => {
        const look = () => {
          if (!isThere()) return;
          watch.disconnect();
          // The frame that holds the change is drawn next; a message gets its turn behind it.
          requestAnimationFrame(() => {
            const { port1, port2 } = new MessageChannel();
            port1.onmessage = () => resolve(performance.now());
            port2.postMessage(null);
          });
        };
        const watch = new MutationObserver(look);
        watch.observe(document, { subtree: true, childList: true, attributes: true, characterData: true });
        look();
      });
  });
  const page = await context.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  if (path) await page.goto(web + path);
  return { page, context };
}

/** Loads an address anew and says when the browser first painted something, and when `selector` was painted. */
async function load(path, selector, network) {
  const { page, context } = await open('');
  if (network) {
    const session = await context.newCDPSession(page);
    await session.send('Network.enable');
    await session.send('Network.emulateNetworkConditions', network);
  }
  await page.addInitScript((wanted) => {
    window.there = window.painted(() => document.querySelector(wanted) !== null);
  }, selector);
  await page.goto(web + path);
  const rows = await page.evaluate(() => window.there);
  const first = await page.evaluate(() => performance.getEntriesByName('first-contentful-paint')[0].startTime);
  return { page, context, first, rows };
}

async function firstPage() {
  const [first, rows] = [[], []];
  let sizes = [];
  for (let number = 0; number < LOADS; number += 1) {
    const opened = await load(`/ui/?${RANGE}`, '.services tbody tr, .log li');
    first.push(opened.first);
    rows.push(opened.rows);
    await opened.page.waitForLoadState('networkidle');
    sizes = await opened.page.evaluate(() =>
      performance.getEntriesByType('resource').filter(({ name }) => /\.(?:js|css)$/.test(name)).map(({ name, encodedBodySize }) => [name.split('/').at(-1), encodedBodySize]));
    await opened.context.close();
  }
  tell('ui_first_paint_ms', percentile(first, 95), `${told(first)}; its first rows: ${told(rows)}`);
  const kilobytes = sizes.reduce((sum, [, size]) => sum + size, 0) / 1_000;
  tell('ui_kb_gzip', kilobytes, sizes.map(([name, size]) => `${name} ${(size / 1_000).toFixed(1)}`).join(', '));
}

async function searches() {
  const { page, context } = await open(`/ui/logs?${RANGE}`);
  await page.locator('.log li').first().waitFor();
  const [times, own] = [[], []];
  for (const word of words) {
    await page.waitForLoadState('networkidle');
    await page.keyboard.press('/');
    await page.locator('.cm-focused').waitFor();
    await page.keyboard.press('Control+a');
    await page.keyboard.insertText(word);
    await page.evaluate(() => {
      const first = () => document.querySelector('.log .time')?.dataset.position;
      const before = first();
      const hasRows = () => first() !== undefined && first() !== before;
      // The count ends in a plus until all matches are counted.
      const hasCount = () => hasRows() && /^[\d,]+ record/.test(document.querySelector('.book .bar b')?.textContent ?? '');
      performance.clearResourceTimings();
      window.searched = new Promise((resolve) => {
        addEventListener('keydown', async (event) => {
          if (event.key !== 'Enter') return;
          const [rows, counted] = await Promise.all([window.painted(hasRows), window.painted(hasCount)]);
          // The server's time is when at least one of the two requests waited for it.
          const waits = performance.getEntriesByType('resource').filter(({ name, responseStart }) => /logs\/search.*why=|logs\/histogram\?q=/.test(name) && responseStart < counted);
          let [server, until] = [0, 0];
          for (const { requestStart, responseStart } of waits.sort((a, b) => a.requestStart - b.requestStart)) {
            server += Math.max(0, responseStart - Math.max(requestStart, until));
            until = Math.max(until, responseStart);
          }
          resolve([rows - event.timeStamp, counted - event.timeStamp - server]);
        }, { capture: true, once: true });
      });
    });
    await page.keyboard.press('Enter');
    const [rows, counted] = await page.evaluate(() => window.searched);
    times.push(rows);
    own.push(counted);
    const shown = await page.locator('.log .time').first().getAttribute('data-position');
    const [newest] = (await (await fetch(`${web}/api/v1/logs/search?q=${word}&limit=1&${RANGE}`)).json()).records;
    const position = newest.id;
    if (shown !== position) throw new Error(`${word}: the page begins with ${shown}, the answer with ${position}`);
  }
  await context.close();
  tell('ui_search_to_rows_ms', percentile(times, 95), told(times));
  tell('ui_search_own_ms', percentile(own, 50), `Enter to the rows and their count, less the server's time: ${told(own)}`);
}

/** Counts the frames that show rows, while `move` runs. */
async function frames(page, move) {
  await page.evaluate(() => {
    const counted = { begun: performance.now(), full: 0, blank: 0, longest: 0 };
    let last = counted.begun;
    const count = () => {
      if (window.counted !== counted) return;
      const now = performance.now();
      counted.longest = Math.max(counted.longest, now - last);
      last = now;
      // By now the list has heard of the scrolling; what stands here is painted next.
      if (document.elementFromPoint(700, innerHeight / 2)?.closest('.log li')) counted.full += 1;
      else counted.blank += 1;
      requestAnimationFrame(count);
    };
    window.counted = counted;
    requestAnimationFrame(count);
  });
  await move();
  return page.evaluate(() => {
    const { begun, full, blank, longest } = window.counted;
    window.counted = null;
    return { fps: (full * 1_000) / (performance.now() - begun), blank, longest };
  });
}

async function scrolling() {
  const { page, context } = await open(`/ui/logs?${RANGE}`);
  await page.locator('.log li').first().waitFor();
  const rows = () => page.evaluate(() => Number(document.querySelector('.log li')?.getAttribute('aria-setsize')));
  const begun = Date.now();
  while ((await rows()) < ROWS) {
    if (Date.now() - begun > PATIENCE_MS) throw new Error(`only ${await rows()} rows came`);
    await page.evaluate(() => window.scrollTo(0, document.documentElement.scrollHeight));
    await page.waitForTimeout(10);
  }
  const input = await context.newCDPSession(page);
  const wheel = () =>
    input.send('Input.synthesizeScrollGesture', {
      x: 700, y: 600, yDistance: -WHEEL.speed * WHEEL.seconds, speed: WHEEL.speed, gestureSourceType: 'mouse', preventFling: true,
    });
  const results = [];
  for (const [place, share] of [['at the newest', 0], ['in the middle', 0.5], ['where more is loaded', 0.995]]) {
    await page.evaluate((share) => window.scrollTo(0, document.documentElement.scrollHeight * share), share);
    await page.waitForTimeout(500);
    results.push([`wheel ${place}`, await frames(page, wheel)]);
  }
  await page.evaluate(() => window.scrollTo(0, 0));
  await page.waitForTimeout(500);
  const drag = () =>
    page.evaluate((lasts) => new Promise((resolve) => {
      const begun = performance.now();
      const [from, way] = [scrollY, document.documentElement.scrollHeight - innerHeight];
      const step = () => {
        const share = Math.min(1, (performance.now() - begun) / lasts);
        window.scrollTo(0, from + way * share);
        if (share < 1) requestAnimationFrame(step);
        else resolve();
      };
      step();
    }), DRAG_MS);
  results.push([`scroll bar over all ${await rows()} rows in ${DRAG_MS / 1_000} s`, await frames(page, drag)]);
  await context.close();
  const lines = results.map(([name, { fps, blank, longest }]) => `${name}: ${fps.toFixed(1)}/s, ${blank} frames without rows, longest ${ms(longest)}`);
  tell('ui_scroll_fps', Math.min(...results.map(([, { fps }]) => fps)), lines.join('; '));
}

const text = (key, value) => ({ key, value: { stringValue: value } });

/** Lines of a fleet that are being written now; each says when, and its number. */
function lines(word, from, to) {
  const logRecords = [];
  for (let number = from; number < to; number += 1) {
    const now = Date.now();
    logRecords.push({
      timeUnixNano: `${now}000000`, severityNumber: number % 50 === 0 ? 17 : 9,
      body: { stringValue: `${word} ${number} at ${now}: order ${number * 7919} confirmed in ${number % 97} ms` },
      attributes: [text('http.route', '/orders/{id}'), text('user.id', `user-${number % 1000}`), text('thread.name', `worker-${number % 16}`)],
    });
  }
  return { resourceLogs: [{ resource: { attributes: [text('service.name', 'orders'), text('host.name', 'node-07')] }, scopeLogs: [{ logRecords }] }] };
}

/** Sends lines at a rate while a page follows them, and says how the page did. */
async function follow(rate) {
  const word = `followed${rate}`;
  const { page, context } = await open(`/ui/logs?since=15m&follow=1&q=${word}`);
  await page.getByText('streaming').first().waitFor();
  await page.waitForLoadState('domcontentloaded');
  await page.evaluate(() => {
    const seen = { late: 0, still: 0 };
    let last = performance.now();
    const look = () => {
      const now = performance.now();
      seen.still = Math.max(seen.still, now - last);
      last = now;
      const written = / at (\d+):/.exec(document.querySelector('.log li')?.textContent ?? '')?.[1];
      if (written && !window.isOver) seen.late = Math.max(seen.late, Date.now() - Number(written));
      requestAnimationFrame(look);
    };
    window.seen = seen;
    requestAnimationFrame(look);
  });
  const all = Math.min(TAIL_LINES, rate * TAIL_SECONDS);
  const begun = Date.now();
  const requests = [];
  for (let sent = 0; sent < all; ) {
    const due = Math.min(all, Math.ceil(((Date.now() - begun) * rate) / 1_000));
    if (due > sent) {
      requests.push(fetch(`${otlp}/v1/logs`, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(lines(word, sent, due)) }));
      sent = due;
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  const sending = Date.now() - begun;
  for (const response of await Promise.all(requests)) if (!response.ok) throw new Error(`the server answered ${response.status}`);
  await page.evaluate(() => { window.isOver = true; });
  const isWhole = () => page.evaluate((all) => document.querySelector('.log li')?.getAttribute('aria-setsize') === String(all) && !document.querySelector('.log .gap'), all);
  let waited = Date.now();
  while (!(await isWhole()) && Date.now() - waited < TAIL_LATE_MS) await page.waitForTimeout(20);
  waited = Date.now() - waited;
  const result = { ...(await page.evaluate(() => window.seen)), isWhole: await isWhole(), reached: (all * 1_000) / sending };
  await context.close();
  return { ...result, isCalm: result.isWhole && result.late <= TAIL_LATE_MS && result.still <= TAIL_STILL_MS };
}

async function tail() {
  let best = 0;
  const results = [];
  for (const rate of TAIL_RATES) {
    const { late, still, isWhole, reached, isCalm } = await follow(rate);
    results.push(`${reached.toFixed(0)}/s: ${isWhole ? 'all came' : 'not all came in time'}, newest line at most ${late} ms old, longest frame ${ms(still)}`);
    if (!isCalm) break;
    best = reached;
  }
  tell('ui_tail_lines_per_s', best, results.join('; '));
}

async function waterfall() {
  const times = [];
  for (let number = 0; number < LOADS; number += 1) {
    const { page, context, rows } = await load(`/ui/trace/${trace}`, '.spans li');
    times.push(rows);
    const drawn = await page.locator('.spans li').first().getAttribute('aria-setsize');
    if (drawn !== String(spans)) throw new Error(`the waterfall has ${drawn} spans and not ${spans}`);
    await context.close();
  }
  tell('ui_trace_10k_ms', percentile(times, 95), told(times));
}

/** It adds the demo to the store, so it comes last. */
async function coldFinding() {
  execFileSync(binary, ['demo', '--once', '--incident', 'slow-tenant', '--url', web], { stdio: 'ignore' });
  const times = [];
  for (let number = 0; number < POOR_LOADS; number += 1) {
    const { context, rows } = await load('/ui/services', '.finding h1', POOR);
    times.push(rows);
    await context.close();
  }
  tell('ui_cold_finding_ms', percentile(times, 50), `the finding on Services, nothing cached, 800 kbit/s and 300 ms: ${told(times)}`);
}

let failed = 0;
for (const measure of [firstPage, searches, scrolling, tail, waterfall, coldFinding]) {
  try {
    await measure();
  } catch (error) {
    failed += 1;
    console.error(`${measure.name}: ${error instanceof Error ? error.message : error}`);
  }
}
await browser.close();
process.exitCode = failed === 0 ? 0 : 1;
