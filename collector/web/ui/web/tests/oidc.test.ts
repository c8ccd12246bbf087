// Signing in by OpenID Connect: a real provider and its login form, a collector behind a proxy that ends TLS, and pages of other sites.
// The collector is started here, because the tests restart it. The server of OUTRIGGER_WEB has its bridges and the files of the page.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request as httpRequest } from 'node:http';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { accessibility, keepPictures, launch, WEB } from './browser';
import { certify, CLIENT_SECRET, IdentityProvider, listen } from './identity-provider';
import { freePort, PREFIX, startNginx } from './nginx';

const { OUTRIGGER_BIN = '', OUTRIGGER_CACHE = '', OUTRIGGER_QUEUE = '', OUTRIGGER_TOKEN = '' } = process.env;
const ROLES = [
  { groups: ['on-call'], scopes: ['query', 'edit', 'cache', 'queue'] },
  { groups: ['audit'], scopes: ['query'], tenants: ['bank'] },
];
const SEARCH = '/api/v1/logs/search';
const TIMEOUT = { timeout: 60_000, interval: 100 };

const dir = mkdtempSync(`${tmpdir()}/oidc-`);
const tls = certify(dir);
const proxy = createServer(tls, (request, response) => {
  const target = request.url?.startsWith('/ui/') ? WEB : web;
  const headers = target === WEB ? {} : request.headers;
  // A new connection each time, since the server may close an idle one just as it is reused.
  const onward = httpRequest(target + request.url, { method: request.method, headers, agent: false }, (result) => {
    response.writeHead(result.statusCode ?? 502, result.headers).flushHeaders();
    result.on('error', () => response.destroy()).pipe(response);
  });
  response.on('close', () => onward.destroy());
  request.pipe(onward.on('error', () => response.destroy()));
});
/** Another site: a chat, or an attacker's page. It shows the HTML in its query. */
const elsewhere = createServer(tls, (request, response) => {
  response.writeHead(200, { 'content-type': 'text/html' }).end(decodeURIComponent(request.url?.split('?')[1] ?? ''));
});
let browser: Browser;
let provider: IdentityProvider;
let collector: ChildProcess | undefined;
let [site, siteWithPath, web, printed, otherPort] = ['', '', '', '', 0];

async function stopCollector(): Promise<void> {
  if (collector?.kill()) await once(collector, 'exit');
}

/** Starts the collector anew, on all addresses and without any token. */
async function startCollector(oidc: object = {}): Promise<void> {
  await stopCollector();
  const anyPort = { listen: '127.0.0.1:0' };
  const bridge = (url: string) => [{ name: 'far', url, token_file: `${dir}/bridge.token` }];
  const client = {
    issuer: provider.issuer,
    ca_file: `${dir}/authority.pem`,
    client_id: 'RS256',
    client_secret_file: `${dir}/client.secret`,
  };
  writeFileSync(
    `${dir}/outrigger.yaml`,
    JSON.stringify({
      data_dir: `${dir}/data`,
      collector: {
        http: { listen: '0.0.0.0:0' },
        otlp: { grpc: anyPort, http: anyPort },
        bridges: { caches: bridge(OUTRIGGER_CACHE), queues: bridge(OUTRIGGER_QUEUE) },
        sign_in: { oidc: { name: 'Fleet', public_url: site, roles: ROLES, recheck: '1s', ...client, ...oidc } },
      },
    }),
  );
  printed = '';
  collector = spawn(OUTRIGGER_BIN, ['collector'], { cwd: dir });
  for (const stream of [collector.stdout, collector.stderr])
    stream?.on('data', (chunk) => {
      printed += chunk;
    });
  await vi.waitFor(() => expect(printed).toContain('sign in with Fleet'), TIMEOUT);
  web = `http://127.0.0.1:${/web UI, API +http:\/\/0\.0\.0\.0:(\d+)/.exec(printed)?.[1]}`;
}

async function newPage(): Promise<Page> {
  const context = await browser.newContext({ ignoreHTTPSErrors: true, locale: 'en-US' });
  // The provider's login form asks for a font.
  await context.route(/googleapis/, (route) => route.abort());
  return context.newPage();
}

async function logIn(page: Page, name: string): Promise<void> {
  await page.getByPlaceholder('Enter any login').fill(name);
  await page.getByPlaceholder('and password').fill('any');
  await page.getByRole('button', { name: 'Sign-in' }).click();
  await page.getByRole('button', { name: 'Continue' }).click();
}

async function signIn(name: string, groups: string[], page?: Page): Promise<Page> {
  provider.groups.set(name, groups);
  if (!page) await (page = await newPage()).goto(`${site}/ui/ingest`);
  await page.getByRole('button', { name: 'Sign in with Fleet' }).click();
  await logIn(page, name);
  await page.getByRole('button', { name: /Sign out|Sign in with/ }).waitFor();
  return page;
}

/** The status that the page's own request gets. */
function status(page: Page, path = SEARCH): Promise<number> {
  return page.evaluate(async (path) => (await fetch(path)).status, path);
}

