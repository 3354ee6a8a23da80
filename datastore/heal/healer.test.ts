import { describe, expect, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { A, B, lease, Sites, WAITS } from './testing.ts';

const POD = 'pods/shop/web';
const NODE = 'minions/b1';
const SLICE = 'endpointslices/shop/web-x';
const ENDPOINTS = 'services/endpoints/shop/web';
const deleted = { deletionTimestamp: '2030-01-01T00:00:30Z', deletionGracePeriodSeconds: 30 };

const pod = (ready = 'True', metadata = {}, node = 'b1', name = 'web') => ({
  kind: 'Pod',
  apiVersion: 'v1',
  metadata: { name, namespace: 'shop', uid: `pod-${name}`, ...metadata },
  spec: { nodeName: node },
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: ready }] },
});
const evicted = (metadata = {}) => {
  const object = pod('False', { ...metadata, ...deleted });
  const condition = { type: 'DisruptionTarget', status: 'True', reason: 'DeletionByTaintManager' };
  return { ...object, status: { ...object.status, conditions: [...object.status.conditions, condition] } };
};
const node = (ready, ...taints) => ({
  kind: 'Node',
  apiVersion: 'v1',
  metadata: { name: 'b1', uid: 'b1' },
  spec: taints.length === 0 ? {} : { taints: taints.map((key) => ({ key, effect: 'NoExecute' })) },
  status: { conditions: [{ type: 'Ready', status: ready }] },
});
const target = (site) => ({
  nodeName: `${site}1`,
  targetRef: { kind: 'Pod', namespace: 'shop', name: `at-${site}`, uid: `pod-at-${site}` },
});
const slice = (generation, ready) => ({
  kind: 'EndpointSlice',
  apiVersion: 'discovery.k8s.io/v1',
  metadata: {
    name: 'web-x',
    namespace: 'shop',
    uid: 's',
    generation,
    labels: { 'kubernetes.io/service-name': 'web' },
  },
  endpoints: Object.entries(ready).map(([site, is]) => ({ conditions: { ready: is }, ...target(site) })),
});
const endpoints = (ready, notReady) => ({
  kind: 'Endpoints',
  apiVersion: 'v1',
  metadata: { name: 'web', namespace: 'shop', uid: 'e' },
  subsets: [{ addresses: ready.map(target), notReadyAddresses: notReady.map(target), ports: [{ port: 80 }] }],
});

/** A pod runs on the node b1, and the sites have been cut off from each other for a while. */
async function cutSites(objects = {}, size = 2) {
  const sites = await Sites.start(size);
  await sites.renew(A, 'a1');
  await sites.renew(B, 'b1');
  for (const [path, object] of Object.entries({ [NODE]: node('True'), [POD]: pod(), ...objects }))
    await sites.set(B, path, object);
  await sites.heal();
  await sites.cut();
  await sites.renew(A, 'a1');
  await sites.renew(B, 'b1');
  return sites;
}

const everywhere = (sites, path) => [...sites.stores.keys()].map((slot) => sites.object(slot, path));
const distinct = (values) =>
  [...new Set(values.map((value) => JSON.stringify(value)))].map((text) => JSON.parse(text));

