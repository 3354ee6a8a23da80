import { describe, expect, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { A, B, lease, Sites, WAITS } from './testing.ts';

const POD = 'pods/shop/web-1';
const SET = 'replicasets/shop/web';
const CLAIM = 'persistentvolumeclaims/shop/data';
const deleted = { deletionTimestamp: '2030-01-01T00:00:30Z' };
const EVICTION = { type: 'DisruptionTarget', status: 'True', reason: 'DeletionByTaintManager' };

const uid = (n) => `0000000${n}-0000-4000-8000-000000000000`;
const object = (apiVersion, kind, name, id, { metadata = {}, ...rest } = {}) => ({
  kind,
  apiVersion,
  metadata: { name, namespace: 'shop', uid: id, ...metadata },
  ...rest,
});
const ownedBy = ({ apiVersion, kind, metadata }) => ({
  ownerReferences: [{ apiVersion, kind, name: metadata.name, uid: metadata.uid, controller: true }],
});
const replicaSet = (replicas, { id = uid(1), available = replicas, app = 'web' } = {}) =>
  object('apps/v1', 'ReplicaSet', 'web', id, {
    metadata: {
      ...ownedBy(object('apps/v1', 'Deployment', 'web', uid(9))),
      annotations: { 'deployment.kubernetes.io/desired-replicas': '4' },
    },
    spec: { replicas, selector: { matchLabels: { app } } },
    status: { availableReplicas: available, observedGeneration: 1 },
  });
const pod = (metadata = {}, spec = {}) =>
  object('v1', 'Pod', 'web-1', 'pod', {
    metadata,
    spec: { nodeName: 'b1', ...spec },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
  });
const owned = pod(ownedBy(replicaSet(1)));
const waiting = { ...pod({ ...owned.metadata, uid: 'new' }), spec: {}, status: { phase: 'Pending' } };
const ending = (one) => ({ ...one, metadata: { ...one.metadata, ...deleted } });
const unready = (one, ...more) => ({
  ...one,
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'False' }, ...more] },
});
const evicted = (one) => ending(unready(one, EVICTION));

async function setAll(sites, slot, objects) {
  for (const [path, value] of Object.entries(objects)) await sites.set(slot, path, value);
}

/** The node b1 is at the last site, which is cut off. */
async function cutSites(objects = {}, size = 2) {
  const sites = await Sites.start(size);
  await setAll(sites, size - 1, objects);
  await sites.heal();
  await sites.cut(size - 1);
  await sites.renew(A, 'a1');
  await sites.renew(size - 1, 'b1');
  return sites;
}

function agreed(sites, path) {
  const [first, ...others] = [...sites.stores.keys()].map((slot) => sites.object(slot, path));
  for (const other of others) expect(other).toEqual(first);
  expect(sites.failures).toEqual([]);
  return first;
}

/** What a has learnt of b's report. */
const listed = (sites, list) =>
  sites.stores[A].report[list].of(B).map(({ key }) => key.slice('/registry/'.length));
const uidsSeen = (sites, slot, path) =>
  sites
    .history(slot, path)
    .map((one) => one?.metadata.uid ?? null)
    .filter((id, i, all) => id !== all[i - 1]);

