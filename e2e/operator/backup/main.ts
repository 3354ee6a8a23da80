/**
 * Backups, restores and imports on a real cluster, with a real S3 server and a real etcd.
 *
 *   node e2e/operator/backup/main.ts [--name e2e-backup] [--keep] [--only REGEXP]
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { issue, makeCa } from '../../../operator/certificates/issue.ts';
import type { EdgeStoreBackup } from '../../../operator/resource/backup.ts';
import type { EdgeStoreStatus } from '../../../operator/resource/status.ts';
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import { etcdCluster } from '../../support/etcd.ts';
import { freePort } from '../../support/ports.ts';
import { run } from '../../support/process.ts';
import { S3_CREDENTIALS, startS3 } from '../../support/s3.ts';
import { hasFailed, runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';
import { loseVolume } from '../cases/repair-cases.ts';
import { SYSTEM, createStore, install, restrictedNamespace } from '../install.ts';
import { RealCluster } from '../real-cluster.ts';
import { DeployedStore } from '../store.ts';
import {
  backUpDeleteRestore,
  checkRecovered,
  destroy,
  lastingAddress,
  plugin,
  s3Target,
} from './disaster.ts';

const { values } = parseArgs({
  options: {
    name: { type: 'string', default: 'e2e-backup' },
    keep: { type: 'boolean', default: false },
    only: { type: 'string' },
  },
});
runOnly(values.only);
await using dir = TempDir.create('backup');
await using cluster = await RealCluster.start(values.name, values.keep);
const host = cluster.settings.net?.hostAddress;
await using s3 = await startS3(dir, host);
cluster.loadImage();
await install(cluster, '--set', 'operator.replicas=1');
const namespace = `vault-${process.pid}`;
await restrictedNamespace(cluster, namespace);
const shop = new DeployedStore(cluster, namespace, 'shop');
const target = await s3Target(shop, s3);
const BACKUPS = `/apis/edgestore.dev/v1alpha1/namespaces/${namespace}/edgestorebackups`;
const WAIT_S = 240;

const statusOf = async (store: DeployedStore) => (await store.get()).status as EdgeStoreStatus;
const backups = async () => (await cluster.api.list(BACKUPS)).items as unknown as EdgeStoreBackup[];
const backupStatus = async (name: string) =>
  ((await cluster.api.get(`${BACKUPS}/${name}`)) as EdgeStoreBackup).status;

const degraded = (store: DeployedStore, pattern: RegExp): Promise<string> =>
  until(`${store.name} is Degraded`, WAIT_S, async () => {
    const { reason, message } = (await store.condition('Degraded')) ?? {};
    assert.match(`${reason}: ${message}`, pattern);
    return message;
  });

/** Runs etcdctl at a URL, or at the first replica of an EdgeStore. */
async function etcdctl(at: DeployedStore | string, ...args: readonly string[]): Promise<string> {
  const url = typeof at === 'string' ? at : (await at.endpoints())[0]?.url;
  const { code, stdout, stderr } = await run(tool('etcdctl'), [
    `--endpoints=${url}`,
    '--command-timeout=30s',
    '--dial-timeout=30s',
    ...args,
  ]);
  assert.equal(code, 0, stderr);
  return stdout.trim();
}
const ROOT_USER = '--user=root:pass:word';
const read = (store: DeployedStore): Promise<string> =>
  etcdctl(store, ROOT_USER, 'get', 'key', '--print-value-only');
const write = (store: DeployedStore, value: string): Promise<string> =>
  etcdctl(store, ROOT_USER, 'put', 'key', value);

