// An operator who has never seen the page finds the causes of three incidents by clicks. Each has a server of its own, which holds nothing but
// the hour that `outrigger demo --incident NAME` sent.
import type { Browser, Page } from 'playwright-core';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { accessibility, keepPictures, launch, open, OTLP, TARGET_SIZE, wanted, WEB } from './browser';
import { pairs, send } from './shop.mjs';

const [SLOW_TENANT, MEMORY_LEAK, POISON_MESSAGE] = [
  WEB,
  wanted('OUTRIGGER_MEMORY_LEAK'),
  wanted('OUTRIGGER_POISON_MESSAGE'),
];
const DAY = 86_400_000;

let browser: Browser;
beforeAll(async () => {
  browser = await launch();
});
afterAll(() => browser?.close());

const shown = (page: Page, selector: string) =>
  expect.poll(async () => (await page.locator(selector).allInnerTexts()).join('\n'), { timeout: 60_000 });

/** The range that ends with the demo's data, so that its faults are ongoing however late a test runs. */
async function hourOn(server: string): Promise<string> {
  const { services } = (await (await fetch(`${server}/api/v1/services`)).json()) as {
    services: { service: string; last_time: string }[];
  };
  const end = Date.parse(services.find(({ service }) => service === 'gateway')?.last_time ?? '') + 1000;
  return `start=${new Date(end - DAY / 24).toISOString()}&end=${new Date(end).toISOString()}`;
}

/** Opens the start page and makes the one click that the finding offers. */
async function incidentOn(server: string, finding: RegExp, row = /./) {
  const opened = await open(browser, `/ui/?${await hourOn(server)}`, { server });
  const headline = async () =>
    (await opened.page.locator('.incidents tbody .suspect, .incidents td.headline a').allInnerTexts())
      .slice(0, 2)
      .join(': ');
  await expect.poll(headline, { timeout: 30_000 }).toMatch(finding);
  await shown(opened.page, '.services tbody tr:first-child').toMatch(row);
  await opened.page.locator('.incidents td.headline a').first().click();
  return opened;
}

test('one tenant is slow: the finding names it, and one click shows the slow query beside its span', async () => {
  const { page, context, troubles } = await incidentOn(
    SLOW_TENANT,
    /^checkout: GET \/invoices for tenant\.id=coral slow \(p95 [23](\.\d+)?s, was \d+(\.\d+)?ms\)$/,
  );
  await shown(page, '.facts').toMatch(/only tenant\.id=coral, \d+ traces; p95 \d+ ms for the rest[^]*slow query took/);
  await shown(page, '.pair .slow').toContain('SELECT invoices');
  await shown(page, '.pair .lines .w').toContain('SELECT * FROM invoices');
  await page.getByRole('link', { name: 'Find common attributes' }).click();
  await shown(page, '.finding h1').toMatch(/^tenant\.id=coral: .* of the selection \([^)]* spans\)/);
  // Without the finding, Traces leads to the same tenant.
  await page.goto(`${SLOW_TENANT}/ui/traces`);
  await page.getByRole('link', { name: 'Analyse slow spans' }).click();
  await shown(page, '.finding h1').toContain('tenant.id=coral');
  await keepPictures(browser, 'compare', page.url(), '.diff');
  expect(troubles).toEqual([]);
  await context.close();
});

test("a gateway's page names the limited client, and its refusals lead to as many requests", async () => {
  const { page, context, troubles } = await open(browser, `/ui/?${await hourOn(SLOW_TENANT)}`, { server: SLOW_TENANT });
  await page.locator('.services tbody').getByRole('link', { name: 'gateway', exact: true }).first().click();
  await shown(page, '.routes tbody tr:first-child').toMatch(/^GET \/products\/\{sku\}[^]*served \d[^]*rate-limited \d/);
  await page.locator('.clients tbody tr:first-child').getByRole('link', { name: '198.51.100.7' }).dblclick();
  await shown(page, '.gateway .narrowed').toContain('Routes show only the requests of 198.51.100.7.');
  await expect.poll(() => page.locator('.routes tbody tr').count()).toBe(1);
  await keepPictures(browser, 'gateway', page.url(), '.routes');
  const refused = page.locator('.clients a.denied');
  const search = new URL((await refused.getAttribute('href')) ?? '', SLOW_TENANT).searchParams;
  search.set('limit', '1000');
  const { records } = (await (await fetch(`${SLOW_TENANT}/api/v1/spans/search?${search}`)).json()) as {
    records: unknown[];
  };
  expect(await refused.innerText()).toBe(String(records.length));
  expect(troubles).toEqual([]);
  await context.close();
});

