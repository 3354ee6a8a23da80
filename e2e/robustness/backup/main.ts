/**
 * `edgestore backup` with a real S3 server, and what can go wrong with it.
 *
 *   node e2e/robustness/backup/main.ts
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { edgestoreCluster, edgestoreMain } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import { LOOPBACK } from '../../support/ports.ts';
import { Program, run } from '../../support/process.ts';
import { BUCKET, S3_CREDENTIALS, startS3 } from '../../support/s3.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { Rpc } from '../shared/rpc.ts';
import { otherServerSteps } from './other-servers.ts';

await using dir = TempDir.create('backup');
await using s3 = await startS3(dir);
writeFileSync(dir.join('token'), 'admin-token');
const tokenFlag = `--admin-token-file=${dir.join('token')}`;
await using store = await edgestoreCluster({ dir, flags: [tokenFlag] });
await store.start();
const [endpoint = ''] = store.endpoints;

/** More than one part of an upload. */
const values = Array.from({ length: 12 }, () => randomBytes(500_000).toString('hex'));
const writer = new Rpc(endpoint);
for (const [i, value] of values.entries()) await writer.put(`key-${i}`, value);
writer.close();

const env = {
  // Nothing of the user's own settings, and no request to a metadata service.
  ...Object.fromEntries(Object.keys(process.env).flatMap((name) => (/^AWS_/.test(name) ? [[name, '']] : []))),
  AWS_CONFIG_FILE: '/dev/null',
  AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
  AWS_EC2_METADATA_DISABLED: 'true',
  ...S3_CREDENTIALS,
  AWS_ENDPOINT_URL: s3.url,
  NODE_EXTRA_CA_CERTS: s3.caFile,
  TMPDIR: dir.mkdir('scratch'),
};
const site = `s3://${BUCKET}/site/`;
const command = [edgestoreMain(), 'backup', '--s3-path-style', `--endpoints=${endpoint}`, tokenFlag];

/** @returns the output */
async function backup(code: number, args: readonly string[], changes = {}): Promise<string> {
  const result = await run(process.execPath, [...command, ...args], {
    env: { ...env, ...changes },
    timeoutMs: 120_000,
  });
  assert.equal(result.code, code, result.stdout + result.stderr);
  return (result.stdout + result.stderr).trim();
}

/** Restores a backup, starts a replica with it, and compares all values. */
async function checkRestore(location: string): Promise<string> {
  await using own = TempDir.create('restored');
  // As the operator starts it.
  await using restored = await edgestoreCluster({ dir: own, flags: ['--initial-cluster-state=existing'] });
  const output = await backup(0, ['restore', location, `--data-dir=${restored.members[0]?.dataDir}`]);
  await restored.start();
  const reader = new Rpc(restored.endpoints[0] ?? '');
  for (const [i, value] of values.entries())
    assert.ok((await reader.range(`key-${i}`, '')).kvs[0]?.value.toString() === value, `key-${i} differs`);
  reader.close();
  return output;
}

const FIRST = '20260101-000000.db';

await step('a snapshot of the admin API needs the token, even from this machine', async () => {
  assert.equal((await fetch(`${endpoint}/admin/snapshot`)).status, 401);
});

await step('clients that vanish during a snapshot do not prevent later ones', async () => {
  for (let i = 0; i < 6; i++)
    await until('a snapshot begins', 30, async () => {
      const response = await fetch(`${endpoint}/admin/snapshot`, {
        headers: { authorization: 'Bearer admin-token' },
      });
      await response.body?.cancel();
      return response.ok;
    });
});

await step('a backup is restored from S3, although the first replica was unreachable', async () => {
  await backup(0, ['create', site + FIRST, `--endpoints=${LOOPBACK}:1,${endpoint}`]);
  assert.deepEqual(readdirSync(env.TMPDIR), []);
  return checkRestore(site + FIRST);
});

await step('wrong credentials and an unknown CA are named, and no backup is deleted', async () => {
  const wrongKey = { AWS_SECRET_ACCESS_KEY: 'wrong' };
  assert.match(
    await backup(1, ['create', site, '--keep=1'], wrongKey),
    /cannot write s3:.*SignatureDoesNotMatch/,
  );
  assert.match(await backup(1, ['list', site], { NODE_EXTRA_CA_CERTS: '' }), /certificate/);
  assert.match(
    await backup(0, ['list', site], { NODE_EXTRA_CA_CERTS: '', AWS_CA_BUNDLE: s3.caFile }),
    /\.db$/,
  );
  assert.deepEqual(s3.backups(), [`site/${FIRST}`]);
});

await step('an upload that is killed leaves no backup, and the next one removes its parts', async () => {
  // Lets the first part through, but not the second.
  let allowedBytes = 9 * 1_048_576;
  const proxy = createServer((client) => {
    const server = connect(s3.port, LOOPBACK).on('error', () => client.destroy());
    server
      .pipe(client)
      .on('error', () => {})
      .on('close', () => server.destroy());
    client.on('data', (chunk) => (allowedBytes -= chunk.length) > 0 && server.write(chunk));
  }).unref();
  await once(proxy.listen(0, LOOPBACK), 'listening');
  const upload = new Program({
    name: 'upload',
    command: process.execPath,
    args: [...command, 'create', `${site}20260102-000000.db`, '--keep=1'],
    env: { ...env, AWS_ENDPOINT_URL: `https://${LOOPBACK}:${(proxy.address() as AddressInfo).port}` },
    logFile: dir.join('upload.log'),
  });
  upload.start();
  await until('a part has arrived', 120, () => Promise.resolve(s3.parts() === 1)).finally(() =>
    upload.kill(),
  );
  await upload.wait();
  assert.deepEqual(s3.backups(), [`site/${FIRST}`]);

  writeFileSync(`${dir.mkdir('s3', BUCKET, 'site-2')}/${FIRST}`, 'of another store');
  assert.doesNotMatch(await backup(0, ['create', `${site}20260103-000000.db`, '--keep=1']), /Warning/);
  assert.equal(s3.parts(), 0);
  assert.deepEqual(s3.backups(), [`site-2/${FIRST}`, 'site/20260103-000000.db']);
  return checkRestore(site);
});

await step('a damaged backup is refused, and a restore never runs over data', async () => {
  const into = `--data-dir=${dir.join('twice')}`;
  const bytes = readFileSync(`${s3.folder}/site/20260103-000000.db`);
  writeFileSync(`${s3.folder}/damaged.db`, bytes.fill(0, 5_000_000, 5_010_000));
  const damaged = `s3://${BUCKET}/damaged.db`;
  assert.match(await backup(1, ['restore', damaged, into, '--id=a']), /damaged\.db.*(hash|damaged)/);
  const first = await backup(0, ['restore', site, into, '--id=a']);
  assert.equal(await backup(0, ['restore', 'unread.db', into, '--id=a']), first);
  assert.match(await backup(1, ['restore', 'unread.db', into, '--id=b']), /is not empty/);
});

await otherServerSteps(dir, backup);
