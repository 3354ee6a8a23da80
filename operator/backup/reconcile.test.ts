import { expect, test } from '@jest/globals';
import { silent } from '../../datastore/host/log.ts';
import { SimClock } from '../../datastore/testing/sim-clock.ts';
import { SimRandom } from '../../datastore/testing/sim-random.ts';
import { ObjectWriter } from '../apply/object-writer.ts';
import { peersConfigMap } from '../desired/config-map.ts';
import { kinds } from '../desired/kinds.ts';
import { backupJobName, labelsOf } from '../desired/names.ts';
import { createMetrics } from '../metrics.ts';
import { identitySecret } from '../reconcile/identity.ts';
import { Informers } from '../reconcile/informers.ts';
import { ResourceMetrics } from '../reconcile/resource-metrics.ts';
import { statusWriter } from '../reconcile/status-writer.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import { Applier } from '../runtime/apply.ts';
import { keyOf, type KubeObject } from '../runtime/objects.ts';
import { FakeApiserver } from '../runtime/testing.ts';
import { formatTime } from '../runtime/timestamps.ts';
import { backupSpec, edgestore } from '../testing.ts';
import { reconcileBackups } from './reconcile.ts';
import type { BackupPorts } from './workers.ts';

const KEY = 'edge/shop';
const ready = {
  replicaStatus: [{ name: 'shop-0', slot: 0, ready: true, state: 'Ready', lag: 'CaughtUp' }],
} as const;
const restoring = edgestore({ bootstrap: { restore: { source: backupSpec.target, path: 'a.db' } } }, {});

function setUp(store: EdgeStore) {
  const [clock, client] = [new SimClock(), new FakeApiserver()];
  const ignore = (): void => {};
  const informers = new Informers({
    client,
    clock,
    namespaces: [],
    random: new SimRandom(1),
    log: silent,
    onChange: ignore,
    onList: ignore,
  });
  informers.knowsBackups = true;
  informers.edgestores.set({ ...store });
  const stored = (object: KubeObject): KubeObject => ({
    ...object,
    metadata: {
      ...object.metadata,
      uid: object.metadata.name,
      creationTimestamp: formatTime(clock.wallMs()),
    },
  });
  client.answer = ({ method, body }) => {
    const object = body as KubeObject;
    if (method !== 'PATCH') return method === 'POST' ? stored(object) : object;
    const cache = object.kind === 'EdgeStore' ? informers.edgestores : informers.backups;
    return { ...cache.get(keyOf(object))!, status: object['status'] };
  };
  const applier = new Applier(client);
  const events = { record: ignore, flush: () => Promise.resolve() };
  const ports: BackupPorts = {
    client,
    clock,
    informers,
    applier,
    events,
    writer: new ObjectWriter(client, applier, (resource) => informers.cacheOf(resource)),
    statusWriter: statusWriter(applier, informers.edgestores, events),
    podEvents: {
      warningOf: () => Promise.resolve(null),
      claimWarningOf: () => Promise.resolve(null),
      rejectionOf: () => Promise.resolve(null),
    },
    metrics: new ResourceMetrics(createMetrics(false)),
    progressOf: () => Promise.resolve(null),
    statefulSetDefaults: {
      replicaImage: 'i:1',
      replicaImagePullPolicy: '',
      clusterDomain: 'cluster.local',
      arbitraryUserIds: false,
      ipv6: false,
    },
  };
  return {
    clock,
    client,
    informers,
    status: () => informers.edgestore(KEY)?.status,
    backups: () => informers.backupsOf(KEY).map(({ status }) => `${status?.phase}: ${status?.message}`),
    request: (name: string) =>
      informers.backups.set(
        stored({
          metadata: { name, namespace: 'edge' },
          spec: { edgeStoreName: 'shop', target: backupSpec.target },
        }),
      ),
    identify: (of: EdgeStore, clusterId: string | null) =>
      informers.cacheOf(kinds.secret)?.set(identitySecret(of, 't', clusterId).object),
    deleted: () =>
      client.calls.filter(({ method }) => method === 'DELETE').map(({ path }) => path.split('/').at(-1)),
    /** Adds a pod, as the Job controller does. */
    async addPod(job: string, suffix: number, status: object) {
      await clock.run(1_000);
      const metadata = {
        name: `${job}-${suffix}`,
        namespace: 'edge',
        labels: { ...labelsOf('shop'), 'batch.kubernetes.io/job-name': job },
        ownerReferences: [{ apiVersion: 'batch/v1', kind: 'Job', name: job, uid: job }],
      };
      const pod = stored({ metadata, spec: { containers: [] }, status });
      informers.cacheOf(kinds.pod)?.set(pod);
      return pod;
    },
    /** @returns the kinds of all objects that have been created */
    async settle() {
      for (let i = 0; i < 4; i++) await reconcileBackups(ports, KEY);
      return client.calls
        .filter(({ method }) => method === 'POST')
        .map(({ body }) => (body as KubeObject).kind);
    },
  };
}