test('a release leaks memory: one click says so, and leads to the failures and the instances', async () => {
  const { page, context, troubles } = await incidentOn(
    MEMORY_LEAK,
    /^thumbs: out of memory: thumbs in thumbs-.* restarted \d times$/,
    /thumbs[^]*\d+ with no response/,
  );
  await shown(page, '.finding h1').toMatch(/^thumbs: out of memory: thumbs in thumbs-.* restarted 8 times/);
  await shown(page, '.facts').toContain('restarted 8 times');
  await page.locator('.related li', { hasText: '% errors in' }).getByRole('link').first().click();
  await shown(page, '.finding h1').toMatch(/^thumbs: .*% errors in .* since/);
  await shown(page, '.related li').toMatch(/^thumbs: out of memory[^]*\nthumbs: memory at/);
  await shown(page, '.facts').toMatch(
    /Deployment shop\/thumbs[^]*after version 3\.3\.0 was deployed[^]*restarted 8 times: out of memory; memory reached [\d.]+% of the 512 MiB limit/,
  );
  await page.locator('.pair li').first().waitFor();
  await keepPictures(browser, 'incident', page.url(), '.pair li');
  await page.getByRole('link', { name: 'View instances' }).click();
  await shown(page, '.instances tbody tr:first-child').toMatch(/3\.3\.0[^]*of 512 MiB[^]*\d, out of memory/);
  // A range across midnight has dates.
  await shown(page, '.neighbours').toMatch(/Callers (\d+ \w{3} )?\d\d:\d\d.*\s+gateway[^]*% errors/);
  await keepPictures(browser, 'service', `${MEMORY_LEAK}/ui/service/thumbs`, '.instances');
  expect(troubles).toEqual([]);
  await context.close();
});

test('the workload that runs out of memory comes first, and leads to its pod, its node and their records', async () => {
  const hour = await hourOn(MEMORY_LEAK);
  const { page, context, troubles } = await open(browser, `/ui/infrastructure?${hour}`, { server: MEMORY_LEAK });
  await shown(page, '.workloads tbody tr:first-child').toMatch(
    /^thumbs shop\s+out of memory[^]*\d, out of memory[^]*GiB/,
  );
  await shown(page, '.hosts tbody').toMatch(/node-1[^]*%[^]*gateway/);
  await keepPictures(browser, 'infrastructure', page.url(), '.workloads');
  await page.keyboard.press('/');
  await page.keyboard.type('thumb');
  await shown(page, '.workloads tbody th').toBe('thumbs shop');
  expect(new URL(page.url()).searchParams.get('q')).toBe('thumb');
  await page.locator('.workloads tbody th a').click();
  await shown(page, '.problems').toMatch(/^out of memory: thumbs in thumbs-/);
  await shown(page, '.recent-events').toContain('Back-off restarting failed container');
  await shown(page, '.plots .legend').toMatch(/…-[^]*limit/);
  expect(await accessibility(page, TARGET_SIZE)).toEqual([]);
  await page.locator('.pods tbody th a').first().click();
  await shown(page, '.containers tbody').toMatch(/^thumbs[^]*4, out of memory/);
  const pod = await page.locator('h1').innerText();
  // A span of the pod leads back to it, and a log record to its node.
  await page.locator('.recent-traces li a').first().click();
  await page.locator('.spans .name button', { hasText: 'GET /thumbnails' }).click();
  await shown(page, '.span h2').toContain('thumbs');
  await page.getByRole('link', { name: 'View pod' }).click();
  await shown(page, 'h1').toBe(pod);
  await page.goto(`${MEMORY_LEAK}/ui/logs?q=service:stock&${hour}`);
  await page.locator('.log .time').first().click();
  await page.getByRole('link', { name: /^Host node-\d$/ }).click();
  await shown(page, '.disks tbody').toMatch(/^\/\s+\d+%/);
  expect(troubles).toEqual([]);
  await context.close();
});

test('one order fails for ever: the finding names it, one click says why, and the copied link works tomorrow', async () => {
  const { page, context, troubles } = await incidentOn(POISON_MESSAGE, /^mail: .*% errors in process orders$/);
  await shown(page, '.facts').toMatch(/order\.id=88421[^]*the address has no postal code[^]*none in stored data/);
  await page.keyboard.press('y');
  const lines = (await page.evaluate(() => navigator.clipboard.readText())).split('\n');
  expect(lines.map((line) => line.split(':')[0])).toEqual([
    'mail',
    'Symptom',
    'Started',
    'Impact',
    'Evidence',
    'Last occurrence',
    'http',
  ]);
  const head = await page.locator('.finding h1').innerText();

  await page.clock.setFixedTime(Date.now() + DAY);
  await page.goto(lines.at(-1) ?? '');
  await shown(page, '.pair .lines').toContain('88421');
  expect(await page.locator('.finding h1').innerText()).toContain(head.split(' since')[0]);
  await page.goto(
    `${POISON_MESSAGE}/ui/incident/mail?at=2020-01-01T00:05:00Z&start=2020-01-01T00:00:00Z&end=2020-01-01T01:00:00Z`,
  );
  await page.getByText('Its spans may have expired').waitFor();
  expect(troubles).toEqual([]);
  await context.close();
});