describe('a pod that the other site has given up', () => {
  test('never ends for its own kubelet, and is shown there as deleted and created', async () => {
    const sites = await cutSites();
    await sites.set(A, POD, pod('False'));
    await sites.set(A, POD, evicted());
    await sites.heal();
    expect(distinct(sites.history(B, POD))).toEqual([pod()]);
    expect(sites.history(A, POD).slice(-3)).toEqual([evicted(), null, pod()]);
    expect(sites.failures).toEqual([]);
  });

  test('keeps what else both sites have changed, and its finalizers', async () => {
    const finalizers = ['batch.kubernetes.io/job-tracking'];
    const sites = await cutSites({ [POD]: pod('True', { finalizers }) });
    await sites.set(A, POD, evicted({ labels: { a: '1' } }));
    await sites.set(B, POD, pod('True', { finalizers, annotations: { b: '1' } }));
    await sites.heal();
    const merged = pod('True', { finalizers, labels: { a: '1' }, annotations: { b: '1' } });
    expect(everywhere(sites, POD)).toEqual([merged, merged]);
    expect(sites.history(B, POD).filter((one) => one.metadata.deletionTimestamp)).toEqual([]);
  });

  test('is also kept from the watchers at another replica of its site', async () => {
    const sites = await cutSites({}, 3);
    await sites.set(2, 'configmaps/shop/c', { kind: 'ConfigMap', apiVersion: 'v1', metadata: { uid: 'c' } });
    await sites.exchange(1, B, 2);
    await sites.set(A, POD, evicted());
    sites.connect();
    await sites.pull(sites.stores[2], sites.stores[A]);
    await sites.heal();
    for (const slot of [B, 2]) expect(distinct(sites.history(slot, POD))).toEqual([pod()]);
    expect(sites.object(A, POD)).toEqual(pod());
  });

  test.each(['journal', 'checkpoint'])(
    'is written back after a restart in between, from the %s',
    async (from) => {
      const sites = await cutSites();
      await sites.set(A, POD, evicted());
      // A replica that has just started catches up before it may write.
      await sites.restart(B);
      sites.connect();
      await sites.pull(sites.stores[B], sites.stores[A]);
      if (from === 'checkpoint') await sites.wait(sites.stores[B].maintenance.checkpoint());
      await sites.restart(B);
      await sites.wait(sites.stores[B].resume());
      await sites.heal();
      expect(distinct(sites.history(B, POD))).toEqual([pod()]);
      expect(sites.object(A, POD)).toEqual(pod());
    },
  );

  test('ends if that site deletes it again when its controllers know better', async () => {
    const sites = await cutSites();
    await sites.set(A, POD, evicted());
    sites.connect();
    await sites.exchange(2, A, B);
    await sites.set(A, POD, pod('True', deleted));
    await sites.heal();
    expect(everywhere(sites, POD)).toEqual([pod('True', deleted), pod('True', deleted)]);
  });

  test('stays ready while the controllers of that site work from their caches, and no longer', async () => {
    const sites = await cutSites();
    await sites.heal();
    await sites.set(A, POD, pod('False'));
    await sites.heal();
    expect(distinct(sites.history(B, POD))).toEqual([pod()]);
    await sites.clock.run(limits.heal_settle_ms);
    await sites.set(A, POD, pod('False'));
    await sites.heal();
    expect(sites.object(B, POD)).toEqual(pod('False'));
  });

  test('runs on if that site deletes it after it has heard of the node, but not yet of the pod', async () => {
    const sites = await cutSites();
    await sites.set(A, POD, pod('False'));
    sites.connect();
    await sites.pull(sites.stores[A], sites.stores[B]);
    await sites.set(A, POD, evicted());
    await sites.heal();
    expect(everywhere(sites, POD)).toEqual([pod(), pod()]);
  });

  const owner = { ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'rs', uid: 'rs' }] };
  const replicaSet = {
    kind: 'ReplicaSet',
    apiVersion: 'apps/v1',
    metadata: { uid: 'rs' },
    spec: { replicas: 3 },
  };
  test('runs on, and its replacement that has waited at the other site is deleted', async () => {
    const owned = { ownerReferences: [{ ...owner.ownerReferences[0], controller: true }] };
    const sites = await cutSites({ [POD]: pod('True', owned), 'replicasets/shop/rs': replicaSet });
    const waiting = (name, on) => ({ ...pod('False', owned, on, name), status: { phase: 'Pending' } });
    await sites.set(A, 'pods/shop/unbound', waiting('unbound', ''));
    await sites.set(A, 'pods/shop/starting', waiting('starting', 'a1'));
    await sites.set(A, POD, pod('False', { ...owned, ...deleted }));
    await sites.heal();
    await sites.set(A, 'pods/shop/later', waiting('later', ''));
    await sites.heal();
    const exists = (name) => everywhere(sites, `pods/shop/${name}`).every((one) => one !== null);
    expect(['web', 'unbound', 'starting', 'later'].filter(exists)).toEqual(['web', 'starting', 'later']);
  });

  const ending = { kind: 'Namespace', apiVersion: 'v1', metadata: { uid: 'n', ...deleted } };
  test.each([
    ['runs on while it has its owner', () => Promise.resolve(), false],
    ['ends if its owner is gone', (sites) => sites.set(A, 'replicasets/shop/rs', null), true],
    ['ends with its namespace', (sites) => sites.set(A, 'namespaces/shop', ending), true],
    [
      'ends if its node is out of service',
      (sites) => sites.set(A, NODE, node('Unknown', 'node.kubernetes.io/out-of-service')),
      true,
    ],
    ['ends if its kubelet has moved to that site', (sites) => sites.renew(A, 'b1'), true],
  ])('%s', async (_, afterwards, ends) => {
    const sites = await cutSites({ [POD]: pod('True', owner), 'replicasets/shop/rs': replicaSet });
    await sites.set(A, POD, pod('False', { ...owner, ...deleted }));
    await afterwards(sites);
    await sites.heal();
    const expected = ends ? pod('False', { ...owner, ...deleted }) : pod('True', owner);
    expect(everywhere(sites, POD)).toEqual([expected, expected]);
  });

  test('is gone if it was deleted by force', async () => {
    const sites = await cutSites();
    await sites.set(A, POD, null);
    await sites.heal();
    expect(everywhere(sites, POD)).toEqual([null, null]);
  });
});

