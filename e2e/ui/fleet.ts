/** The page of `edgestore fleet dev`, whose hub then gets 1,000 more sites. */
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { localTarget } from '../../datastore/cli/ui/demo.ts';
import { withKv } from '../../datastore/cli/ui/kv.ts';
import { addSite } from '../../datastore/fleet/hub/sites.ts';
import { nodeClock } from '../../datastore/host/node-clock.ts';
import { nodeRandom } from '../../datastore/host/node-random.ts';
import { edgestoreMain } from '../support/edgestore.ts';
import { step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { pageAddress } from './address.ts';
import { rowsOf, screenshot } from './browser.ts';
import { planDemo, startCommand } from './commands.ts';
import { provokeMerge } from './merge.ts';

const SITES = 1_000;

export async function useFleet(open: (address: string) => Promise<Page>): Promise<void> {
  await using dir = TempDir.create('ui-fleet');
  const [endpoint = ''] = await planDemo(dir.path);
  const hub = { ...localTarget(Number(endpoint.split(':')[1])), timeoutMs: 120_000 };
  await using dev = startCommand(dir, edgestoreMain(), ['fleet', 'dev', `--data-dir=${dir.path}`]);
  const page = await open(await pageAddress(dev));

  await step('the buttons lead to a merge between hub and site', () =>
    provokeMerge(page, 'fleet', '1 of 2 sites are connected'),
  );

  await step('a rollout is shown with its state', async () => {
    const object = (kind: string, metadata: object): Buffer =>
      Buffer.from(JSON.stringify({ kind, apiVersion: 'v1', metadata: { ...metadata, uid: kind } }));
    const writes = [
      { key: '/registry/namespaces/fleet--shop', value: object('Namespace', { name: 'fleet--shop' }) },
      {
        key: '/registry/configmaps/fleet--shop/menu',
        value: object('ConfigMap', { name: 'menu', namespace: 'fleet--shop' }),
      },
    ];
    await withKv(hub, (kv) => kv.txn({ writes }));
    await page.getByText('complete: 2 ready').waitFor();
  });

  await step('one site among 1,000 is found by its name and label', async () => {
    await withKv(hub, (kv) => {
      const store = { kv, prefix: '/registry/', clock: nodeClock, random: nodeRandom };
      return Promise.all(
        Array.from({ length: SITES }, (_, i) =>
          addSite(store, `shop-${i}`, { region: `r${i % 10}` }, 60_000),
        ),
      );
    });
    await page.getByText(`Show all ${SITES + 2} sites`).waitFor();
    await screenshot(page, 'fleet');
    await page.getByRole('searchbox').fill('shop-73 region=r8');
    await until('only that site is listed', 30, async () => {
      assert.deepEqual(
        (await rowsOf(page, 'Fleet')).map(([name]) => name),
        ['shop-738'],
      );
      return true;
    });
  });
  await page.close();
}
