import { expect, test } from '@jest/globals';
import { silent } from '../../datastore/host/log.ts';
import { SimClock } from '../../datastore/testing/sim-clock.ts';
import { SimRandom } from '../../datastore/testing/sim-random.ts';
import { ObjectWriter } from '../apply/object-writer.ts';
import { secretText } from '../certificates/tls-secrets.ts';
import { kinds } from '../desired/kinds.ts';
import { createMetrics } from '../metrics.ts';
import type { ReplicaReport } from '../replica/replica-api.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import { Applier } from '../runtime/apply.ts';
import { ApiError } from '../runtime/client.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { FakeApiserver, notFound } from '../runtime/testing.ts';
import { edgestore, groupOf, report, reports } from '../testing.ts';
import { autoscaledReplicas } from './autoscaled-replicas.ts';
import { certificateSecretChecker } from './certificate-secrets.ts';
import { ConnectionBalancer } from './connection-balancer.ts';
import { Informers } from './informers.ts';
import { podEvents } from './pod-events.ts';
import { replicationProbe } from './replication-probe.ts';
import { Reconciler } from './reconciler.ts';
import { createReplicaPoller } from './replica-poller.ts';
import { ResourceMetrics } from './resource-metrics.ts';
import { liveStatefulSet } from './stateful-set.ts';
import { statusWriter } from './status-writer.ts';
import { volumeExpander } from './volume-expansion.ts';

const KEY = 'edge/shop';

