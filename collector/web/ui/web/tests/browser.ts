// Opens the page as people do, and notes what must not happen meanwhile: errors, requests to other hosts, broken policies.
import { chromium, type Browser, type BrowserContext, type Page } from 'playwright-core';
import { existsSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { expect } from 'vitest';

/** The address of the server under test, set by the program that starts it. */
export const WEB = wanted('OUTRIGGER_WEB');
/** Empty for tests that send nothing. */
export const OTLP = process.env.OUTRIGGER_OTLP ?? '';

export function wanted(name: string): string {
  const value = process.env[name];
  if (!value) throw new Error(`${name} must say where the server is, such as http://127.0.0.1:7070`);
  return value;
}

const PATHS = [process.env.CHROMIUM, '/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'];

export async function launch(): Promise<Browser> {
  const executablePath = PATHS.find((path) => path && existsSync(path));
  if (!executablePath) throw new Error('these tests need Chromium: apt-get install chromium, or CHROMIUM=/path/to/it');
  // Chromium refuses its sandbox to root.
  return chromium.launch({ executablePath, chromiumSandbox: process.getuid?.() !== 0 });
}

export interface Look {
  theme?: 'light' | 'dark';
  language?: 'en' | 'ko';
  width?: number;
  /** Another server than the usual one. */
  server?: string;
}

export interface Opened {
  page: Page;
  context: BrowserContext;
  /** What went wrong since the page was opened. */
  troubles: string[];
}

export async function open(
  browser: Browser,
  path: string,
  { theme = 'light', language = 'en', width = 1440, server = WEB }: Look = {},
): Promise<Opened> {
  const context = await browser.newContext({
    viewport: { width, height: 900 },
    colorScheme: theme,
    locale: language === 'ko' ? 'ko-KR' : 'en-US',
    timezoneId: 'Asia/Seoul',
    permissions: ['clipboard-read', 'clipboard-write'],
  });
  const page = await context.newPage();
  const troubles: string[] = [];
  page.on('console', (message) => {
    // A refused query is expected here, but browsers log every status of 400 and above.
    if (message.type() === 'error' && !/status of 4\d\d/.test(message.text())) troubles.push(message.text());
  });
  page.on('pageerror', (error) => troubles.push(error.message));
  page.on('dialog', (dialog) => {
    troubles.push(`dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  page.on('request', (request) => {
    if (!request.url().startsWith(server) && !/^(?:data|blob):/.test(request.url()))
      troubles.push(`asked another host: ${request.url()}`);
  });
  await page.goto(server + path);
  return { page, context, troubles };
}

const AXE = createRequire(import.meta.url).resolve('axe-core/axe.min.js');

/** A rule of WCAG 2.2, which axe-core leaves off by default. */
export const TARGET_SIZE = { 'target-size': { enabled: true } };

/** What people with a screen reader, a keyboard or weak eyes would stumble over. */
export async function accessibility(page: Page, rules = {}): Promise<string[]> {
  // The policy of the page lets no inline script in; a debugger's evaluation is not bound by it.
  const { readFile } = await import('node:fs/promises');
  await page.evaluate(await readFile(AXE, 'utf8'));
  const found = await page.evaluate(async (rules) => {
    const { axe } = window as unknown as {
      axe: {
        run: (
          options: object,
        ) => Promise<{ violations: { id: string; nodes: { target: unknown; failureSummary?: string }[] }[] }>;
      };
    };
    return (await axe.run({ resultTypes: ['violations'], rules })).violations;
  }, rules);
  return found.map(
    ({ id, nodes }) =>
      `${id}: ${nodes
        .slice(0, 3)
        .map((node) => `${JSON.stringify(node.target)} ${node.failureSummary ?? ''}`)
        .join(' | ')}`,
  );
}

/**
 * Checks a page for accessibility in both languages, both themes and on a narrow screen. With `PICTURES` naming a folder, it keeps the
 * pictures that docs/findings.md shows: `NAME-en.webp` and `NAME-ko.webp`. `there` is the last thing that the page loads.
 */
export async function keepPictures(browser: Browser, name: string, url: string, there: string): Promise<void> {
  const { origin, pathname, search } = new URL(url);
  for (const look of [
    { language: 'en' },
    { language: 'ko', theme: 'dark' },
    { language: 'ko', width: 400 },
  ] satisfies Look[]) {
    const { page, context, troubles } = await open(browser, pathname + search, { ...look, server: origin });
    await page.locator(there).first().waitFor();
    await page.waitForLoadState('networkidle');
    if (process.env.PICTURES && !('width' in look)) {
      const { data } = await (
        await context.newCDPSession(page)
      ).send('Page.captureScreenshot', { format: 'webp', quality: 85 });
      writeFileSync(`${process.env.PICTURES}/${name}-${look.language}.webp`, Buffer.from(data, 'base64'));
    }
    const sideways = await page.evaluate(
      () => document.documentElement.scrollWidth > document.documentElement.clientWidth,
    );
    expect([await accessibility(page), troubles, sideways], `${name} ${JSON.stringify(look)}`).toEqual([[], [], false]);
    await context.close();
  }
}
