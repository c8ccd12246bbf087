// Opens pages of the web UI in Chromium, for the benchmarks that measure pages.
//
// Each line of the input is a URL. Each line of the output lists the API requests that the page made, as JSON.
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

// A page is complete when it has had no request in flight for this long.
const QUIET_MS = 600;
const TIMEOUT_MS = 1_500_000;
const BROWSERS = [process.env.CHROMIUM, '/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'];

const { chromium } = createRequire(new URL('../../collector/web/ui/web/', import.meta.url))('playwright-core');

// Returns why a response is not a complete result, or null.
async function problemOf(response) {
  const text = await response.text();
  if (!response.ok()) return `${response.status()} ${text.slice(0, 300)}`;
  return /"cut_short":"\w+"/.exec(text)?.[0] ?? null;
}

async function visit(page, url) {
  const requests = [];
  let inFlight = 0;
  let busyAt = Date.now();
  const watch = async (request) => {
    const begun = Date.now();
    inFlight += 1;
    // The page aborts the requests that it no longer needs.
    const problem = await request
      .response()
      .then(problemOf)
      .catch((error) => (request.failure()?.errorText === 'net::ERR_ABORTED' ? null : String(error)));
    inFlight -= 1;
    busyAt = Date.now();
    const { pathname, search } = new URL(request.url());
    if (pathname.startsWith('/api/'))
      requests.push({ target: pathname + search, body: request.postData(), took_ms: busyAt - begun, problem });
  };
  const crashed = (error) => requests.push({ target: url, body: null, took_ms: 0, problem: String(error) });
  page.on('pageerror', crashed);
  page.on('request', watch);
  await page.goto(url, { timeout: TIMEOUT_MS });
  const deadline = Date.now() + TIMEOUT_MS;
  do {
    if (Date.now() > deadline) throw new Error(`${url} is still loading`);
    await sleep(QUIET_MS / 2);
    // On a busy machine, drawing one result may delay the next request.
    await page.evaluate(() => new Promise((resolve) => requestIdleCallback(resolve, { timeout: 5000 })));
  } while (inFlight > 0 || Date.now() - busyAt < QUIET_MS);
  page.off('request', watch);
  page.off('pageerror', crashed);
  await page.goto('about:blank');
  return requests;
}

const executablePath = BROWSERS.find((path) => path && existsSync(path));
// Chromium refuses its sandbox to root.
const browser = await chromium.launch({ executablePath, chromiumSandbox: process.getuid?.() !== 0 });
const context = await browser.newContext({ viewport: { width: 1440, height: 2000 }, reducedMotion: 'reduce' });
const page = await context.newPage();
for await (const url of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await visit(page, url)));
}
await browser.close();