/** A reconciler with a fake apiserver, whose informers see only its own writes and what the test adds. */
function setUp(store: EdgeStore) {
  const clock = new SimClock();
  const random = new SimRandom(1);
  const api = new FakeApiserver();
  /** Names of the written objects and requests to replicas, in order. */
  const log: string[] = [];
  const replicaReports = new Map<string, ReplicaReport>();
  /** Errors of the apiserver, by kind of the object. */
  const failures = new Map<string, ApiError>();
  /** Events of the controllers of Kubernetes. */
  const foreignEvents: object[] = [];
  let version = 1;
  api.answer = ({ method, path, body }) => {
    if (path.endsWith('/events')) return { metadata: { name: '' }, items: foreignEvents };
    if (method === 'DELETE') log.push(`delete ${path.split('/').at(-1)}`);
    if (method !== 'PATCH') throw notFound();
    const object = body as KubeObject;
    if (path.endsWith('/scale')) {
      log.push(`scale ${JSON.stringify(object['spec'])}`);
      const rejection = failures.get('Scale');
      if (rejection !== undefined) throw rejection;
      return object;
    }
    log.push(path.endsWith('/status') ? 'status' : `${object.kind} ${object.metadata.name}`);
    const failure = failures.get(object.kind ?? '');
    if (failure !== undefined && !path.endsWith('/status')) throw failure;
    const { uid = 'uid-1' } = object.metadata;
    const metadata = { ...object.metadata, uid, resourceVersion: String(++version) };
    return path.endsWith('/status')
      ? { ...informers.edgestore(KEY), ...object, metadata: { ...store.metadata, ...metadata } }
      : { ...object, metadata };
  };
  const informers = new Informers({
    client: api,
    namespaces: [],
    clock,
    random,
    log: silent,
    onChange: () => {},
    onList: () => {},
  });
  informers.edgestores.set(store as unknown as KubeObject);
  /** The keys that the test of replication writes. */
  const keys = new Map<string, string>();
  const request = (name: string) => (): Promise<void> => Promise.resolve(void log.push(name));
  const replicas = {
    status: ({ host }: { host: string }) => {
      const report = replicaReports.get(host.split('.')[0] ?? '');
      return report === undefined ? Promise.reject(new Error('unreachable')) : Promise.resolve(report);
    },
    withdraw: request('withdraw'),
    drain: request('drain'),
    undrain: request('undrain'),
    leave: request('leave'),
    forceRemove: request('forceRemove'),
    disconnectClients: request('disconnectClients'),
    flush: () => request('flush')().then(() => true),
    connections: () => Promise.resolve({ connections: 0 }),
    shedReads: () => Promise.resolve(0),
    shed: () => Promise.resolve(0),
    put: (_: unknown, key: string, value: string): Promise<void> =>
      Promise.resolve(void keys.set(key, value)),
    list: (): Promise<ReadonlyMap<string, string>> => Promise.resolve(keys),
  };
  const events: string[] = [];
  const notes: string[] = [];
  const recorder = {
    record(_: unknown, { reason, note }: { reason: string; note: string }) {
      events.push(reason);
      notes.push(note);
    },
    flush: () => Promise.resolve(),
  };
  const applier = new Applier(api);
  const poller = createReplicaPoller(api, replicas, clock, silent, 'cluster.local');
  const reconciler = new Reconciler({
    informers,
    replicas,
    clock,
    random,
    log: silent,
    events: recorder,
    metrics: new ResourceMetrics(createMetrics(false)),
    writer: new ObjectWriter(api, applier, (resource) => informers.cacheOf(resource)),
    statusWriter: statusWriter(applier, informers.edgestores, recorder),
    poller,
    probe: replicationProbe(replicas, poller, clock, () => {}),
    balancer: new ConnectionBalancer({
      informers,
      replicas,
      poller,
      events: recorder,
      clock,
      log: silent,
      clusterDomain: 'cluster.local',
    }),
    podEvents: podEvents(api, clock, silent),
    autoscaled: autoscaledReplicas(api, clock),
    certificateSecrets: certificateSecretChecker(api, clock),
    volumes: volumeExpander(api, clock, recorder),
    annotateClaims: () => Promise.resolve(),
    statefulSetDefaults: {
      replicaImage: 'i:1',
      replicaImagePullPolicy: '',
      clusterDomain: 'cluster.local',
      arbitraryUserIds: false,
      ipv6: false,
    },
    operatorPods: { namespace: 'system', labels: {} },
    pollIntervalMs: 15_000,
  });
  return {
    log,
    keys,
    events,
    notes,
    clock,
    failures,
    foreignEvents,
    informers,
    replicaReports,
    statefulSetSize: () =>
      (informers.of('statefulSet', KEY).get('shop')?.['spec'] as { replicas?: number } | undefined)?.replicas,
    condition: (type: string) =>
      informers.edgestore(KEY)?.status?.conditions?.find((condition) => condition.type === type),
    status: () => informers.edgestore(KEY)?.status,
    reconcile: () => reconciler.reconcile(KEY),
    /** Changes the spec, as a user would. */
    change(spec: Partial<EdgeStore['spec']>): void {
      const current = informers.edgestore(KEY) ?? store;
      const metadata = { ...current.metadata, resourceVersion: String(++version) };
      const changed = { ...current, metadata, spec: { ...current.spec, ...spec } };
      informers.edgestores.set(changed as unknown as KubeObject);
    },
    /** What the HorizontalPodAutoscaler does when it changes the number of replicas. */
    autoscale(desiredReplicas: number, lastScaleTime: string): void {
      const cache = informers.cacheOf(kinds.autoscaler);
      const live = cache?.get(KEY);
      if (live === undefined) throw new Error('there is no autoscaler');
      const metadata = { ...live.metadata, resourceVersion: String(++version) };
      cache?.set({ ...live, metadata, status: { desiredReplicas, lastScaleTime } });
    },
    /** Starts a pod for each ordinal, and lets its replica report. */
    start(...ordinals: number[]): void {
      for (const [ordinal, report] of reports(ordinals)) {
        const name = `shop-${ordinal}`;
        replicaReports.set(name, report);
        informers.cacheOf({ group: '', version: 'v1', plural: 'pods', kind: 'Pod' })?.set({
          metadata: { name, namespace: 'edge', uid: name, labels: { 'app.kubernetes.io/instance': 'shop' } },
          spec: { containers: [{ name: 'edgestore', image: 'i:1' }] },
          status: { phase: 'Running', podIP: '10.0.0.1', conditions: [{ type: 'Ready', status: 'True' }] },
        });
      }
    },
  };
}

