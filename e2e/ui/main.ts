/**
 * Uses the page of `edgestore ui` in Chromium. Screenshots go to dist/reports/.
 *
 *   node e2e/ui/main.ts
 */
import assert from 'node:assert/strict';
import { step } from '../support/steps.ts';
import { launchBrowser, openPage } from './browser.ts';
import { useFleet } from './fleet.ts';
import { useStore } from './store.ts';

const browser = await launchBrowser();
const faults: string[] = [];
try {
  for (const use of [useStore, useFleet]) await use((address) => openPage(browser, address, faults));
  await step('no page had an error, or asked another server', async () => assert.deepEqual(faults, []));
} finally {
  await browser.close();
}
