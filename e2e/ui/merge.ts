/** The three buttons, in the order of their numbers. */
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { until } from '../support/until.ts';
import { press, rowsOf, screenshot } from './browser.ts';

/** @param sign a text that the page has only while the link is down */
export async function provokeMerge(page: Page, name: string, sign: string): Promise<void> {
  /** The fields at the first and at the last place. */
  const fields = async (): Promise<string[]> =>
    (await rowsOf(page, 'Try a merge')).map((row) => `${row[0]}: ${row[1]}, ${row.at(-1)}`);
  await press(page, 'Disconnect');
  await press(page, 'Edit on both sides');
  await page.getByText(sign).last().waitFor();
  await until('each side has its own edit', 60, async () => {
    assert.deepEqual(await fields(), ['banner: Summer sale, Welcome', 'discount: 10%, 5%', 'tills: 2, 3']);
    return true;
  });
  await screenshot(page, `${name}-apart`);
  await press(page, 'Reconnect');
  await until('both sides have the merge, and the lost edit is shown', 90, async () => {
    const [[path, lost, kept] = [], ...others] = await rowsOf(page, 'Conflicts');
    assert.deepEqual([path, [lost, kept].sort(), others], ['data/discount', ['10%', '5%'], []]);
    assert.deepEqual(await fields(), [
      'banner: Summer sale, Summer sale',
      `discount: ${kept}, ${kept}`,
      'tills: 3, 3',
    ]);
    return (await page.getByText(sign).count()) === 0;
  });
  await screenshot(page, `${name}-merged`);
}