test('no replica starts before the initial data are loaded', async () => {
  const { log, status, reconcile } = setUp(edgestore({ bootstrap: { restore: { backupName: 'a' } } }));
  await reconcile();
  expect(log).not.toContain('StatefulSet shop');
  expect(status()?.phase).toBe('Bootstrapping');
});

test('the identity is written first, and the list of peers before the StatefulSet', async () => {
  const { log, status, reconcile } = setUp(edgestore());
  expect(await reconcile()).toEqual({ requeueAfterMs: 1_000 });
  expect(log[0]).toBe('Secret shop-identity');
  expect(log.indexOf('ConfigMap shop-peers')).toBeGreaterThan(0);
  // Pods mount it.
  expect(log.indexOf('Secret shop-admin-token')).toBeGreaterThan(0);
  expect(log.indexOf('StatefulSet shop')).toBeGreaterThan(log.indexOf('Secret shop-admin-token'));
  expect(log.indexOf('StatefulSet shop')).toBeGreaterThan(log.indexOf('ConfigMap shop-peers'));
  expect(log.at(-1)).toBe('status');
  expect(status()?.phase).toBe('Pending');
});

test('from creation to scaling in: the drain is recorded before the replica drains', async () => {
  const { log, events, statefulSetSize, status, reconcile, start, change } = setUp(edgestore());
  await reconcile();
  expect(statefulSetSize()).toBe(1);
  start(0);
  await reconcile();
  expect([status()?.clusterId, statefulSetSize()]).toEqual(['c1', 3]);
  start(0, 1, 2);
  await reconcile();
  await reconcile();
  expect(status()).toMatchObject({ phase: 'Ready', readyReplicas: 3 });
  log.length = 0;
  await reconcile();
  expect(log).toEqual([]);

  change({ replicas: 2 });
  await reconcile();
  expect(log).toEqual(['status']);
  expect(status()?.drain).toMatchObject({ pod: 'shop-2', phase: 'Draining' });
  await reconcile();
  expect(log.at(-1)).toBe('drain');
  expect(statefulSetSize()).toBe(3);
  expect(events).toEqual([
    'CertificateIssued',
    'CertificateIssued',
    'ClusterCreated',
    'ScalingOut',
    'DrainStarted',
  ]);
});

/** Reconciles until three replicas are ready. */
async function ready(store: EdgeStore) {
  const made = setUp(store);
  await made.reconcile();
  made.start(0);
  await made.reconcile();
  made.start(0, 1, 2);
  await made.reconcile();
  await made.reconcile();
  made.log.length = 0;
  made.events.length = 0;
  made.notes.length = 0;
  return made;
}

test('an apply that the apiserver refuses becomes a condition and an Event with its words', async () => {
  const { failures, change, reconcile, condition, status, events, notes } = await ready(edgestore());
  const words = '.spec.template.spec.affinity.pod: field not declared in schema';
  failures.set('StatefulSet', new ApiError(500, '', words));
  change({ affinity: { pod: 1 }, replicas: 4 });
  await reconcile();
  expect(condition('Degraded')).toMatchObject({ status: 'True', reason: 'ApplyFailed' });
  expect(condition('Degraded')?.message).toContain(words);
  expect([status()?.phase, events]).toEqual(['Degraded', ['CertificateIssued', 'ApplyFailed']]);
  expect(notes[1]).toContain(words);
  // The problem is reported once.
  await reconcile();
  expect(events).toHaveLength(2);
  failures.clear();
  await reconcile();
  expect(events.slice(2)).toEqual(['ScalingOut']);
  expect(condition('Degraded')?.status).toBe('False');
});

