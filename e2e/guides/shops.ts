/**
 * The set-ups of `edgestore site` for one shop, on machines whose power is cut.
 *
 *   node e2e/guides/shops.ts [--only PATTERN] [--show]
 */
import { parseArgs } from 'node:util';
import { isolate } from '../robustness/slow-links/network.ts';
import { runOnly, step } from '../support/steps.ts';
import { awaitSafe, inShop, reboot } from './shop-actions.ts';
import { addressOf, type Host, type Shop } from './shop.ts';
import { joinSite, untilPrints } from './site.ts';
import { runTwoCells } from './two-cells.ts';
import { runTwoMachines } from './two-machines.ts';

const { values } = parseArgs({
  options: { only: { type: 'string' }, show: { type: 'boolean', default: false } },
});
isolate();
runOnly(values.only);

/** Cuts the power of a. The apiserver of b must take writes, and its status must know that b is needed now. */
async function loseFirstMachine(shop: Shop): Promise<void> {
  await shop.cutPower('a');
  await untilPrints(shop.at('b'), 'edgestore site status', /disconnected +unknown +yes\nb .* ready +no: /);
}

async function switchOn(shop: Shop, host: Host): Promise<void> {
  await reboot(shop, host);
  await shop.plugIn(host);
}

await step('docs/guides/two-machines.md', () => runTwoMachines(values.show));
await step('two cells', runTwoCells);

await step('a group of three', () =>
  inShop(['a', 'b', 'c'], async (shop) => {
    await joinSite(shop.at('a'), 'init --group shop', shop.at('b'));
    await untilPrints(shop.at('b'), 'edgestore site status', /no quorum.*no quorum.*needs three machines/s);
    await joinSite(shop.at('b'), 'invite', shop.at('c'));
    await awaitSafe(shop, 'a', 'b', 'c');
    await loseFirstMachine(shop);
    await shop.unpack('a');
    await joinSite(shop.at('c'), 'invite', shop.at('a'));
    await awaitSafe(shop, 'a');
  }),
);

await step('a hub is the witness, until a third machine takes its place', () =>
  inShop(['a', 'b', 'c', 'witness'], async (shop) => {
    const hub = shop.at('witness');
    await hub.mustRun(
      'edgestore fleet hub -- --group hub --without-quorum=stop >/var/log/edgestore.log 2>&1 &',
    );
    await untilPrints(hub, 'edgestore fleet add shop >/etc/shop.token && echo added', /^added$/m);
    await hub.carry('/etc/shop.token', shop.at('a'));
    const fleet = `--fleet-hub wss://${addressOf('witness')}:2390 --fleet-token-file /etc/shop.token`;
    await joinSite(shop.at('a'), `init --group shop --witness hub ${fleet}`, shop.at('b'));
    await awaitSafe(shop, 'a', 'b');
    await loseFirstMachine(shop);
    await switchOn(shop, 'a');
    await awaitSafe(shop, 'a', 'b');

    for (const host of ['a', 'b'] as const) {
      await shop.at(host).mustRun('edgestore site apply --witness=');
      await shop.cutPower(host);
      await switchOn(shop, host);
      await untilPrints(shop.at(host), 'edgestore site status', /serving +ready/);
    }
    await joinSite(shop.at('a'), 'invite', shop.at('c'));
    await awaitSafe(shop, 'c');
    await shop.cut('witness', 'a', 'b', 'c');
    await loseFirstMachine(shop);
  }),
);
process.exit();