test('the pods of a machine that has died end', async () => {
  const sites = await cutSites();
  await sites.heal();
  await sites.clock.run(limits.heal_settle_ms);
  await sites.cut();
  await sites.set(B, 'configmaps/shop/c', { kind: 'ConfigMap', apiVersion: 'v1', metadata: { uid: 'c' } });
  await sites.set(A, POD, evicted());
  await sites.heal();
  expect(everywhere(sites, POD)).toEqual([evicted(), evicted()]);
});

test('pods run on if an evicted site returns, and its new log arrives before the old one', async () => {
  const sites = await Sites.start(3);
  await sites.set(B, POD, pod());
  await sites.heal();
  await sites.cut(2);
  await sites.renew(B, 'b1');
  await sites.set(2, POD, evicted());
  await sites.evict();
  sites.connect();
  await sites.joinAgain();
  await sites.raiseStamps(2, 2);
  await sites.exchange(1, B, 2);
  await sites.clock.run(limits.heal_settle_ms);
  await sites.renew(B, 'b1');
  await sites.salvage();
  await sites.serve();
  expect(distinct(sites.history(B, POD))).toEqual([pod()]);
  expect(everywhere(sites, POD)).toEqual([pod(), pod(), pod()]);
  await sites.clock.run(limits.heal_settle_ms);
  await sites.set(2, POD, evicted());
  await sites.heal();
  expect(sites.object(B, POD)).toEqual(evicted());
});

test('between connected sites a deletion holds, even if it crosses a renewal', async () => {
  const sites = await Sites.start();
  await sites.set(B, POD, pod());
  await sites.heal();
  await sites.renew(B, 'b1');
  await sites.set(A, POD, pod('True', deleted));
  await sites.heal();
  expect(everywhere(sites, POD)).toEqual([pod('True', deleted), pod('True', deleted)]);
});

test('a node is never unreachable at its home, and keeps the taints that people have set', async () => {
  const sites = await cutSites();
  await sites.set(A, NODE, node('Unknown', 'node.kubernetes.io/unreachable', 'repair'));
  await sites.heal();
  expect(distinct(sites.history(B, NODE))).toEqual([node('True'), node('True', 'repair')]);
  expect(sites.object(A, NODE)).toEqual(node('True', 'repair'));
});