test('a pod shows the figures of its own container, whatever else a cluster reports beside them', async () => {
  const MIB = 2 ** 20;
  const nanos = (minute: number) => `${Date.now() - (10 - minute) * 60_000 - 20_000}000000`;
  const of = (labels: object, values: (number | null)[]) =>
    ['a', 'b'].flatMap((prometheus_replica) =>
      values.flatMap((asDouble, minute) =>
        asDouble === null
          ? []
          : [
              {
                timeUnixNano: nanos(minute + 7),
                asDouble,
                attributes: pairs({
                  namespace: 'bank',
                  pod: 'ledger-0',
                  container: 'app',
                  prometheus_replica,
                  ...labels,
                }),
              },
            ],
      ),
    );
  const always = (labels: object, value: number) => of(labels, [value, value, value, value]);
  const metrics = Object.entries({
    container_memory_working_set_bytes: [
      // The killed container, the one that replaced it, and a cgroup within that.
      ...of({ name: 'old', id: '/pod/old' }, [500 * MIB, 510 * MIB]),
      ...['/pod/new', '/pod/new/init'].flatMap((id) => of({ name: 'new', id }, [null, null, 100 * MIB, 100 * MIB])),
      ...always({ container: '', id: '/pod' }, 900 * MIB),
      ...always({ container: 'shipper', name: 'beside' }, 30 * MIB),
      ...always({ namespace: 'staging', name: 'other' }, 700 * MIB),
    ],
    kube_pod_info: always({ container: '' }, 1),
    kube_pod_container_resource_limits: [
      ...always({ resource: 'memory' }, 512 * MIB),
      ...always({ resource: 'cpu' }, 2),
      ...always({ resource: 'memory', container: 'shipper' }, 64 * MIB),
    ],
    kube_pod_container_status_restarts_total: [...of({}, [0, 0, 1, 1]), ...of({ container: 'shipper' }, [0, 1, 2, 3])],
  }).map(([name, dataPoints]) => ({ name, gauge: { dataPoints } }));
  await send(OTLP, '/v1/metrics', {
    resourceMetrics: [{ resource: { attributes: pairs({ 'service.name': 'kubelet' }) }, scopeMetrics: [{ metrics }] }],
  });
  const resource = {
    attributes: pairs({ 'service.name': 'ledger', 'k8s.namespace.name': 'bank', 'k8s.pod.name': 'ledger-0' }),
  };
  await send(OTLP, '/v1/logs', {
    resourceLogs: [
      {
        resource,
        scopeLogs: [
          {
            logRecords: [
              { timeUnixNano: nanos(10), body: { stringValue: 'ready' }, attributes: pairs({ port: 8080 }) },
            ],
          },
        ],
      },
    ],
  });
  for (const [path, word] of [
    ['logs/search?q=service:ledger', 'ready'],
    ['query?query=kube_pod_container_status_restarts_total', 'shipper'],
  ]) {
    await expect.poll(async () => (await fetch(`${WEB}/api/v1/${path}`)).text(), { timeout: 20_000 }).toContain(word);
  }
  const { page, context, troubles } = await open(browser, '/ui/service/ledger');
  await shown(page, '.instances tbody tr').toMatch(/^ledger-0[^]*\s100 MiB of 512 MiB\s+–\s+1 [\d:]+$/);
  // A number that names a group is written as it is, in any column.
  await page.goto(`${WEB}/ui/logs?q=${encodeURIComponent('service=ledger | stats count() by service, port')}`);
  await shown(page, '.table tbody td:nth-child(2)').toBe('8080');
  expect(troubles).toEqual([]);
  await context.close();
});