test('the status is written although other writes fail, and says so if they keep failing', async () => {
  const { failures, change, reconcile, start, condition, status, clock } = await ready(edgestore());
  failures.set('ConfigMap', new ApiError(503, '', 'the server is overloaded'));
  change({ replicas: 4 });
  await expect(reconcile()).rejects.toThrow('overloaded');
  expect(status()).toMatchObject({ phase: 'ScalingOut', desiredReplicas: 4 });
  await clock.run(11_000);
  await expect(reconcile()).rejects.toThrow('overloaded');
  expect(condition('Degraded')).toMatchObject({ status: 'True', reason: 'ReconcileFailed' });
  failures.clear();
  await reconcile();
  start(0, 1, 2, 3);
  await reconcile();
  expect(status()).toMatchObject({ phase: 'Ready', readyReplicas: 4 });
});

test('while an EdgeStore is paused, only its status is written', async () => {
  const { change, reconcile, log, status, statefulSetSize } = await ready(edgestore());
  change({ paused: true, replicas: 5, logLevel: 'debug' });
  await reconcile();
  expect([log, status()?.phase, statefulSetSize()]).toEqual([['status'], 'Paused', 3]);
  change({ paused: false });
  await reconcile();
  expect(statefulSetSize()).toBe(5);
});

test('applying a manifest again does not change what the autoscaler has set', async () => {
  const autoscaling = { minReplicas: 3, maxReplicas: 9 };
  const store = await ready(edgestore({ replicas: 3, autoscaling }));
  const { autoscale, change, reconcile, log, status, statefulSetSize, clock } = store;
  // The autoscaler writes spec.replicas before its own status.
  change({ replicas: 5 });
  await reconcile();
  autoscale(5, '2026-01-01T00:00:00Z');
  await reconcile();
  expect([statefulSetSize(), status()?.desiredReplicas]).toEqual([5, 5]);
  change({ replicas: 3 });
  log.length = 0;
  await reconcile();
  await clock.run(1_000);
  await reconcile();
  expect([statefulSetSize(), status()?.drain]).toEqual([5, undefined]);
  expect(log).toContain('scale {"replicas":5}');
});

test('if spec.replicas cannot be corrected, the operator says so, and scales in nevertheless', async () => {
  const store = await ready(edgestore({ replicas: 3, autoscaling: { minReplicas: 3, maxReplicas: 9 } }));
  const { autoscale, change, failures, reconcile, log, condition, clock } = store;
  failures.set('Scale', new ApiError(403, 'Forbidden', 'only Git may change it'));
  change({ autoscaling: { minReplicas: 2, maxReplicas: 9 } });
  autoscale(2, '2026-01-01T00:00:00Z');
  await reconcile();
  await clock.run(1_000);
  await reconcile();
  await reconcile();
  expect(log.filter((entry) => entry.startsWith('scale'))).toHaveLength(1);
  expect(log.at(-1)).toBe('drain');
  expect(condition('Degraded')?.message).toContain('only Git may change it');
});

test('if the identity Secret cannot be written, the status keeps the cluster and the drain', async () => {
  const { failures, informers, change, reconcile, status, statefulSetSize } = await ready(edgestore());
  change({ replicas: 2 });
  await reconcile();
  const identity = informers.of('secret', KEY).get('shop-identity');
  if (identity === undefined) throw new Error('there is no identity');
  informers.cacheOf(kinds.secret)?.delete(identity);
  failures.set('Secret', new ApiError(403, 'Forbidden', 'exceeded quota'));
  await reconcile();
  expect(status()).toMatchObject({
    phase: 'Refused',
    clusterId: 'c1',
    readyReplicas: 3,
    drain: { pod: 'shop-2' },
  });
  failures.clear();
  await reconcile();
  expect([status()?.phase, statefulSetSize()]).toEqual(['ScalingIn', 3]);
});