describe('an object that both sites have created', () => {
  test('a ReplicaSet gets the pods and the size of the rollout that has come further', async () => {
    const sites = await cutSites();
    const lost = replicaSet(4, { id: uid(2) });
    await sites.set(A, SET, replicaSet(1, { available: 0 }));
    await setAll(sites, B, { [SET]: lost, [POD]: pod(ownedBy(lost)) });
    await sites.heal();
    expect([agreed(sites, POD), agreed(sites, SET).spec.replicas]).toEqual([owned, 4]);
    expect(sites.history(B, SET).filter((one) => one?.spec.replicas < 4)).toEqual([]);
    expect(uidsSeen(sites, B, SET)).toEqual([uid(2), null, uid(1)]);
    const history = sites.history(B, SET);
    await sites.restart(B);
    expect(sites.history(B, SET)).toEqual(history);
  });

  test.each([A, B])(
    'a ReplicaSet starts no pod in place of those that pass to it, at site %i',
    async (site) => {
      const sites = await cutSites();
      const lost = replicaSet(1, { id: uid(2) });
      await sites.set(A, SET, replicaSet(1, { available: 0 }));
      await setAll(sites, B, { [SET]: lost, [POD]: pod(ownedBy(lost)) });
      await sites.heal();
      await expect(sites.set(site, 'pods/shop/web-2', waiting)).rejects.toThrow('has enough pods');
      // This one has not been handed over yet.
      await setAll(sites, site, { [SET]: replicaSet(2), 'pods/shop/web-2': pod(ownedBy(lost)) });
      await expect(sites.set(site, 'pods/shop/web-3', waiting)).rejects.toThrow('has enough pods');
      await setAll(sites, site, { [SET]: replicaSet(3), 'pods/shop/web-3': waiting });
    },
  );

  test('the pod with which its rollout has stalled is deleted before it starts beside the others', async () => {
    const sites = await cutSites();
    const lost = replicaSet(1, { id: uid(2) });
    const starting = { ...waiting, spec: { nodeName: 'a1' } };
    await setAll(sites, A, {
      [SET]: replicaSet(2, { available: 0 }),
      'pods/shop/web-2': waiting,
      'pods/shop/web-3': starting,
    });
    await setAll(sites, B, { [SET]: lost, [POD]: pod(ownedBy(lost)) });
    await sites.heal();
    expect([1, 2, 3].map((n) => agreed(sites, `pods/shop/web-${n}`))).toEqual([owned, null, starting]);
  });

  test('of any kind passes on its dependents, also one that the garbage collector is about to delete', async () => {
    const sites = await cutSites();
    const widget = (n) => object('example.test/v1', 'Widget', 'w', uid(n), { spec: { size: 1 } });
    const secret = (n) => object('v1', 'Secret', 's', 's', { metadata: ownedBy(widget(n)) });
    for (const slot of [A, B]) await sites.set(slot, 'example.test/widgets/shop/w', widget(slot));
    await sites.set(B, 'secrets/shop/s', secret(B));
    await sites.heal();
    expect(agreed(sites, 'secrets/shop/s')).toEqual(secret(A));
    await sites.set(B, 'secrets/shop/late', secret(B));
    await expect(sites.remove(B, 'secrets/shop/late')).rejects.toThrow(WAITS);
    await sites.heal();
    expect(agreed(sites, 'secrets/shop/late')).toEqual(secret(A));
  });

  test.each([
    ['web', 1],
    ['other', 0],
  ])('the Endpoints of a Service that selects %s keep %i of the pods that serve', async (app, kept) => {
    const path = 'services/endpoints/shop/web';
    const targetRef = { kind: 'Pod', namespace: 'shop', name: 'web-1', uid: 'pod' };
    const subsets = [{ addresses: [{ ip: '10.0.0.1', nodeName: 'b1', targetRef }], ports: [{ port: 80 }] }];
    const sites = await cutSites({ [POD]: pod({ labels: { app: 'web' } }) });
    await setAll(sites, A, {
      'services/specs/shop/web': object('v1', 'Service', 'web', uid(3), { spec: { selector: { app } } }),
      [path]: object('v1', 'Endpoints', 'web', uid(1)),
    });
    await sites.set(B, path, object('v1', 'Endpoints', 'web', uid(2), { subsets }));
    await sites.heal();
    const first = sites.history(B, path).find((one) => one?.metadata.uid === uid(1));
    for (const one of [first, agreed(sites, path)]) expect(one.subsets ?? []).toEqual(subsets.slice(0, kept));
  });

  test('keeps no pods that it does not select, and they are listed', async () => {
    const sites = await cutSites();
    const lost = replicaSet(1, { id: uid(2), app: 'other' });
    await sites.set(A, SET, replicaSet(1));
    await setAll(sites, B, { [SET]: lost, [POD]: pod(ownedBy(lost)) });
    await sites.pull(sites.stores[B], sites.stores[A]);
    await sites.heal();
    expect([agreed(sites, POD), listed(sites, 'endedPods')]).toEqual([pod(ownedBy(lost)), [POD]]);
  });
});

test.each([
  [0, 0],
  [2, 3],
])(
  'a ReplicaSet that one site has retired, with %i pods that serve at the other, gets the size %i',
  async (available, size) => {
    const sites = await cutSites({ [SET]: replicaSet(4) });
    await sites.set(A, SET, replicaSet(3, { available }));
    await sites.set(B, SET, replicaSet(0));
    await sites.heal();
    expect(agreed(sites, SET).spec.replicas).toBe(size);
  },
);