test('an earlier occurrence is found also where it lies within the range', async () => {
  const now = Date.now();
  // The fault begins with a cell of time, since a single failure at the end of a calm cell counts as a stray.
  const begun = Math.floor(now / 600_000 - 1) * 600_000;
  const failures = Math.floor((now - 20 - begun) / 10_000) + 1;
  const spans = Array.from({ length: 1400 }, (_, back) => {
    const [time, id] = [now - back * 10_000, `a${back}`];
    const isBad = back < failures || (back > 900 && back < 960);
    return {
      traceId: id.padEnd(32, 'f'),
      spanId: id.padEnd(16, 'f'),
      name: 'GET /',
      kind: 2,
      startTimeUnixNano: `${time - 20}000000`,
      endTimeUnixNano: `${time}000000`,
      status: { code: isBad ? 2 : 0 },
    };
  });
  await send(OTLP, '/v1/traces', {
    resourceSpans: [{ resource: { attributes: pairs({ 'service.name': 'labels' }) }, scopeSpans: [{ spans }] }],
  });
  await expect
    .poll(async () => (await fetch(`${WEB}/api/v1/spans/search?q=service:labels&limit=1`)).text(), { timeout: 20_000 })
    .toContain('GET /');
  const { page, context } = await open(browser, '/ui/incident/labels?since=4h');
  await shown(page, '.facts').toMatch(new RegExp(`: ${failures} of \\d+ failed[^]*Last occurrence\\s+around`));
  await context.close();
});

test('statistics are drawn, sorted and exported, and a row leads to its records', async () => {
  const { page, context, troubles } = await open(
    browser,
    `/ui/logs?q=${encodeURIComponent('| stats count() by service, 5m')}`,
  );
  await page.locator('.chart canvas').waitFor();
  await shown(page, '.legend').toContain('checkout');
  await page.getByRole('link', { name: 'count()' }).click();
  await page.locator('[aria-sort=descending]').waitFor();
  const counts = (await page.locator('.table td.number').allInnerTexts()).map((count) =>
    Number(count.replaceAll(',', '')),
  );
  expect(counts).toEqual(counts.toSorted((a, b) => b - a));
  expect(await accessibility(page)).toEqual([]);
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Export as CSV' }).click(),
  ]);
  const rows = readFileSync(await download.path(), 'utf8')
    .trim()
    .split('\r\n');
  expect(rows[0]).toMatch(/^service,time \(.+\),count\(\)$/);
  expect(rows.length).toBe(counts.length + 1);
  // The first and the last step of the range are only partly in it.
  const times = rows.slice(1).map((row) => row.split(',')[1] ?? '');
  const whole = times.findIndex((time) => time !== times.toSorted()[0] && time !== times.toSorted().at(-1));
  await page.locator('.table tbody a').nth(whole).click();
  await shown(page, '.book .bar b').toBe(`${counts[whole]?.toLocaleString('en')} records`);
  expect(troubles).toEqual([]);
  await context.close();
});

test('a body of JSON is a tree whose fields filter and become columns', async () => {
  const logRecords = ['\\uc11c\\uc6b8', 'Busan'].map((city) => ({
    body: { stringValue: `{"msg":"shipped","to":{"city name":"${city}"}}` },
  }));
  await send(OTLP, '/v1/logs', {
    resourceLogs: [{ resource: { attributes: pairs({ 'service.name': 'parcels' }) }, scopeLogs: [{ logRecords }] }],
  });
  await expect
    .poll(
      async () => (await (await fetch(`${WEB}/api/v1/logs/search?q=service:parcels`)).text()).split('shipped').length,
      { timeout: 20_000 },
    )
    .toBeGreaterThan(2);
  const { page, context } = await open(browser, '/ui/logs?q=service:parcels');
  await page.locator('.log .time').last().click();
  const city = page.locator('.json .leaf', { hasText: '서울' });
  await city.hover();
  expect(await accessibility(page)).toEqual([]);
  await city.getByRole('button', { name: 'Add column' }).click();
  await shown(page, '.log .cell').toBe('Busan\n서울');
  await city.getByRole('button', { name: 'Exclude' }).click();
  await shown(page, '.log .cell').toBe('Busan');
  await context.close();
});

test('dragging over a waterfall zooms in, and back zooms out', async () => {
  const found = (await (await fetch(`${WEB}/api/v1/traces/search?q=service:payment&limit=1`)).json()) as {
    traces: { trace_id: string }[];
  };
  const { page, context } = await open(browser, `/ui/trace/${found.traces[0]?.trace_id}`);
  await page.locator('.spans li').first().waitFor();
  const all = await page.locator('.spans li').count();
  const { x = 0, y = 0, width = 0 } = (await page.locator('.spans .time').first().boundingBox()) ?? {};
  await page.mouse.move(x + width * 0.02, y + 8);
  await page.mouse.down();
  await page.mouse.move(x + width * 0.1, y + 8);
  await page.mouse.up();
  await page.getByRole('button', { name: 'Zoom out' }).waitFor();
  expect(await page.locator('.spans li').count()).toBeLessThan(all);
  await page.goBack();
  await expect.poll(() => page.locator('.spans li').count()).toBe(all);
  await context.close();
});