test('a claim that is created during a run is not recorded as the volume of the pod before it', async () => {
  const { informers, reconcile, status } = await ready(edgestore());
  const labels = { 'app.kubernetes.io/instance': 'shop' };
  const metadata = { name: 'data-shop-1', namespace: 'edge', labels, uid: 'new' };
  const run = reconcile();
  informers.cacheOf(kinds.claim)?.set({ metadata, spec: { resources: { requests: { storage: '1Ti' } } } });
  await run;
  expect(status()?.replicaStatus?.[1]?.volume).toBeUndefined();
});

test('a hibernated EdgeStore has no replicas, and keeps their volumes and Services', async () => {
  const { change, reconcile, statefulSetSize, informers } = await ready(edgestore());
  for (const ordinal of [0, 1, 2])
    informers.cacheOf(kinds.claim)?.set({
      metadata: {
        name: `data-shop-${ordinal}`,
        namespace: 'edge',
        labels: { 'app.kubernetes.io/instance': 'shop' },
      },
      spec: { resources: { requests: { storage: '1Gi' } } },
    });
  change({ hibernated: true });
  await reconcile();
  expect(statefulSetSize()).toBe(0);
  expect([...informers.of('service', KEY).keys()]).toContain('shop-2');
  change({ hibernated: false, replicas: 1 });
  await reconcile();
  expect(statefulSetSize()).toBe(3);
});

test.each([
  [['serve', '--quota-backend-bytes=1'], true],
  [['serve', '--name=a'], false],
])('whether a StatefulSet with %j sets a quota: %p', (args, hasQuota) => {
  const spec = { template: { spec: { containers: [{ name: 'edgestore', args }] } } };
  expect(liveStatefulSet({ metadata: { name: 'shop' }, spec })?.hasQuota).toBe(hasQuota);
});

test("the memory request of a StatefulSet is that of the replica's container", () => {
  const container = (name: string, memory: string) => ({ name, resources: { requests: { memory } } });
  const spec = {
    template: { spec: { containers: [container('sidecar', '1Gi'), container('edgestore', '256Mi')] } },
  };
  expect(liveStatefulSet({ metadata: { name: 'shop' }, spec })?.memoryRequest).toBe('256Mi');
});

test.each([
  ['pods "shop-0" is forbidden: exceeded quota', true],
  ['pvc data-shop-0 is being deleted', false],
])('a pod cannot be created because %s: reported is %s', async (message, isReported) => {
  const { reconcile, foreignEvents, clock, condition, start } = setUp(edgestore());
  foreignEvents.push({ type: 'Warning', reason: 'FailedCreate', message, metadata: {} });
  for (let i = 0; i < 3; i++) {
    await reconcile();
    await clock.run(15_000);
  }
  expect(condition('Degraded')?.message === message).toBe(isReported);
  start(0);
  await reconcile();
  expect(condition('Degraded')?.status).toBe('False');
});

type Fixture = ReturnType<typeof setUp>;

/** The pod that the Service of the primary selects. */
const selected = ({ informers }: Fixture): string | undefined =>
  (informers.of('service', KEY).get('shop-primary')?.['spec'] as { selector: Record<string, string> })
    .selector['statefulset.kubernetes.io/pod-name'];

/** Changes an object in the cache, as a controller of Kubernetes would. */
function update({ informers }: Fixture, kind: 'pod' | 'statefulSet', name: string, fields: object): void {
  informers.cacheOf(kinds[kind])?.set({ ...informers.of(kind, KEY).get(name)!, ...fields });
}

const notReady = { status: { phase: 'Running', podIP: '10.0.0.1', conditions: [] } };

/** Reconciles once a second. */
async function reconcileFor({ reconcile, clock }: Fixture, seconds: number): Promise<void> {
  for (let i = 0; i < seconds; i++) {
    await clock.run(1_000);
    await reconcile();
  }
}

