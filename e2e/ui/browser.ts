/** Headless Chromium, from $CHROMIUM or from $PATH. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium, type Browser, type Page } from 'playwright-core';
import { REPORTS } from '../support/reports.ts';

export function launchBrowser(): Promise<Browser> {
  const onPath = (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, 'chromium'));
  const executablePath = process.env['CHROMIUM'] ?? onPath.find((path) => existsSync(path));
  if (executablePath === undefined) throw new Error('chromium is not on PATH; set $CHROMIUM');
  const offline = '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1';
  return chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic', offline] });
}

/** @param faults gets the page's errors, and its requests to anything but its own server */
export async function openPage(browser: Browser, address: string, faults: string[]): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1160, height: 560 }, deviceScaleFactor: 1.5 });
  page.setDefaultTimeout(60_000);
  page.on('pageerror', (error) => faults.push(error.message));
  page.on('request', (request) => {
    if (new URL(request.url()).origin !== new URL(address).origin) faults.push(request.url());
  });
  await page.goto(address);
  return page;
}

/** The cells of all tables in a section. */
export const rowsOf = async (page: Page, section: string): Promise<string[][]> =>
  (await page.getByRole('region', { name: section }).locator('tbody tr').allInnerTexts()).map((row) =>
    row.split('\t').map((cell) => cell.trim()),
  );

export const press = (page: Page, name: string): Promise<void> => page.getByRole('button', { name }).click();

export const screenshot = (page: Page, name: string): Promise<unknown> =>
  page.screenshot({ path: join(REPORTS, `ui-${name}.png`), fullPage: true });