test('nothing is restored into the volumes of an earlier EdgeStore, nor into adopted ones', async () => {
  const { identify, settle, status } = setUp(restoring);
  identify(edgestore({}, {}, { uid: 'uid-0' }), 'c1');
  expect(await settle()).toEqual([]);
  identify(restoring, 'c1');
  expect(await settle()).toEqual([]);
  expect(status()?.bootstrap?.phase).toBe('Skipped');
});

test('a restore only uses a claim that was created for it', async () => {
  const { identify, settle, informers } = setUp(restoring);
  const claim = { metadata: { name: 'data-shop-0', namespace: 'edge', labels: labelsOf('shop') } };
  identify(restoring, null);
  informers.cacheOf(kinds.claim)?.set(claim);
  expect(await settle()).toEqual([]);
  informers.cacheOf(kinds.claim)?.delete(claim);
  expect(await settle()).toEqual(['PersistentVolumeClaim', 'Job']);
});

test('a volume lost after the restore is not restored again, and starts no empty cluster', async () => {
  const restored: EdgeStore = { ...restoring, status: { bootstrap: { phase: 'Completed' } } };
  const { identify, settle } = setUp(restored);
  identify(restored, null);
  expect(await settle()).toEqual([]);
  expect(peersConfigMap(restored, false, 1, 'local').object['data']).toMatchObject({ state: 'existing' });
});

test('backups run one at a time, and one that hangs makes way for the next', async () => {
  const { request, settle, backups, clock } = setUp(edgestore({}, ready));
  request('a');
  expect(await settle()).toEqual(['Job']);
  await clock.run(1_800_000);
  request('b');
  expect(await settle()).toEqual(['Job']);
  await clock.run(1_802_000);
  expect(await settle()).toEqual(['Job', 'Job']);
  expect(backups()).toEqual([
    'Failed: not complete after 1h: starting the Job a-backup',
    'Running: starting the Job b-backup',
  ]);
});

test('after a long absence, the operator makes one backup for all that it has missed', async () => {
  const backup = { lastScheduleTime: '1969-01-01T00:00:00Z' };
  const { settle, status, clock } = setUp(edgestore({ backup: backupSpec }, { ...ready, backup }));
  expect(await settle()).toEqual(['EdgeStoreBackup', 'Job']);
  expect(Date.parse(status()?.backup?.nextScheduleTime ?? '')).toBeGreaterThan(clock.wallMs());
});

test('a missing CRD is reported', async () => {
  const { settle, status, informers } = setUp(edgestore({ backup: backupSpec }, ready));
  informers.knowsBackups = false;
  expect(await settle()).toEqual([]);
  expect(status()?.backup?.problem).toContain('CRD');
});

const evicted = { phase: 'Failed', reason: 'Evicted', message: 'the disk is full' };

test('a backup fails when three pods have been evicted, which are not taken for replicas', async () => {
  const { request, settle, backups, addPod, informers } = setUp(edgestore({}, ready));
  request('a');
  await settle();
  for (const [i, phase] of ['Running', 'Running', 'Failed'].entries()) {
    await addPod('a-backup', 22224 + i, evicted);
    await settle();
    expect(backups()).toEqual([`${phase}: the disk is full`]);
  }
  expect(informers.byOrdinal('pod', KEY).size).toBe(0);
});