test('the primary loses its clients and sends its writes while the Service leads nowhere', async () => {
  const store = await ready(edgestore());
  expect([selected(store), store.status()?.primary]).toEqual(['shop-0', 'shop-0']);
  update(store, 'pod', 'shop-0', notReady);
  await reconcileFor(store, 15);
  expect(selected(store)).toBe('shop-0');
  await reconcileFor(store, 1);
  expect([selected(store), store.status()?.primary]).toEqual(['none', undefined]);
  expect(store.condition('Available')?.message).toContain('shop-primary leads to none');
  await reconcileFor(store, 3);
  expect(store.log.filter((entry) => entry !== 'status')).toEqual([
    'Service shop-primary',
    'disconnectClients',
    'flush',
    'flush',
    'Service shop-primary',
  ]);
  expect([selected(store), store.status()?.primary]).toEqual(['shop-1', 'shop-1']);
  expect(store.events).toContain('PrimaryMoved');
  store.start(0, 1, 2);
  await reconcileFor(store, 30);
  expect(selected(store)).toBe('shop-1');
});

test('after a failover, the old primary loses its clients when it returns, once', async () => {
  const store = await ready(edgestore());
  update(store, 'pod', 'shop-0', notReady);
  store.replicaReports.delete('shop-0');
  await reconcileFor(store, 60);
  expect([selected(store), store.log.includes('disconnectClients')]).toEqual(['shop-1', false]);
  expect(store.events).toContain('PrimaryFailedOver');
  store.start(0, 1, 2);
  await reconcileFor(store, 5);
  expect(store.log.filter((entry) => entry === 'disconnectClients')).toHaveLength(1);
});

/** What Kubernetes does first when it deletes a pod. */
function terminate(store: Fixture, name: string, fields: object = {}): void {
  const { metadata } = store.informers.of('pod', KEY).get(name)!;
  const deleted = { ...metadata, deletionTimestamp: '2026-01-01T00:00:00Z' };
  update(store, 'pod', name, { metadata: deleted, ...fields });
}

test('hibernation keeps the primary, even if its pod ends first and returns last', async () => {
  const store = await ready(edgestore());
  store.change({ hibernated: true });
  await store.reconcile();
  for (const name of ['shop-0', 'shop-1', 'shop-2']) {
    terminate(store, name);
    await store.reconcile();
  }
  await reconcileFor(store, 60);
  store.change({ hibernated: false });
  await store.reconcile();
  store.start(0, 1, 2);
  update(store, 'pod', 'shop-0', { status: { phase: 'Pending' } });
  await reconcileFor(store, 5);
  expect(selected(store)).toBe('shop-0');
});

test('the Event does not claim a handover by a primary that has ended unobserved', async () => {
  const store = await ready(edgestore());
  terminate(store, 'shop-0', notReady);
  store.start(1, 2);
  await reconcileFor(store, 20);
  expect(store.notes[store.events.indexOf('PrimaryMoved')]).toBe(
    'shop-primary leads to shop-1 instead of shop-0, which has ended. ' +
      'Unless it has shut down cleanly, its last writes may be missing',
  );
});

test.each([{ logLevel: 'debug' }, { hibernated: true }, { replicas: 2 }] as const)(
  'a claim that is being deleted is reported, and %j waits',
  async (change) => {
    const store = await ready(edgestore());
    const labels = { 'app.kubernetes.io/instance': 'shop' };
    store.informers.cacheOf(kinds.claim)?.set({
      metadata: { name: 'data-shop-0', namespace: 'edge', labels, deletionTimestamp: '2026-01-01T00:00:00Z' },
      spec: { resources: { requests: { storage: '1Gi' } } },
    });
    store.change(change);
    await store.reconcile();
    update(store, 'statefulSet', 'shop', { status: { currentRevision: '', updateRevision: 'new' } });
    await reconcileFor(store, 3);
    expect(store.condition('Degraded')).toMatchObject({ status: 'True', reason: 'VolumeDeleting' });
    expect(store.condition('Degraded')?.message).toContain('data-shop-0');
    expect(store.informers.of('statefulSet', KEY).get('shop')?.['spec']).toMatchObject({
      replicas: 3,
      updateStrategy: { rollingUpdate: { partition: 256 } },
    });
    expect(store.events).toEqual(['VolumeDeleting']);
  },
);

