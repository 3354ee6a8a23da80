/** Two machines as cells: one loses power while it is offline, and then the other dies and is replaced. */
import assert from 'node:assert/strict';
import {
  addNode,
  awaitPod,
  awaitSafe,
  inShop,
  reboot,
  restartKubelet,
  startWorkload,
} from './shop-actions.ts';
import type { Host, Shop } from './shop.ts';
import { expectWrites, joinSite, startSite, startWriter, untilPrints } from './site.ts';

const WRITES_BEFORE_CUT = 50;
const AT_B = { nodeSelector: { cell: 'b' } };
const BRIEFLY = {
  key: 'node.kubernetes.io/unreachable',
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds: 5,
};

async function losePowerOffline(shop: Shop, acknowledged: string): Promise<void> {
  const workloadsAt = (host: Host): Promise<string> =>
    shop
      .at(host)
      .mustRun(
        'kubectl get nodes,pods -o custom-columns=NAME:.metadata.name,UID:.metadata.uid,NODE:.spec.nodeName',
      );
  await startWorkload(shop.at('b'), 'Deployment', 'shop', AT_B);
  await startWorkload(shop.at('b'), 'Deployment', 'untouched', AT_B);
  const before = await workloadsAt('b');
  await shop.unplug('b');
  await startWriter(shop.at('b'), acknowledged, 0, WRITES_BEFORE_CUT);
  await shop.cutPower('b');
  await reboot(shop, 'b');
  const b = shop.at('b');
  await untilPrints(
    b,
    'edgestore site status',
    /writes that are not here.*serving +ready +no: no other.*not safe/s,
  );
  await expectWrites(b, acknowledged);
  assert.equal(await workloadsAt('b'), before);

  await restartKubelet(b);
  await b.mustRun('kubectl delete pods -l app=shop');
  await awaitPod(b, 'shop');
  await startWorkload(b, 'Deployment', 'offline', AT_B);
  const offline = await workloadsAt('b');
  await shop.plugIn('b');
  await awaitSafe(shop, 'a', 'b');
  for (const host of ['a', 'b'] as const) {
    await untilPrints(
      shop.at(host),
      'kubectl get deployments',
      /offline +1\/1.*shop +1\/1.*untouched +1\/1/s,
    );
    await untilPrints(shop.at(host), 'kubectl get nodes', /\na +Ready.*\nb +Ready/);
    assert.equal(await workloadsAt(host), offline);
  }
  await expectWrites(shop.at('a'), acknowledged);
}

async function failOver(shop: Shop): Promise<void> {
  const b = shop.at('b');
  await startWorkload(shop.at('a'), 'Deployment', 'till', { tolerations: [BRIEFLY] });
  await startWorkload(shop.at('a'), 'StatefulSet', 'db');
  await untilPrints(b, 'kubectl get pod db-0', /Running/);
  await shop.cutPower('a');
  await awaitPod(b, 'till');
  await untilPrints(b, 'edgestore site failover a', /Out of service: a/);
  await startSite(b);
  await awaitPod(b, 'db');
}

/** @returns a summary */
export const runTwoCells = (): Promise<string> =>
  inShop(['a', 'b'], async (shop, dir) => {
    const acknowledged = dir.join('acknowledged');
    await joinSite(shop.at('a'), 'init --layout static-pods', shop.at('b'));
    await awaitSafe(shop, 'a', 'b');
    for (const host of ['a', 'b'] as const) await addNode(shop.at(host));
    await losePowerOffline(shop, acknowledged);
    await failOver(shop);
    await shop.unpack('a');
    await joinSite(shop.at('b'), 'invite', shop.at('a'));
    await untilPrints(shop.at('b'), 'edgestore site status', /The node a is out of service.*not safe/s);
    await untilPrints(shop.at('b'), 'kubectl taint nodes a node.kubernetes.io/out-of-service-', /untainted/);
    await awaitSafe(shop, 'a', 'b');
    return `all ${await expectWrites(shop.at('a'), acknowledged)} writes before the power cut were kept`;
  });