async function expectEnd(page: Page, words: string): Promise<void> {
  await expect.poll(() => status(page), TIMEOUT).toBe(401);
  await page.reload();
  await page.getByText(words).waitFor();
}

beforeAll(async () => {
  writeFileSync(`${dir}/client.secret`, `${CLIENT_SECRET}\n`);
  writeFileSync(`${dir}/bridge.token`, OUTRIGGER_TOKEN);
  [site, otherPort] = [`https://outrigger.fleet.localhost:${await listen(proxy)}`, await listen(elsewhere)];
  siteWithPath = `https://tools.fleet.localhost:${await freePort()}${PREFIX}`;
  provider = new IdentityProvider(
    tls,
    [site, siteWithPath].map((url) => `${url}/api/v1/session/callback`),
  );
  await provider.start('userinfo');
  await startCollector();
  browser = await launch();
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.log(printed);
  provider.isAway = provider.hasQuirks = false;
  await Promise.all(browser.contexts().map((context) => context.close()));
});
afterAll(async () => {
  await browser?.close();
  await stopCollector();
  for (const server of [proxy, elsewhere, provider.server]) server.close().closeAllConnections();
  rmSync(dir, { recursive: true });
});

test('a link from a chat survives the sign-in, and the session survives a restart and ends with the group', async () => {
  const link = `${site}/ui/logs?q=level%3Aerror&since=6h`;
  const page = await newPage();
  const followLink = async () => {
    await page.goto(`https://chat.localhost:${otherPort}/?${encodeURIComponent(`<a href="${link}">look</a>`)}`);
    await page.getByText('look').click();
  };
  await followLink();
  await signIn('kim', ['on-call', 'audit'], page);
  await page.getByRole('navigation').getByText('kim@example.com').waitFor();
  expect(page.url()).toBe(`${link}&tenant=default`);
  expect(await page.context().cookies(site)).toMatchObject([
    { name: expect.stringMatching(/^__Host-/), httpOnly: true, secure: true, sameSite: 'Strict' },
  ]);
  const bridges = ['/api/v1/caches/far/overview', '/api/v1/queues/far/topics'];
  expect(await Promise.all(bridges.map((path) => status(page, path)))).toEqual([200, 200]);
  expect(await Promise.all([SEARCH, ...bridges].map((path) => status(page, `${path}?x-scope-orgid=bank`)))).toEqual([
    200, 403, 403,
  ]);
  // The collector's token for the bridge has the scope admin, which would show the namespaces of all tenants.
  const headers = { authorization: `Bearer ${OUTRIGGER_TOKEN}` };
  expect(await (await fetch(`${OUTRIGGER_CACHE}/v1/overview`, { headers })).text()).toContain('secret-of-bank');
  expect(await page.evaluate(async (path) => (await fetch(path)).text(), bridges[0] ?? '')).not.toContain(
    'secret-of-bank',
  );
  for (const shown of [{}, headers]) expect((await fetch(web + SEARCH, { headers: shown })).status).toBe(401);

  // Requests that arrive together share one recheck, or the provider would revoke the session.
  const issued = provider.refreshTokens.length;
  await expect
    .poll(async () => {
      expect(await Promise.all([1, 2, 3, 4].map(() => status(page)))).toEqual([200, 200, 200, 200]);
      return provider.refreshTokens.length;
    }, TIMEOUT)
    .toBeGreaterThan(issued + 1);
  const readable = readFileSync(`${dir}/data/sessions`, 'latin1') + printed;
  expect([CLIENT_SECRET, ...provider.refreshTokens].filter((secret) => readable.includes(secret))).toEqual([]);

  await startCollector();
  await followLink();
  await Promise.all([page.waitForResponse(/logs\/tail/), page.getByRole('button', { name: 'Live tail' }).click()]);
  provider.groups.set('kim', ['alumni']);
  await page.getByText('Your groups no longer give you access.').waitFor();
});

test('the sign-in is accessible in every look', async () => {
  await keepPictures(browser, 'sign-in', `${web}/ui/logs`, 'button.way');
});

test('a person without a role is told which groups were seen, and can use another account', async () => {
  const page = await signIn('lee', ['design', '<b>결제</b>']);
  expect(await page.getByRole('alert').innerText()).toMatch(
    /lee@example.com has no role assigned\.\s+Your groups: design, <b>결제<\/b>/,
  );
  expect(await accessibility(page)).toEqual([]);
  expect(await status(page)).toBe(401);
  await page.getByRole('button', { name: 'Use another account' }).click();
  await page.getByPlaceholder('Enter any login').waitFor();
});