test('an update is not reported as finished before Kubernetes has seen the new template', async () => {
  const store = await ready(edgestore());
  store.change({ logLevel: 'debug' });
  await store.reconcile();
  const { metadata } = store.informers.of('statefulSet', KEY).get('shop')!;
  update(store, 'statefulSet', 'shop', {
    metadata: { ...metadata, generation: 2 },
    status: { observedGeneration: 1 },
  });
  await store.reconcile();
  expect([store.status()?.phase, store.events]).toEqual(['Updating', []]);
});

test.each([
  ['LostCompareAndSwap', { alarms: ['lostCompareAndSwap'] }],
  ['ForeignVolume', { clusterId: 'c2' }],
  ['Healthy', { clusterId: 'c2', serving: false, configuration: { number: 0, members: [] } }],
])('the reason is %s if a replica reports %j', async (reason, changes) => {
  const store = await ready(edgestore());
  store.replicaReports.set('shop-2', { ...store.replicaReports.get('shop-2')!, ...changes });
  await reconcileFor(store, 20);
  expect(store.condition('Degraded')?.reason).toBe(reason);
  expect(store.events).toEqual(reason === 'Healthy' ? [] : [reason]);
});

test('clients get the CA from a ConfigMap, which has nothing else', async () => {
  const { informers } = await ready(edgestore());
  const ca = secretText(informers.of('secret', KEY).get('shop-client-tls'), 'ca.crt');
  expect(ca).toContain('BEGIN CERTIFICATE');
  expect(informers.of('configMap', KEY).get('shop-ca-bundle')?.['data']).toEqual({
    'ca.crt': `${ca.trim()}\n`,
  });
});

/** A running EdgeStore of three replicas, to whose spec a group has been added. */
async function becomingGroup() {
  const all = setUp(edgestore());
  await all.reconcile();
  all.start(0, 1, 2);
  await all.reconcile();
  all.change({ group: 'a' });
  const specOf = (name: string) =>
    all.informers.of('service', KEY).get(name)?.['spec'] as {
      selector: Record<string, string>;
      sessionAffinity: string;
    };
  return {
    ...all,
    routes: () => [
      specOf('shop-primary').selector['statefulset.kubernetes.io/pod-name'] ?? 'all',
      specOf('shop-client').sessionAffinity,
    ],
    /** @param changes of the report of each replica; null: it does not answer */
    async hear(...changes: (Partial<ReplicaReport> | null)[]): Promise<void> {
      for (const [i, change] of changes.entries())
        if (change === null) all.replicaReports.delete(`shop-${i}`);
        else all.replicaReports.set(`shop-${i}`, report(i, [0, 1, 2], change));
      await all.clock.run(16_000);
      await all.reconcile();
      await all.reconcile();
    },
  };
}

test('clients stay at one replica until all share the history of the group, and then for good', async () => {
  const { hear, routes, status, events } = await becomingGroup();
  for (const last of [{}, null, groupOf(0, [0]), groupOf(0, [1, 2, 0], { role: 'copying' })]) {
    await hear(last, groupOf(1, [1, 2]), groupOf(2, [1, 2]));
    expect([status()?.group, ...routes()]).toEqual([undefined, 'shop-0', 'ClientIP']);
  }
  await hear(groupOf(0), groupOf(1), groupOf(2));
  expect([status()?.group, ...routes()]).toEqual(['a', 'all', 'None']);
  await hear(null, groupOf(1, [1, 2]), groupOf(2, [1, 2]));
  expect([status()?.primary, ...routes()]).toEqual(['shop-1', 'all', 'None']);
  expect(events.filter((reason) => reason === 'GroupFormed')).toHaveLength(1);
});