test('the pods of an evicted site run on when it returns', async () => {
  const quick = pod({}, { terminationGracePeriodSeconds: 0 });
  const sites = await cutSites({ [POD]: pod(), 'pods/shop/quick': quick, 'pods/shop/forced': pod() }, 3);
  await setAll(sites, A, { [POD]: evicted(pod()), 'pods/shop/quick': null, 'pods/shop/forced': null });
  await sites.evict();
  await sites.renew(2, 'b1');
  sites.connect();
  await sites.joinAgain();
  await sites.salvage();
  await sites.clock.run(1);
  expect(sites.object(2, POD)).toEqual(pod());
  await sites.serve();
  expect(['web-1', 'quick', 'forced'].map((name) => agreed(sites, `pods/shop/${name}`))).toEqual([
    pod(),
    quick,
    null,
  ]);
});

test.each([false, true])(
  'the pods of a node that has stopped renewing end, and are listed; restart: %s',
  async (restarts) => {
    const sites = await cutSites({ [POD]: pod() });
    await sites.set(A, POD, evicted(pod()));
    await sites.clock.run(41_000);
    if (restarts) await sites.restart(B).then(() => sites.wait(sites.stores[B].resume()));
    await sites.heal();
    expect([agreed(sites, POD), listed(sites, 'endedPods')]).toEqual([evicted(pod()), [POD]]);
  },
);

describe('Endpoints that the home of a node has written last', () => {
  const path = 'services/endpoints/shop/web';
  const targetRef = { kind: 'Pod', namespace: 'shop', name: 'web-1', uid: 'pod' };
  const subsetsWith = (list) => [
    { [list]: [{ ip: '10.0.0.1', nodeName: 'b1', targetRef }], ports: [{ port: 80 }] },
  ];
  const endpoints = (list) => object('v1', 'Endpoints', 'web', uid(1), { subsets: subsetsWith(list) });
  const node = (status) =>
    object('v1', 'Node', 'b1', 'n', { status: { conditions: [{ type: 'Ready', status }] } });
  const selector = { app: 'web' };
  const [ready, notReady] = [subsetsWith('addresses'), subsetsWith('notReadyAddresses')];

  test.each([
    ['cannot be read', { [POD]: { encrypted: true } }],
    ['are in another store', {}],
  ])('stay if pods %s', async (_, pods) => {
    const service = object('v1', 'Service', 'web', uid(3), { spec: { selector } });
    const sites = await cutSites({
      ...pods,
      'services/specs/shop/web': service,
      [path]: endpoints('addresses'),
    });
    for (const site of [A, B]) await sites.set(site, path, endpoints('addresses'));
    await sites.heal();
    expect(agreed(sites, path).subsets).toEqual(ready);
  });

  test.each([
    ['show its pod as not ready if the node has died since', 41_000, unready(pod()), { selector }, notReady],
    ['lose its pod if that is evicted', 41_000, evicted(pod()), { selector }, []],
    ['lose its pod if that is deleted by force', 1, null, { selector }, []],
    ['stay if the node lives', 1, evicted(pod()), { selector }, ready],
    [
      'stay if they include unready pods',
      41_000,
      unready(pod()),
      { selector, publishNotReadyAddresses: true },
      ready,
    ],
    ['stay if no controller writes them', 41_000, unready(pod()), {}, ready],
  ])('%s', async (_, silentMs, podAtA, spec, expected) => {
    const sites = await cutSites({
      'services/specs/shop/web': object('v1', 'Service', 'web', uid(3), { spec }),
      'minions/b1': node('True'),
      'pods/shop/other': waiting,
      [POD]: pod(),
      [path]: endpoints('addresses'),
    });
    await setAll(sites, A, {
      'minions/b1': node('Unknown'),
      [POD]: podAtA,
      [path]: endpoints('notReadyAddresses'),
    });
    // The later write is the one with the higher Lamport time.
    for (let i = 0; i < 10; i++) await sites.renew(B, 'b1');
    for (const list of ['notReadyAddresses', 'addresses']) await sites.set(B, path, endpoints(list));
    await sites.clock.run(silentMs);
    await sites.heal();
    expect(agreed(sites, path).subsets ?? []).toEqual(expected);
  });
});

