/**
 * A fleet with real control planes at two sites, and etcd at the hub. In each step the gateway is killed at a
 * random moment at which it has a link.
 *
 *   node e2e/fleet/main.ts [--seed N]
 */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { SimRandom } from '../../datastore/testing/sim-random.ts';
import type { KubeApi } from '../kubernetes/kube-api.ts';
import { pathOf, type Item, type Kind } from '../kubernetes/workloads/objects.ts';
import { step } from '../support/steps.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { Hub, fleet } from './hub.ts';
import { Kubernetes, PATIENCE_SECONDS, SiteStore } from './site.ts';

/** About as long as the rounds of a step take. */
const KILL_WITHIN_MS = 2_500;
const KINDS: readonly Kind[] = ['Deployment', 'ReplicaSet', 'Pod', 'Service', 'ConfigMap', 'ServiceAccount'];

const { values } = parseArgs({ options: { seed: { type: 'string', default: String(randomInt(1e9)) } } });
console.log(`seed ${values.seed}`);
const random = new SimRandom(Number(values.seed));

await using dir = TempDir.create('fleet');
await using hub = await Hub.start(dir);
// One site writes through its apiserver, and the other into its store.
await using storeA = await SiteStore.start(hub, [`--fleet-kubeconfig=${dir.join('a', 'kubeconfig')}`]);
await using storeB = await SiteStore.start(hub);
const started = await Promise.all([
  Kubernetes.start(dir, 'a', storeA.replica.endpoint),
  Kubernetes.start(dir, 'b', storeB.replica.endpoint),
  storeA.join(hub, 'a'),
  storeB.join(hub, 'b'),
  hub.plane.start(PATIENCE_SECONDS),
]);
await using a = started[0];
await using b = started[1];

const eventually = (what: string, check: () => unknown): Promise<unknown> =>
  until(what, PATIENCE_SECONDS, async () => (await check()) !== false, 500);

async function killGatewaySoon(links: number): Promise<void> {
  const isLinked = async (): Promise<boolean> => (await hub.metric('edgestore_fleet_links')) >= links;
  await until(`the gateway has ${links} links`, PATIENCE_SECONDS, isLinked, 50);
  // Most rounds are at the beginning.
  await sleep(random.float() ** 2 * KILL_WITHIN_MS);
  await hub.killGateway();
  await hub.startGateway();
}

/** Each step builds on the one before, so the first failure ends the suite. */
async function stage(name: string, work: () => Promise<void>): Promise<void> {
  if (await step(name, work)) return;
  console.log(`seed ${values.seed}\n${hub.gateway.tail()}`);
  process.exit();
}

/** The image of a pod or a template, and its variables. */
function versionOf(spec: unknown): string {
  const [first] = (spec as { containers: { image: string; env?: { name: string }[] }[] }).containers;
  return [first!.image, ...(first!.env ?? []).map(({ name }) => name)].join(' ');
}

interface Deployment {
  readonly metadata: { readonly generation: number };
  readonly spec: { readonly replicas: number; readonly template: { readonly spec: unknown } };
  readonly status: Readonly<Record<string, number>>;
}

/** Waits until a Deployment asks for these pods, and its status says that it has them and no others. */
function rolledOut(api: KubeApi, namespace: string, name: string, version: string, count: number) {
  return eventually(`${namespace}/${name} has rolled out ${count} of ${version}`, async () => {
    const { metadata, spec, status } = (await api.get(pathOf('Deployment', namespace, name))) as Deployment;
    assert.deepEqual([versionOf(spec.template.spec), spec.replicas], [version, count]);
    assert.deepEqual(
      ['observedGeneration', 'replicas', 'updatedReplicas', 'availableReplicas'].map((key) => status[key]),
      [metadata.generation, count, count, count],
    );
  });
}

/** What has ever run at a site: for each version and fate, the number of pods. A reboot ends no pod. */
function fates({ containers }: Kubernetes): Record<string, number> {
  const pods = new Map(containers.ever('shop').map((container) => [container.pod.metadata.uid, container]));
  const groups = Map.groupBy(
    pods.values(),
    ({ pod, ending }) => `${versionOf(pod.spec)}: ${ending ?? 'runs'}`,
  );
  return Object.fromEntries([...groups].map(([fate, group]) => [fate, group.length]));
}

/** At the hub, a pod names its node as the hub does. */
function withNodePrefix(spec: unknown, prefix: string): unknown {
  const { nodeName } = (spec ?? {}) as { nodeName?: string };
  return nodeName === undefined ? spec : { ...(spec as object), nodeName: prefix + nodeName };
}

/** The objects of a namespace that cross the link, with what a person or a controller has asked for. */
async function inventory(api: KubeApi, namespace: string, nodePrefix = ''): Promise<Record<string, unknown>> {
  const found: Record<string, unknown> = {};
  for (const kind of KINDS)
    for (const { metadata, spec, data } of (await api.list(pathOf(kind, namespace))).items)
      if (metadata.name !== 'kube-root-ca.crt')
        found[`${kind} ${metadata.name}`] = [metadata.uid, withNodePrefix(spec, nodePrefix), data];
  return found;
}

const hubShowsAll = (): Promise<unknown> =>
  eventually('the hub shows the objects of both sites', async () => {
    for (const { name, plane } of [a, b])
      assert.deepEqual(
        await inventory(hub.plane.api, `${name}--shop`),
        await inventory(plane.api, 'shop', `${name}--`),
      );
  });