test('a Job that has lost the pod with its result is repeated', async () => {
  const { request, settle, informers, deleted } = setUp(edgestore({}, ready));
  request('a');
  await settle();
  const jobs = informers.cacheOf(kinds.job)!;
  const job = { ...jobs.get('edge/a-backup')!, status: { completionTime: formatTime(0) } };
  jobs.set(job);
  await settle();
  expect(deleted()).toContain('a-backup');
  jobs.delete(job);
  expect((await settle()).length).toBeGreaterThan(1);
});

test('a bootstrap waits for the pod of an earlier Job, and does not pile up evicted pods', async () => {
  const { identify, settle, addPod, informers, deleted } = setUp(restoring);
  identify(restoring, null);
  const earlier = await addPod('shop-bootstrap', 22222, { phase: 'Running' });
  expect(await settle()).not.toContain('Job');
  informers.cacheOf(kinds.pod)?.delete(earlier);
  expect(await settle()).toContain('Job');
  for (let i = 0; i < 5; i++) await addPod('shop-bootstrap', 22224 + i, evicted);
  await settle();
  expect(new Set(deleted())).toEqual(new Set(['shop-bootstrap-22224']));
});

test('backups with long names get valid and different Jobs', () => {
  const [a, b] = ['a', 'b'].map((end) => backupJobName('x.'.repeat(99) + end));
  expect(a).toMatch(/^(?=.{63}$)(x\.)+\w+-backup$/);
  expect(a).not.toBe(b);
});

test.each([{ containers: [null] }, { containers: { name: 'edgestore' } }])(
  'the malformed pod template %j does not keep a backup running for ever',
  async (spec) => {
    const { request, settle, backups, clock } = setUp(edgestore({ podTemplate: { spec } }, ready));
    request('a');
    await settle();
    await clock.run(3_602_000);
    await settle();
    expect(backups()[0]).toMatch(/^Failed/);
  },
);

test.each([{ keys: 'many' }, { location: 'x'.repeat(3_000) }, { warning: 1 }])(
  'a result that the status cannot hold fails the backup (%#)',
  async (wrong) => {
    const { request, settle, backups, addPod } = setUp(edgestore({}, ready));
    request('a');
    await settle();
    const message = JSON.stringify({ location: 'a', revision: 1, keys: 1, sizeBytes: 1, ...wrong });
    const state = { terminated: { exitCode: 0, message } };
    await addPod('a-backup', 22222, { containerStatuses: [{ name: 'edgestore', state }] });
    await settle();
    expect(backups()).toEqual(['Failed: the pod has ended without a result']);
  },
);

test('a flood of backups neither delays the replicas, nor is rewritten whenever one starts', async () => {
  const { request, settle, client, informers } = setUp(edgestore({}, ready));
  for (let i = 100; i < 300; i++) request(`b${i}`);
  await settle();
  expect(client.calls.length).toBeLessThan(50);
  for (let i = 0; i < 5; i++) await settle();
  const before = client.calls.length;
  informers.backups.delete(informers.backups.get('edge/b100')!);
  await settle();
  expect(client.calls.length - before).toBeLessThan(10);
});

test('a Job has the common labels, and the account and DNS policy of the replicas', async () => {
  const spec = { serviceAccountName: 'store', dnsPolicy: 'None' };
  const backup = { ...backupSpec, target: { s3: { bucket: 'b' } } };
  const store = edgestore({ backup, commonLabels: { team: 'a' }, podTemplate: { spec } }, ready);
  const { settle, informers } = setUp(store);
  await settle();
  expect([...informers.of('job', KEY).values()]).toMatchObject([
    { metadata: { labels: { team: 'a' } }, spec: { template: { spec } } },
  ]);
});

test('a backup to a claim that does not exist says so at once', async () => {
  const { request, settle, backups, clock, addPod } = setUp(edgestore({}, ready));
  request('a');
  await settle();
  const message = 'persistentvolumeclaim "backups" not found';
  const lastTransitionTime = formatTime(clock.wallMs());
  const conditions = [
    { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message, lastTransitionTime },
  ];
  await addPod(backupJobName('a'), 1, { phase: 'Pending', conditions });
  await settle();
  expect(backups()).toEqual([`Running: the pod a-backup-1 cannot start: ${message}`]);
});