await step('an etcd with TLS and users is imported, once a wrong address has been corrected', async () => {
  const [url, plainUrl] = [`https://${host}:${await freePort()}`, `http://${host}:${await freePort()}`];
  const ca = await makeCa('etcd', Date.now());
  const { certPem, keyPem } = await issue(ca, 'etcd', [host ?? ''], Date.now());
  const files = { 'ca.crt': ca.certPem, 'tls.crt': certPem, 'tls.key': keyPem };
  for (const [name, text] of Object.entries(files)) writeFileSync(dir.join(name), text);
  await using etcd = await etcdCluster({
    dir,
    flags: [
      ...['--listen-client-urls', `${url},${plainUrl}`, '--bcrypt-cost=4', '--client-cert-auth'],
      `--trusted-ca-file=${dir.join('ca.crt')}`,
      `--cert-file=${dir.join('tls.crt')}`,
      `--key-file=${dir.join('tls.key')}`,
    ],
  });
  await etcd.start();
  for (const command of ['put key imported', 'user add root --new-user-password=pass:word', 'auth enable'])
    await etcdctl(plainUrl, ...command.split(' '));
  const stringData = { ...files, username: 'root', password: 'pass:word' };
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'root', namespace },
    stringData,
  });
  await createStore(cluster, namespace, 'shop', {
    replicas: 2,
    slotBase: 8,
    bootstrap: { import: { endpoints: [`http://${host}:1`], userSecretName: 'root' } },
  });
  const message = await degraded(shop, /^BootstrapFailing.*ECONNREFUSED/);
  assert.deepEqual(await shop.pods(), []);
  await shop.patch({
    bootstrap: { import: { endpoints: [url], caSecretName: 'root', certificateSecretName: 'root' } },
  });
  await shop.ready(2, WAIT_S);
  assert.equal(await read(shop), 'imported');
  await assert.rejects(etcdctl(shop, 'get', 'key'), /user name is empty/);
  return message;
});

await step('the first replica loses its volume: it gets the present data, not the initial ones', async () => {
  await write(shop, 'later');
  const before = await statusOf(shop);
  await loseVolume(shop, 0);
  await until('the replica has been replaced', WAIT_S, async () => {
    const { volume, ready } = (await statusOf(shop)).replicaStatus?.[0] ?? {};
    return ready === true && volume !== before.replicaStatus?.[0]?.volume;
  });
  await shop.ready(2, WAIT_S);
  assert.equal(await read(shop), 'later');
  const { clusterId, bootstrap } = await statusOf(shop);
  assert.deepEqual([clusterId, bootstrap], [before.clusterId, before.bootstrap]);
});

await step('wrong credentials make the EdgeStore Degraded, with the words of the server', async () => {
  await s3Target(shop, s3, { ...S3_CREDENTIALS, AWS_SECRET_ACCESS_KEY: 'wrong' });
  await shop.patch({
    replicas: 1,
    backup: { target, schedule: '@yearly', timeZone: 'Asia/Tokyo', retention: { count: 1 } },
  });
  return degraded(shop, /^BackupFailed.*SignatureDoesNotMatch/).finally(() => s3Target(shop, s3));
});

await step('the operator and the pod are killed during an upload: the backup completes', async () => {
  s3.program.signal('SIGSTOP');
  try {
    await plugin(shop, 'backup', 'shop', '--name=interrupted', '--no-wait');
    await until('the status shows the upload', WAIT_S, async () =>
      (await backupStatus('interrupted'))?.message?.startsWith('uploading'),
    );
    await cluster.kubectl(['delete', 'pods', '--all', '-n', SYSTEM, '--force']);
    await cluster.kubectl(['delete', 'pod', '-l', 'job-name=interrupted-backup', '-n', namespace]);
  } finally {
    s3.program.signal('SIGCONT');
  }
  await until(
    'the backup is complete',
    WAIT_S,
    async () => (await statusOf(shop)).backup?.lastSuccessName === 'interrupted',
  );
  assert.equal(s3.backups().length, 1);
  await shop.waitFor('Degraded', 'False', WAIT_S);
  await plugin(shop, 'restore', 'copy', '--from=interrupted');
  const copy = new DeployedStore(cluster, namespace, 'copy');
  assert.equal(await read(copy), 'later');
  await destroy(copy);
});