test('the service page charts the runtime by instance, and a link keeps the chosen instance', async () => {
  const { page, context, troubles } = await open(browser, `/ui/service/stock?${await hourOn(WEB)}`);
  const legend = (title: string) => `.plot:has(h3:text-is("${title}")) .legend`;
  await shown(page, legend('Heap')).toMatch(/^(?:stock-\S+\s+[\d.]+ MiB\s+){2}limit\s+448 MiB$/);
  await shown(page, legend('Connections in use')).toMatch(/limit\s+10$/);
  await shown(page, '.latency .legend').toMatch(/^p50\s+[\d.]+ ms\s+p95\s+[\d.]+ ms\s+p99\s+[\d.]+ ms$/);
  const rate = async () => Number(await page.locator('.operations tbody td:nth-child(3)').first().innerText());
  const ofAll = await rate();
  const name = await page.locator('.instances tbody a').first().innerText();
  await page.getByRole('link', { name, exact: true }).click();
  await page.reload();
  await shown(page, legend('Heap')).toMatch(new RegExp(`^${name}\\s+[\\d.]+ MiB\\s+limit\\s+448 MiB$`));
  expect(await rate()).toBeLessThan(0.7 * ofAll);
  expect(await accessibility(page)).toEqual([]);
  // Go's instrumentation has no metric for collections.
  await page.goto(`${WEB}/ui/service/cart`);
  await shown(page, '.runtime .unsent').toMatch(/^Time in GC[^]*go_gc_duration_seconds_sum[^]*client_golang/);
  expect(troubles).toEqual([]);
  await context.close();
});

test('while the findings do not answer, every page draws its charts', async () => {
  const { page, context, troubles } = await open(browser, '/ui/welcome');
  let held = 0;
  await page.route('**/api/v1/findings?*', () => void (held += 1));
  const bars = '.water path.calm[d^=M]';
  const pages = {
    '/services?': ['.map path[d^=M]', '.services svg'],
    '/service/stock?': [bars, '.latency canvas', '.operations svg', '.runtime canvas'],
    '/incident/stock?id=delay&': [bars],
    '/logs?': [bars],
    '/traces?': [bars],
    '/traces?order=slowest&': ['.durations path'],
    '/infrastructure/workload/stock?': ['.plots canvas'],
    '/metrics?q=process_memory_usage_bytes&': ['.chart canvas'],
  };
  const hour = await hourOn(WEB);
  for (const [path, charts] of Object.entries(pages)) {
    await page.goto(`${WEB}/ui${path}${hour}`);
    for (const chart of charts) await page.locator(chart).first().waitFor();
  }
  expect(held).toBeGreaterThan(0);
  expect(troubles).toEqual([]);
  await context.close();
});

test('a metric is compared with yesterday, and a second query gets a scale of its own', async () => {
  const points = (back: number, asDouble: number) =>
    [0, 1, 2].map((minute) => ({ timeUnixNano: `${Date.now() - back - (3 - minute) * 60_000}000000`, asDouble }));
  const metrics = [{ name: 'parcels.waiting', gauge: { dataPoints: [...points(DAY, 7), ...points(0, 42)] } }];
  await send(OTLP, '/v1/metrics', {
    resourceMetrics: [{ resource: { attributes: pairs({ 'service.name': 'parcels' }) }, scopeMetrics: [{ metrics }] }],
  });
  await expect
    .poll(async () => (await fetch(`${WEB}/api/v1/query?query=parcels_waiting`)).text(), { timeout: 20_000 })
    .toContain('"42"');
  const { page, context, troubles } = await open(browser, '/ui/service/parcels');
  await page.getByRole('main').getByRole('link', { name: 'Metrics' }).click();
  await shown(page, '.metrics tbody').not.toContain('process_memory');
  await page.getByRole('link', { name: 'parcels_waiting' }).click();
  await page.getByRole('button', { name: 'Yesterday' }).click();
  await shown(page, '.series tbody td').toBe('42\n42\n42\n42\n7');
  await page.getByRole('button', { name: 'Add query' }).click();
  await page.locator('.second .cm-focused').waitFor();
  await page.keyboard.insertText('sum(process_memory_usage_bytes) ');
  await page.keyboard.press('Enter');
  await shown(page, '.series tbody tr:last-child').toMatch(/right axis\s+[\d.]+ [MG]iB/);
  expect(await accessibility(page)).toEqual([]);
  expect(troubles).toEqual([]);
  await context.close();
});