describe('a pod without a grace period', () => {
  const quick = pod({}, { terminationGracePeriodSeconds: 0 });
  const successor = (nodeName) => ({ ...pod({ uid: 'next' }, { nodeName }), status: { phase: 'Pending' } });

  test.each([
    ['runs on if the other site has removed it', [], ['pod']],
    ['runs on if its successor waits there', [successor('')], ['pod']],
    ['ends if its successor may run there', [successor(''), successor('a1')], ['pod', null, 'next']],
  ])('%s', async (_, later, seen) => {
    const sites = await cutSites({ [POD]: quick });
    for (const version of [evicted(quick), null, ...later]) await sites.set(A, POD, version);
    await sites.heal();
    expect([uidsSeen(sites, B, POD), agreed(sites, POD).metadata.uid]).toEqual([seen, seen.at(-1)]);
    expect(listed(sites, 'endedPods')).toEqual(seen.length === 1 ? [] : [POD]);
  });
});

describe('what a person has deleted at the other site', () => {
  test.each([
    ['a pod that was ready', owned, ending(owned)],
    ['a pod without an owner', pod(), ending(unready(pod()))],
  ])('%s ends', async (_, before, after) => {
    const sites = await cutSites({ [POD]: before, [SET]: replicaSet(1) });
    await sites.set(A, POD, after);
    await sites.heal();
    expect([agreed(sites, POD), listed(sites, 'endedPods')]).toEqual([after, [POD]]);
  });

  test.each([
    ['run on together, and are listed', {}, [POD, CLAIM]],
    ['end together with their workload', { [SET]: null }, []],
  ])('a pod that seemed lost and its claim %s', async (_, more, kept) => {
    const claim = object('v1', 'PersistentVolumeClaim', 'data', 'c', {
      metadata: { finalizers: ['kubernetes.io/pvc-protection'] },
    });
    const user = pod(owned.metadata, {
      volumes: [{ name: 'd', persistentVolumeClaim: { claimName: 'data' } }],
    });
    const sites = await cutSites({ [POD]: user, [CLAIM]: claim, [SET]: replicaSet(1) });
    const replacement = pod({ ...owned.metadata, uid: 'next' }, { nodeName: 'a1' });
    await setAll(sites, A, {
      [CLAIM]: ending(claim),
      [POD]: ending(unready(user)),
      'pods/shop/web-2': replacement,
      ...more,
    });
    await sites.heal();
    expect([POD, CLAIM].filter((path) => !agreed(sites, path).metadata.deletionTimestamp)).toEqual(kept);
    expect(listed(sites, 'changesOfPeople')).toEqual(kept);
  });
});

