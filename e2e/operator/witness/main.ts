/**
 * Two replicas with `spec.witness` on a real cluster, under a counter. The witness is another EdgeStore, which
 * requires client certificates.
 *
 *   node e2e/operator/witness/main.ts [--name e2e-wit] [--keep]
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { hasFailed, step } from '../../support/steps.ts';
import { until } from '../../support/until.ts';
import {
  deletePod,
  loseNode,
  nodeSelectorOf,
  setSchedulable,
  waitForReplacement,
} from '../cases/disruptions.ts';
import { createStore, install, restrictedNamespace } from '../install.ts';
import { RealCluster } from '../real-cluster.ts';
import { progress } from '../scaling/outages.ts';
import type { Pod } from '../store.ts';
import { Counter } from '../traffic/contenders.ts';

const { values } = parseArgs({
  options: { name: { type: 'string', default: 'e2e-wit' }, keep: { type: 'boolean', default: false } },
});
const namespace = 'pair';
await using cluster = await RealCluster.start(values.name, values.keep);
cluster.loadImage();
await install(cluster);
await restrictedNamespace(cluster, namespace);
await setSchedulable(cluster, 'shop', true);
const arbiter = await createStore(cluster, namespace, 'arbiter', {
  replicas: 1,
  tls: { client: { clientCertAuth: true } },
});
await arbiter.ready(1, 240);
const witness = {
  endpoints: [`https://arbiter-client.${namespace}.svc:2379`],
  key: '/edgestore/witness/shop',
  caSecretName: 'arbiter-client-credentials',
  certificateSecretName: 'arbiter-client-credentials',
};
const store = await createStore(cluster, namespace, 'shop', {
  group: 'main',
  replicas: 2,
  nodeSelector: nodeSelectorOf('shop'),
  witness,
});
await store.ready(2, 240);
const counter = new Counter(await store.clientUrl(), '/counter/', 2, 3_000);
counter.pauseMs = 300;

async function eitherMayFail(): Promise<void> {
  await store.settled(240);
  await until('either voter may fail', 90, async () => {
    assert.deepEqual((await store.get()).status?.witness, { inSync: ['shop-0', 'shop-1'] });
    return true;
  });
}

const tryEviction = (name: string): Promise<unknown> =>
  cluster.api.create(`/api/v1/namespaces/${namespace}/pods/${name}/eviction?dryRun=All`, {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name, namespace },
  });

async function primary(): Promise<Pod> {
  const name = (await store.get()).status?.primary;
  return (await store.pods()).find(({ metadata }) => metadata.name === name)!;
}

await step('both replicas are in sync, and one may be evicted', async () => {
  await eitherMayFail();
  await until('the budget allows an eviction', 30, () => tryEviction('shop-0'));
});

await step("when the primary's node is lost, the other replica goes on", async () => {
  await loseNode(cluster, store, await primary());
  await progress(counter);
  await until(
    'one replica is in sync',
    60,
    async () => (await store.get()).status?.witness?.inSync.length === 1,
  );
  await setSchedulable(cluster, store.name, true);
  await eitherMayFail();
});

await step('without the witness the store serves, and evictions and an update wait for it', async () => {
  const uids = async (): Promise<unknown[]> => (await store.pods()).map(({ metadata }) => metadata.uid);
  const before = await uids();
  await arbiter.patch({ hibernated: true });
  await until(
    'the status says so',
    120,
    async () => (await store.condition('Degraded'))?.reason === 'NoFailover',
  );
  await until('the budget refuses an eviction', 30, () =>
    assert.rejects(tryEviction('shop-0'), /disruption budget/).then(() => true),
  );
  await store.patch({ podLabels: { updated: 'once' } });
  await until('the update waits', 60, async () =>
    (await store.condition('Progressing'))?.message.includes('the group would stop'),
  );
  await progress(counter);
  assert.deepEqual(await uids(), before);
  await arbiter.patch({ hibernated: false });
  await eitherMayFail();
  assert.ok((await uids()).every((uid) => !before.includes(uid)));
});

await step("the primary's volume is replaced without a person", async () => {
  const pod = await primary();
  await cluster.kubectl(['delete', 'pvc', '-n', namespace, '--wait=false', `data-${pod.metadata.name}`]);
  await deletePod(cluster, pod);
  await waitForReplacement(cluster, pod, 180);
  await eitherMayFail();
});

await step('the witness can be removed, and added again', async () => {
  await store.patch({ witness: null });
  await store.settled(240);
  await until('the status has no witness', 60, async () => (await store.get()).status?.witness === undefined);
  await store.patch({ witness });
  await eitherMayFail();
});

await step('the counter is exact', async () => {
  await progress(counter);
  await counter.stop();
  await counter.check(store);
  return `${counter.acknowledged.length} increments`;
});

if (hasFailed()) await cluster.diagnose(namespace);
await cluster[Symbol.asyncDispose]();
process.exit();