describe('the endpoints of a site', () => {
  const pods = {
    'pods/shop/at-a': pod('True', {}, 'a1', 'at-a'),
    'pods/shop/at-b': pod('True', {}, 'b1', 'at-b'),
    'services/specs/shop/web': { kind: 'Service', apiVersion: 'v1', metadata: { uid: 'web' } },
  };
  const readyIn = (object) =>
    (
      object?.subsets?.flatMap(({ addresses = [] }) => addresses) ??
      object?.endpoints.filter(({ conditions }) => conditions.ready) ??
      []
    )
      .map(({ nodeName }) => nodeName)
      .sort();

  test.each([
    [SLICE, slice(1, { a: true, b: true }), slice(2, { a: true, b: false }), slice(5, { a: false, b: true })],
    [ENDPOINTS, endpoints(['a', 'b'], []), endpoints(['a'], ['b']), endpoints(['b'], ['a'])],
  ])('stay ready there, and in the end all are: %s', async (path, before, atA, atB) => {
    for (const later of [A, B]) {
      const sites = await cutSites({ ...pods, [path]: before });
      await sites.raiseStamps(later, 5);
      await sites.set(A, path, atA);
      await sites.set(B, path, atB);
      await sites.heal();
      for (const object of sites.history(A, path)) expect(readyIn(object)).toContain('a1');
      for (const object of sites.history(B, path)) expect(readyIn(object)).toContain('b1');
      expect(everywhere(sites, path).map(readyIn)).toEqual([
        ['a1', 'b1'],
        ['a1', 'b1'],
      ]);
      const generations = sites.history(B, path).map(({ metadata }) => metadata.generation ?? 0);
      expect(generations).toEqual(generations.toSorted((x, y) => x - y));
    }
  });

  test('do not get back a pod whose node has died there', async () => {
    const sites = await Sites.start();
    await sites.renew(B, 'b1');
    for (const [path, object] of Object.entries({ ...pods, [SLICE]: slice(1, { a: true, b: true }) }))
      await sites.set(B, path, object);
    await sites.heal();
    await sites.cut();
    await sites.set(B, 'pods/shop/at-b', pod('False', {}, 'b1', 'at-b'));
    await sites.set(B, SLICE, slice(2, { a: true, b: false }));
    await sites.raiseStamps(A, 5);
    await sites.set(A, SLICE, slice(2, { b: true }));
    await sites.heal();
    expect(everywhere(sites, SLICE).map(readyIn)).toEqual([[], []]);
  });

  test('do not get back an earlier pod of the same name', async () => {
    const sites = await cutSites({ ...pods, [SLICE]: slice(1, { b: true }) });
    const replaced = slice(2, { b: true });
    replaced.endpoints[0].targetRef.uid = 'second';
    await sites.set(B, 'pods/shop/at-b', pod('True', { uid: 'second' }, 'b1', 'at-b'));
    await sites.set(B, SLICE, replaced);
    await sites.raiseStamps(A, 5);
    await sites.set(A, SLICE, slice(2, { b: true }));
    await sites.heal();
    for (const { endpoints } of everywhere(sites, SLICE)) expect(endpoints).toEqual(replaced.endpoints);
  });

  test('do not get back a pod that has ended there', async () => {
    const sites = await cutSites({ ...pods, [SLICE]: slice(1, { a: true, b: true }) });
    await sites.set(B, 'pods/shop/at-b', null);
    await sites.set(B, SLICE, slice(2, { a: true }));
    await sites.raiseStamps(A, 5);
    await sites.set(A, SLICE, slice(2, { a: false, b: true }));
    await sites.heal();
    expect(everywhere(sites, SLICE).map(readyIn)).toEqual([[], []]);
  });

  test.each([
    ['stay if the other site has found their slice empty', false, ['b1']],
    ['go with their Service', true, []],
  ])('%s', async (_, isServiceDeleted, ready) => {
    const sites = await cutSites({ ...pods, [SLICE]: slice(1, {}) });
    await sites.set(B, SLICE, slice(2, { b: true }));
    await sites.raiseStamps(A, 5);
    await sites.set(A, SLICE, null);
    if (isServiceDeleted) await sites.set(A, 'services/specs/shop/web', null);
    await sites.heal();
    expect(everywhere(sites, SLICE).map(readyIn)).toEqual([ready, ready]);
  });

  test.each([
    ['keep their last slice if two controllers each delete a duplicate', 'web', false, ['b1']],
    ['may move to another slice', 'web', true, []],
    ['go if the Service selects other pods', 'other', false, []],
  ])('%s', async (_, app, hasOther, ready) => {
    const sites = await cutSites({
      'pods/shop/at-b': pod('True', { labels: { app: 'web' } }, 'b1', 'at-b'),
      'services/specs/shop/web': { ...pods['services/specs/shop/web'], spec: { selector: { app } } },
      [SLICE]: slice(1, { b: true }),
      [`${SLICE}2`]: slice(1, { b: true }),
    });
    await sites.heal();
    if (!hasOther) await sites.set(B, `${SLICE}2`, null);
    await sites.set(A, SLICE, null);
    await sites.heal();
    expect(everywhere(sites, SLICE).map(readyIn)).toEqual([ready, ready]);
  });
});

