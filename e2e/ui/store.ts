/** The page of `npm start`, and that of the compiled `edgestore ui` for the same replicas. */
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { alarmAdvice } from '../../datastore/base/alarm-table.ts';
import { writeProgram } from '../../hack/build/program.ts';
import { ROOT } from '../support/edgestore.ts';
import { fetch } from '../support/fetch.ts';
import { step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { fetchOverview, pageAddress } from './address.ts';
import { press, rowsOf, screenshot } from './browser.ts';
import { planDemo, startCommand } from './commands.ts';
import { provokeMerge } from './merge.ts';

const MARKUP = '<img src=x onerror=alert(1)>';

async function call(
  endpoint: string,
  path: string,
  request: object,
): Promise<{ header: { member_id: string } }> {
  const response = await fetch(`http://${endpoint}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(request),
  });
  assert.equal(response.status, 200);
  return (await response.json()) as never;
}

const secret = (password: string): string =>
  JSON.stringify({
    kind: 'Secret',
    apiVersion: 'v1',
    metadata: { name: 'db', uid: 'u' },
    data: { password },
  });

export async function useStore(open: (address: string) => Promise<Page>): Promise<void> {
  await using dir = TempDir.create('ui');
  const endpoints = await planDemo(dir.path);
  await using dev = startCommand(dir, `${ROOT}/datastore/main.ts`, ['dev', `--data-dir=${dir.path}`]);
  const demo = await open(await pageAddress(dev));

  await step('three buttons lead to a merge', () => provokeMerge(demo, 'store', 'down, lag'));

  await step('keys and values stay text, and those of a Secret do not reach the browser', async () => {
    await press(demo, 'Disconnect');
    await demo.getByText('down, lag').last().waitFor();
    for (const i of [0, 2]) {
      const values = { [MARKUP]: `${MARKUP}${i}`, '/registry/secrets/a/db': secret(`hunter2${i}`) };
      for (const [key, value] of Object.entries(values))
        await call(endpoints[i]!, 'kv/put', { key: btoa(key), value: btoa(value) });
    }
    await press(demo, 'Reconnect');
    for (const text of [MARKUP, `${MARKUP}0`, `${MARKUP}2`, 'hidden, because it is secret'])
      await demo.getByText(text, { exact: true }).first().waitFor();
    assert.equal(await demo.locator('img').count(), 0);
    assert.doesNotMatch(JSON.stringify(await fetchOverview(demo.url())), /hunter2/);
  });
  await demo.close();

  writeProgram(ROOT, dir.join('program'));
  await using ui = startCommand(dir, dir.join('program/edgestore.js'), [
    'ui',
    `--endpoints=${endpoints.join()}`,
  ]);
  const page = await open(await pageAddress(ui));

  await step('the compiled command shows an alarm with its remedy, and has no buttons', async () => {
    const memberID = (await call(endpoints[0]!, 'maintenance/status', {})).header.member_id;
    await call(endpoints[0]!, 'maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE', memberID });
    await page.getByText(alarmAdvice('NOSPACE').remedy).waitFor();
    assert.equal(await page.getByRole('button').count(), 0);
  });

  await step('a replica that was killed is not shown as ready', async () => {
    process.kill(Number(/n2 .* pid (\d+)/.exec(dev.log())![1]), 'SIGKILL');
    await until('its state is unknown', 60, async () =>
      (await rowsOf(page, 'Replicas')).some(([name, state]) => name === 'n2' && state === 'unknown'),
    );
    await page.emulateMedia({ colorScheme: 'dark' });
    await screenshot(page, 'trouble');
  });

  await step('the page says so when its command has ended', async () => {
    assert.deepEqual(await ui.stop(), { code: 0, signal: null });
    assert.match(await page.getByRole('alert').innerText(), /^Not up to date/);
  });
  await page.close();
}