test('before a group is dissolved, its clients are led to the replica that is updated last', async () => {
  const { hear, routes, status, change, log } = await becomingGroup();
  await hear(...[0, 1, 2].map((i) => groupOf(i, [2, 1, 0])));
  change({ group: undefined });
  log.length = 0;
  await hear();
  expect([status()?.group, ...routes()]).toEqual([undefined, 'shop-0', 'ClientIP']);
  expect(log.filter((line) => /shop-primary|StatefulSet/.test(line))[0]).toBe('Service shop-primary');
  await hear();
  expect(log.filter((line) => line === 'disconnectClients')).toHaveLength(2);
});

test('the operator writes nothing at the members of a split group', async () => {
  const { hear, keys, clock } = await becomingGroup();
  const split = { split: true };
  const writesAfter = async (...reports) => {
    await hear(...reports);
    keys.clear();
    await clock.run(3_600_000);
    await hear(...reports);
    await clock.run(1_000);
    return keys.size;
  };
  expect(
    await writesAfter(groupOf(0, [0, 1], split), groupOf(0, [0, 1], split), groupOf(2, [2], split)),
  ).toBe(0);
  expect(await writesAfter(groupOf(0), groupOf(0), groupOf(0))).toBe(3);
});

test('a split group is Degraded, and the message names its parts', async () => {
  const { hear, condition, events } = await becomingGroup();
  const split = { split: true };
  await hear(groupOf(0, [0, 1], split), groupOf(1, [0, 1], split), groupOf(2, [2], split));
  expect(condition('Degraded')).toMatchObject({
    reason: 'GroupSplit',
    message: expect.stringContaining('[shop-0, shop-1] and [shop-2]'),
  });
  expect(events).toContain('GroupSplit');
  await hear(groupOf(0), groupOf(1), groupOf(2));
  expect(condition('Degraded')?.status).toBe('False');
});

const claim = (spec: object, phase = 'Pending'): KubeObject => ({
  metadata: {
    name: 'data-shop-0',
    namespace: 'edge',
    uid: 'claim-0',
    creationTimestamp: '2000-01-01T00:00:00Z',
    labels: { 'app.kubernetes.io/instance': 'shop' },
  },
  spec,
  status: { phase },
});

test.each<[string, KubeObject, boolean]>([
  ['has never had a volume', claim({ storageClassName: 'fats' }), true],
  ['is bound', claim({ volumeName: 'pv' }, 'Bound'), false],
  ['is about to be bound', claim({ volumeName: 'pv' }), false],
  ['is being filled from a snapshot', claim({ dataSource: { name: 's' } }), false],
])('the claim of an earlier EdgeStore that %s', async (_, found, isDeleted) => {
  const { informers, log, status, reconcile } = setUp(edgestore());
  informers.cacheOf(kinds.claim)!.set(found);
  await reconcile();
  expect(log).toEqual(isDeleted ? ['delete data-shop-0', 'status'] : ['status']);
  expect(status()?.phase).toBe(isDeleted ? 'Pending' : 'Refused');
});

test.each([
  [{ storageClassName: 'fats' }, 'has no volume of the storage class "fats"'],
  [{}, 'has no volume and no storage class: make one the default of the cluster'],
])('the status says why a claim with %j is not bound', async (spec, text) => {
  const { informers, condition, reconcile } = setUp(edgestore());
  await reconcile();
  informers.cacheOf(kinds.claim)!.set(claim({ ...spec, resources: { requests: { storage: '1Gi' } } }));
  const message = 'pod has unbound immediate PersistentVolumeClaims. not found';
  informers.cacheOf(kinds.pod)!.set({
    metadata: { ...claim({}).metadata, name: 'shop-0', uid: 'pod-0' },
    spec: { containers: [] },
    status: {
      phase: 'Pending',
      conditions: [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message }],
    },
  });
  await reconcile();
  expect(condition('Degraded')).toMatchObject({
    reason: 'VolumeNotBound',
    message: `shop-0: the claim data-shop-0 ${text}`,
  });
});