test('pages on other ports, subdomains and sites cannot use the session, or sign a visitor in as someone else', async () => {
  const page = await signIn('park', ['on-call']);
  for (const host of ['outrigger.fleet.localhost', 'wiki.fleet.localhost', 'evil.localhost']) {
    await page.goto(`https://${host}:${otherPort}/?${encodeURIComponent(`<a href="${site}${SEARCH}">read</a>`)}`);
    const posted = page.waitForEvent('response', (response) => response.url().endsWith('/views'));
    await page.evaluate((site) => {
      void fetch(`${site}/api/v1/views`, {
        method: 'POST',
        mode: 'no-cors',
        credentials: 'include',
        body: '{"name":"x","path":"/ui/logs"}',
      }).catch(() => {});
    }, site);
    expect((await posted).status(), host).toBe(403);
    const [read] = await Promise.all([page.waitForResponse(site + SEARCH), page.getByText('read').click()]);
    expect(read.status(), host).toBe(401);
  }

  // The attacker signs in without the cookie that would finish it, and makes the victim open the provider's response.
  provider.groups.set('mallory', ['on-call']);
  const attacker = await newPage();
  await attacker.goto(`${site}/ui/ingest`);
  await attacker.getByRole('button', { name: 'Sign in with Fleet' }).click();
  await attacker.getByPlaceholder('Enter any login').waitFor();
  await attacker.context().clearCookies({ name: /-login-/ });
  const [result] = await Promise.all([attacker.waitForRequest(/session\/callback\?/), logIn(attacker, 'mallory')]);
  await attacker.getByText('started in another browser').waitFor();
  await page.goto(result.url());
  await page.getByRole('navigation').getByText('park@example.com').waitFor();
});

test('a session outlasts a provider that is away for the grace, waits for it after that, and ends with the account or the role', async () => {
  await startCollector();
  const [staying, leaving] = [await signIn('choi', ['on-call']), await signIn('jung', ['on-call'])];
  provider.isAway = true;
  await expect
    .poll(async () => [await status(staying), printed.includes('cannot verify a session')], TIMEOUT)
    .toEqual([200, true]);
  expect(await status(staying)).toBe(200);
  await startCollector({ grace: '1s' });
  await expect.poll(() => status(staying), TIMEOUT).toBe(503);
  provider.groups.delete('jung');
  provider.isAway = false;
  await expect.poll(() => status(staying), TIMEOUT).toBe(200);
  await expectEnd(leaving, 'Your identity provider has ended this session.');
  await startCollector({ recheck: '1h', roles: ROLES.slice(1) });
  expect(await status(staying)).toBe(401);
});

test('other signatures, a public client, roles by address, no refresh token, and new keys', async () => {
  await startCollector({ client_id: 'PS256' });
  const page = await signIn('kang', ['on-call']);
  expect(await status(page)).toBe(200);
  provider.groups.set('kang', []);
  await expectEnd(page, 'Your groups no longer give you access.');

  await startCollector({
    client_id: 'EdDSA',
    client_secret_file: null,
    roles: [{ emails: ['@example.com'], scopes: ['query'] }],
  });
  expect(await status(await signIn('cho', []))).toBe(200);
  await startCollector({ client_id: 'ES256' });
  expect(await status(await signIn('yoon', ['on-call']))).toBe(200);
  await provider.start('id_token');
  await new Promise((resolve) => setTimeout(resolve, 1000));
  expect(await status(await signIn('jang', ['on-call']))).toBe(200);
});

test('an address that only userinfo verifies counts, and a refusal in other words ends the session without logging its token', async () => {
  await provider.start('id_token');
  provider.hasQuirks = true;
  await startCollector({ roles: [{ emails: ['han@example.com'], scopes: ['query'] }] });
  const page = await signIn('han', []);
  expect(await status(page)).toBe(200);
  expect(printed).toMatch(/signed in.*subject\W+han\b/);
  provider.groups.delete('han');
  await expectEnd(page, 'Your identity provider has ended this session.');
  expect(printed).toContain('no such token');
  expect(provider.refreshTokens.filter((secret) => printed.includes(secret))).toEqual([]);
});

test('a link survives the sign-in below a path of nginx', async () => {
  await startCollector({ public_url: siteWithPath });
  await startNginx(Number(new URL(siteWithPath).port), web, dir);
  const [page, link] = [await newPage(), `${siteWithPath}/ui/service/cart?since=6h`];
  const requested: string[] = [];
  page.on('request', (request) => requested.push(request.url()));
  await page.goto(link);
  await signIn('seo', ['on-call'], page);
  await page.getByRole('navigation').getByText('seo@example.com').waitFor();
  expect(page.url()).toBe(link);
  expect(requested.filter((url) => url.includes('//tools.') && !url.startsWith(`${siteWithPath}/`))).toEqual([]);
});

test('a wrong issuer and an untrusted provider are explained', async () => {
  const page = await newPage();
  for (const [oidc, words] of [
    [{ issuer: `${provider.issuer}/` }, 'reports the issuer'],
    [{ ca_file: null }, 'certificate'],
  ] as const) {
    await startCollector(oidc);
    await page.goto(`${site}/ui/ingest`);
    await page.getByRole('button', { name: 'Sign in with Fleet' }).click();
    await page.getByRole('alert').getByText(words).waitFor();
  }
});