describe('while the sites reconnect', () => {
  async function reconnecting(objects = {}) {
    const sites = await cutSites({ [POD]: owned, [SET]: replicaSet(1), ...objects });
    await sites.heal();
    return sites;
  }

  test('surplus pods are deleted at once, and no more', async () => {
    const sites = await reconnecting({ 'pods/shop/web-2': owned });
    await sites.set(B, 'pods/shop/web-2', ending(owned));
    for (let tries = 1; tries < limits.heal_deletion_tries; tries++)
      await expect(sites.set(B, POD, ending(owned))).rejects.toThrow(WAITS);
    await expect(sites.set(B, POD, ending(owned))).rejects.toThrow('the ReplicaSet needs this pod');
  });

  test.each([
    ['is terminating', ending(owned)],
    ['has failed', { ...owned, status: { phase: 'Failed' } }],
    ['has another owner', pod()],
  ])('a ReplicaSet replaces a pod that %s', async (_, old) => {
    const sites = await reconnecting({ [POD]: old });
    await sites.set(B, 'pods/shop/web-2', waiting);
    expect(sites.object(B, 'pods/shop/web-2')).toEqual(waiting);
  });

  test.each([
    ['no second pod on a node', 'b1', 0, {}, false],
    ['a pod on another node', 'b2', 0, {}, true],
    ['a second pod for a surge', 'b1', '10%', {}, true],
    ['a pod in place of one that ends', 'b1', 0, deleted, true],
  ])('a DaemonSet creates %s', async (_, node, maxSurge, metadata, isCreated) => {
    const spec = { updateStrategy: { rollingUpdate: { maxSurge } } };
    const set = object('apps/v1', 'DaemonSet', 'web', uid(4), { spec });
    const sites = await reconnecting({
      'daemonsets/shop/web': set,
      [POD]: pod({ ...ownedBy(set), ...metadata }),
    });
    const nodeSelectorTerms = [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }] }];
    const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } };
    const next = object('v1', 'Pod', 'web-2', 'new', {
      metadata: ownedBy(set),
      spec: { affinity: { nodeAffinity } },
    });
    const error = await sites.set(A, 'pods/shop/web-2', next).catch(({ message }) => message);
    expect([error, sites.object(A, 'pods/shop/web-2')]).toEqual(
      isCreated ? [undefined, next] : [expect.stringContaining('has a pod on this node'), null],
    );
  });

  test('a needed pod is deleted when its controller has shown that it is not the one who waits', async () => {
    const sites = await reconnecting();
    await expect(sites.set(B, POD, ending(owned))).rejects.toThrow(WAITS);
    await sites.clock.run(1);
    expect(sites.object(B, SET).status.observedGeneration).toBe(0);
    await setAll(sites, B, { [SET]: replicaSet(1), [POD]: ending(owned) });
  });

  test('a pod on a dead node is no surplus, although it has arrived as ready', async () => {
    const dead = object('v1', 'Node', 'dead', 'n', {
      status: { conditions: [{ type: 'Ready', status: 'Unknown' }] },
    });
    const ghost = pod(owned.metadata, { nodeName: 'dead' });
    const sites = await reconnecting({ 'minions/dead': dead, 'pods/shop/web-2': ghost });
    await expect(sites.set(B, POD, ending(owned))).rejects.toThrow(WAITS);
    await sites.set(B, 'pods/shop/web-2', ending(ghost));
  });

  test('a deletion that waits beyond the end delays no other', async () => {
    const sites = await reconnecting({ [SET]: replicaSet(2), 'pods/shop/web-2': owned });
    await expect(sites.set(B, POD, ending(owned))).rejects.toThrow(WAITS);
    await sites.clock.run(limits.heal_settle_ms - 1_000);
    await expect(sites.set(B, POD, ending(owned))).rejects.toThrow(WAITS);
    await sites.set(B, 'pods/shop/web-2', ending(owned));
  });

  test('a ready pod runs on if it is evicted for a taint that its home has reverted', async () => {
    const node = (...taints) => object('v1', 'Node', 'b1', 'n', { spec: { taints } });
    const sites = await cutSites({ 'minions/b1': node(), [POD]: pod() });
    await sites.set(A, 'minions/b1', node({ key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' }));
    sites.connect();
    await sites.pull(sites.stores[A], sites.stores[B]);
    const { status } = pod();
    await sites.set(A, POD, {
      ...ending(pod()),
      status: { ...status, conditions: [...status.conditions, EVICTION] },
    });
    await sites.heal();
    expect(agreed(sites, POD)).toEqual(pod());
  });

  describe.each([
    ['deletes its slice', () => null],
    ['drops it from its slice', (slice) => ({ ...slice, endpoints: [] })],
  ])('a controller that takes an endpoint for a duplicate, and %s,', (_, without) => {
    const [SLICE, SERVICE] = ['endpointslices/shop/web-x', 'services/specs/shop/web'];
    const targetRef = { kind: 'Pod', namespace: 'shop', name: 'web-1', uid: 'pod' };
    const slice = object('discovery.k8s.io/v1', 'EndpointSlice', 'web-x', 'x', {
      metadata: { labels: { 'kubernetes.io/service-name': 'web' } },
      addressType: 'IPv4',
      endpoints: [{ conditions: { ready: true }, nodeName: 'b1', targetRef }],
    });
    const service = object('v1', 'Service', 'web', uid(3), { spec: { selector: { app: 'web' } } });
    const selected = pod({ labels: { app: 'web' } });
    const node = object('v1', 'Node', 'b1', 'n');
    const objects = { [POD]: selected, [SERVICE]: service, [SLICE]: slice, 'minions/b1': node };
    const write = (sites) => (without(slice) ? sites.set(B, SLICE, without(slice)) : sites.remove(B, SLICE));

    test('is refused if the other controller has deleted the duplicate, until the state ends', async () => {
      const sites = await reconnecting({ ...objects, [`${SLICE}2`]: slice });
      await sites.remove(A, `${SLICE}2`);
      await sites.heal();
      await expect(write(sites)).rejects.toThrow('no other EndpointSlice lists a ready pod');
      expect(agreed(sites, SLICE)).toEqual(slice);
      await sites.clock.run(limits.heal_settle_ms);
      await write(sites);
      expect(sites.object(B, SLICE)).toEqual(without(slice));
    });

    test('may first give the slice to other pods with other ports', async () => {
      const sites = await reconnecting(objects);
      await sites.set(B, SLICE, { ...slice, endpoints: [], ports: [{ port: 81 }] });
      await write(sites);
      expect(sites.object(B, SLICE)).toEqual(without(slice));
    });

    test('is not judged once the apiserver encrypts slices', async () => {
      const sites = await reconnecting(objects);
      await sites.set(B, SLICE, { encrypted: true });
      await write(sites);
      expect(sites.object(B, SLICE)).toEqual(without(slice));
    });

    test('is refused if the other slice is of the other IP family', async () => {
      const sites = await reconnecting({ ...objects, [`${SLICE}2`]: { ...slice, addressType: 'IPv6' } });
      await expect(write(sites)).rejects.toThrow('no other EndpointSlice lists a ready pod');
    });

    test.each([
      ['another slice lists the pod', { [`${SLICE}2`]: slice }],
      ['the pod is not ready', { [POD]: unready(selected) }],
      ['the pod is terminating', { [POD]: ending(selected) }],
      ['the pod is gone', { [POD]: null }],
      ['the pod has other labels', { [POD]: pod() }],
      ['the node is gone', { 'minions/b1': null }],
      ['the Service is terminating', { [SERVICE]: ending(service) }],
      [
        'the Service has given up that IP family',
        { [SERVICE]: { ...service, spec: { ...service.spec, ipFamilies: ['IPv6'] } } },
      ],
      ['the Service is gone', { [SERVICE]: null }],
    ])('may do so if %s', async (_, changes) => {
      const sites = await reconnecting(objects);
      await setAll(sites, B, changes);
      await write(sites);
      expect(sites.object(B, SLICE)).toEqual(without(slice));
    });
  });

  test('nothing waits at a site without a leader', async () => {
    const sites = await reconnecting({
      'leases/kube-system/kube-controller-manager': lease('kcm', { holderIdentity: 'b' }),
    });
    await sites.set(A, POD, ending(owned));
    expect(sites.object(A, POD)).toEqual(ending(owned));
  });

  test.each([
    ['lives runs on', true],
    ['has died meanwhile is given up', false],
  ])('if a reversal reaches the controllers late, a pod whose node %s', async (_, lives) => {
    const sites = await cutSites({ [POD]: pod() });
    await sites.set(A, POD, evicted(pod()));
    sites.connect();
    await sites.pull(sites.stores[A], sites.stores[B]);
    await sites.pull(sites.stores[B], sites.stores[A]);
    await sites.clock.run(3 * limits.heal_settle_ms);
    if (lives) await sites.renew(B, 'b1');
    await sites.renew(A, 'a1');
    await sites.heal();
    await sites.set(A, POD, unready(pod()));
    await sites.heal();
    expect(agreed(sites, POD)).toEqual(lives ? pod() : unready(pod()));
    await sites.clock.run(limits.heal_settle_ms);
    expect(sites.stores[B].healer.reconnection.waitsFor).toEqual([]);
  });

  test('the state lasts until the other site has the corrections, however slow the link', async () => {
    const sites = await cutSites({ [POD]: pod() });
    const { reconnection } = sites.stores[B].healer;
    await sites.set(A, POD, evicted(pod()));
    expect(reconnection.waitsFor).toEqual([]);
    sites.connect();
    await sites.pull(sites.stores[B], sites.stores[A]);
    await sites.clock.run(10 * limits.heal_settle_ms);
    expect(reconnection.waitsFor).toEqual(['the other sites to receive its corrections']);
    await sites.heal();
    expect([reconnection.waitsFor, listed(sites, 'changes')]).toEqual([[], [POD]]);
  });
});