const connected = (expected: string): Promise<unknown> =>
  eventually(`the EdgeSites say ${expected}`, async () => {
    const { items } = await hub.plane.api.list('/apis/edgestore.dev/v1alpha1/edgesites');
    const up = items.filter(({ status }) => (status as { connected: boolean }).connected);
    assert.equal(up.map(({ metadata }) => metadata.name).join(' and '), expected);
  });

await stage('an application is rolled out from the hub, and its rollout is seen there', async () => {
  await connected('a and b');
  assert.match(await hub.kubectl('get', 'edgesites'), /^a +true .*\nb +true /m);
  await hub.kubectl('apply', '-f', `${import.meta.dirname}/shop.yaml`);
  await killGatewaySoon(2);
  for (const site of [a, b]) {
    await rolledOut(hub.plane.api, `${site.name}--shop`, 'web', 'web:1', 2);
    await rolledOut(hub.plane.api, `${site.name}--shop`, 'till', 'till:1', 2);
    assert.deepEqual(fates(site), { 'web:1: runs': 2, 'till:1: runs': 2 });
  }
  assert.match(await hub.kubectl('-n', 'a--shop', 'rollout', 'status', 'deploy/web'), /successfully/);
  await hubShowsAll();
  await hub.backUp(dir.join('hub.db'));
});

await stage('a site that is cut off scales and gets a fix, while the hub changes the image', async () => {
  storeA.uplink.cut();
  await hub.kubectl('-n', 'fleet--shop', 'set', 'image', 'deploy/web', 'web=web:2');
  await killGatewaySoon(1);
  await a.kubectl('-n', 'shop', 'scale', 'deploy/web', '--replicas=4');
  await rolledOut(a.plane.api, 'shop', 'web', 'web:1', 4);
  await a.kubectl('-n', 'shop', 'set', 'env', 'deploy/web', 'FIX=on');
  await rolledOut(a.plane.api, 'shop', 'web', 'web:1 FIX', 4);
  await a.kubectl('-n', 'shop', 'create', 'configmap', 'incident', '--from-literal=cause=flood');
});

await stage('it loses power, and starts again without the hub', async () => {
  await Promise.all([storeA.replica.kill(), a.kill()]);
  await Promise.all([storeA.replica.start(), killGatewaySoon(1)]);
  await a.boot();
  await rolledOut(a.plane.api, 'shop', 'web', 'web:1 FIX', 4);
  await rolledOut(hub.plane.api, 'b--shop', 'web', 'web:2', 2);
  await rolledOut(hub.plane.api, 'a--shop', 'web', 'web:1', 2);
  await connected('b');
});

function assertOnlyOldPodsHaveEnded(): void {
  const [till, old] = [{ 'till:1: runs': 2 }, { 'web:1: stopped': 4, 'web:1 FIX: stopped': 4 }];
  assert.deepEqual(fates(a), { ...till, ...old, 'web:2 FIX: runs': 4 });
  assert.deepEqual(fates(b), { ...till, 'web:1: stopped': 2, 'web:2: runs': 2 });
}

await stage('after the heal both edits hold, and no pod has ended needlessly', async () => {
  storeA.uplink.heal();
  await killGatewaySoon(2);
  await rolledOut(hub.plane.api, 'a--shop', 'web', 'web:2 FIX', 4);
  await eventually('the old pods are gone', () => a.view.list('Pod', 'shop').length === 6);
  await hubShowsAll();
  assertOnlyOldPodsHaveEnded();
  assert.deepEqual(JSON.parse(await fleet(hub.etcd, 'conflicts', 'a', '-o', 'json')), []);
});

await stage('the hub is restored from an old backup, and no site loses an object', async () => {
  await connected('a and b');
  await hub.kubectl('-n', 'fleet--shop', 'create', 'configmap', 'offers', '--from-literal=bread=2');
  for (const { plane } of [a, b])
    await eventually('the offers arrive', () => plane.api.get(pathOf('ConfigMap', 'shop', 'offers')));
  const ofSites = (): Promise<unknown> =>
    Promise.all([a, b].map(({ plane }) => inventory(plane.api, 'shop')));
  const before = await ofSites();

  for (const { uplink } of [storeA, storeB]) uplink.cut();
  await hub.restore(dir.join('hub.db'));
  await rolledOut(hub.plane.api, 'a--shop', 'web', 'web:1', 2);
  for (const { uplink } of [storeA, storeB]) uplink.heal();
  await killGatewaySoon(1);
  await hubShowsAll();
  assert.deepEqual(await ofSites(), before);
  assertOnlyOldPodsHaveEnded();
});

await stage('the restored hub edits a site again', async () => {
  await connected('a and b');
  await hub.kubectl('-n', 'b--shop', 'scale', 'deploy/till', '--replicas=3');
  await killGatewaySoon(2);
  await rolledOut(hub.plane.api, 'b--shop', 'till', 'till:1', 3);
  const nodes = (await hub.plane.api.list(pathOf('Node'))).items as Item[];
  assert.deepEqual(
    nodes.map(({ metadata }) => metadata.name),
    ['a--node-a-0', 'a--node-a-1', 'b--node-b-0', 'b--node-b-1'],
  );
});