await step('retention deletes the older scheduled backup and its record, but no other', async () => {
  await write(shop, 'scheduled');
  await shop.patch({ backup: { schedule: '* * * * *' } });
  const seen = new Set<string | undefined>(['interrupted']);
  await until(
    'two scheduled backups have succeeded',
    WAIT_S,
    async () => seen.add((await statusOf(shop)).backup?.lastSuccessName).size > 2,
  );
  await shop.patch({ backup: { suspend: true } });
  await until('files and records agree', WAIT_S, async () => {
    const kept = (await backups()).filter(({ status }) => status?.phase !== 'Failed');
    assert.deepEqual(kept.map(({ status }) => `site/${status?.path}`).sort(), s3.backups());
    return kept.length === 2;
  });
  return `\n${await cluster.kubectl(['get', 'estb', '-n', namespace])}`;
});

await step('a misspelled field and a missing ServiceAccount are reported, and can be corrected', async () => {
  // Too long for the name of a Job.
  const name = 'long.name-'.repeat(10) + 'end';
  const reports = (pattern: RegExp): Promise<unknown> =>
    until(`the backup reports ${pattern}`, WAIT_S, async () => {
      const { phase, message } = (await backupStatus(name)) ?? {};
      assert.match(`${phase}: ${message}`, pattern);
      return true;
    });
  await shop.patch({
    backup: {
      target: { s3: { serviceAccountName: 'uploader' } },
      podTemplate: { spec: { nodeSelecter: {} } },
    },
  });
  await plugin(shop, 'backup', 'shop', `--name=${name}`, '--no-wait');
  await reports(/unknown field.*nodeSelecter/);
  await shop.patch({ backup: { podTemplate: null } });
  await reports(/serviceaccount "uploader" not found/);
  await cluster.kubectl(['create', 'serviceaccount', 'uploader', '-n', namespace]);
  await reports(/^Completed/);
});

await step(
  'the only volume is lost: the status names the backup, and the bucket suffices to restore it',
  async () => {
    await loseVolume(shop, 0);
    const message = await degraded(
      shop,
      /^DataLost.*only replica.*kubectl edgestore restore shop --from long\.name-/,
    );
    await destroy(shop);
    await cluster.api.remove(BACKUPS);
    await createStore(cluster, namespace, 'shop', {
      replicas: 1,
      bootstrap: { restore: { source: target, path: `${namespace}/shop/` } },
    });
    await shop.ready(1, WAIT_S);
    assert.equal(await read(shop), 'scheduled');
    await destroy(shop);
    return message;
  },
);

await step('restored from a volume, under an apiserver that keeps its client certificate', async () => {
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'backups', namespace },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  });
  const address = await lastingAddress(new DeployedStore(cluster, namespace, 'tenant'));
  const store = await createStore(cluster, namespace, 'tenant', {
    replicas: 1,
    storage: { retention: 'Delete' },
    tls: { client: { clientCertAuth: true, extraNames: [address] } },
    backup: { target: { volume: { claimName: 'backups' } } },
  });
  await store.ready(1, WAIT_S);
  const secret = await cluster.api.get(`/api/v1/namespaces/${namespace}/secrets/tenant-client-tls`);
  for (const [name, value] of Object.entries((secret as { data: Record<string, string> }).data))
    writeFileSync(dir.join(name), value, 'base64');
  await using plane = await ControlPlane.create({
    dir,
    name: 'tenant',
    etcd: `https://${address}:2379`,
    apiserverOnly: true,
    apiserverFlags: [
      `--etcd-cafile=${dir.join('ca.crt')}`,
      `--etcd-certfile=${dir.join('tls.crt')}`,
      `--etcd-keyfile=${dir.join('tls.key')}`,
    ],
  });
  await plane.start(WAIT_S);
  await backUpDeleteRestore(store, plane);
  await checkRecovered(plane);
});

if (hasFailed()) await cluster.diagnose(namespace);
await cluster[Symbol.asyncDispose]();
process.exit();