test('the site whose controller manager has lost deletes no pod until that has stopped', async () => {
  const path = 'leases/kube-system/kube-controller-manager';
  const heldBy = (holderIdentity) => lease('kcm', { holderIdentity, leaseDurationSeconds: 15 });
  const other = (metadata) => pod('True', metadata, 'b1', 'other');
  const sites = await cutSites({ [path]: heldBy('a'), 'pods/shop/other': other({}) });
  await sites.set(B, path, heldBy('b'));
  await sites.raiseStamps(A, 5);
  await sites.set(A, path, heldBy('a'));
  await sites.heal();
  await expect(sites.set(B, POD, pod('True', deleted))).rejects.toThrow(WAITS);
  await sites.set(B, POD, pod('False'));
  await sites.set(A, 'pods/shop/other', other(deleted));
  await sites.clock.run(15_000);
  await sites.set(B, POD, pod('True', deleted));
});

test('an old ReplicaSet is not scaled down for pods that the new one is about to delete', async () => {
  const rollingUpdate = { maxUnavailable: '25%', maxSurge: '25%' };
  const deployment = {
    kind: 'Deployment',
    apiVersion: 'apps/v1',
    metadata: { uid: 'web-uid' },
    spec: { replicas: 4, strategy: { rollingUpdate } },
  };
  const owner = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'web-uid', controller: true };
  const set = (slot, name, replicas, availableReplicas) =>
    sites.set(slot, `replicasets/shop/${name}`, {
      kind: 'ReplicaSet',
      apiVersion: 'apps/v1',
      metadata: { name, namespace: 'shop', uid: name, ownerReferences: [owner] },
      spec: { replicas },
      status: { availableReplicas },
    });
  const sites = await cutSites({ 'deployments/shop/web': deployment });
  await set(B, 'old', 3, 3);
  await set(A, 'new', 2, 4);
  await sites.heal();
  await expect(set(B, 'old', 0, 3)).rejects.toThrow('too few available pods');
  await set(B, 'old', 1, 3);
  await set(B, 'old', 1, 0);
  await set(B, 'old', 1, 1);
  await sites.clock.run(limits.heal_settle_ms);
  await expect(set(B, 'old', 0, 1)).rejects.toThrow('too few available pods');
  await set(B, 'new', 2, 2);
  await set(B, 'old', 0, 1);
});

test('if both sites have updated a DaemonSet, no pod of the loser counts as updated', async () => {
  const [path, annotation] = ['daemonsets/shop/agent', 'deprecated.daemonset.template.generation'];
  const agent = (generation, image) => ({
    kind: 'DaemonSet',
    apiVersion: 'apps/v1',
    metadata: { name: 'agent', uid: 'agent', generation, annotations: { [annotation]: String(generation) } },
    spec: { template: { spec: { containers: [{ name: 'main', image }] } } },
  });
  const sites = await cutSites({ [path]: agent(1, 'old') });
  for (const slot of [A, B]) await sites.set(slot, path, agent(2, `from ${slot}`));
  await sites.heal();
  expect(everywhere(sites, path).map(({ metadata }) => metadata.annotations[annotation])).toEqual(['3', '3']);
});

test('a node that boots just after a heal is protected from the caches of the other site', async () => {
  const sites = await cutSites({ 'pods/shop/late': pod('False', {}, 'b2', 'late') });
  await sites.renew(A, 'a1');
  await sites.heal();
  await sites.renew(B, 'b2');
  await sites.set(B, 'pods/shop/late', pod('True', {}, 'b2', 'late'));
  await sites.exchange(1, A, B);
  await sites.set(A, 'pods/shop/late', pod('False', {}, 'b2', 'late'));
  await sites.exchange(1, A, B);
  expect(sites.object(B, 'pods/shop/late')).toEqual(pod('True', {}, 'b2', 'late'));
});
