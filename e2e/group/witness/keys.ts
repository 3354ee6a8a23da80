/**
 * The key of a witness keeps its contract at every kind of store, and unfit stores are refused.
 *
 *   node e2e/group/witness/keys.ts [--only REGEXP]
 */
import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { status } from '@grpc/grpc-js';
import { parseEndpoint } from '../../../datastore/cli/client.ts';
import { StoreClient } from '../../../datastore/cli/mirror/store-client.ts';
import { Connection } from '../../../datastore/cli/witness/connection.ts';
import { readMarked } from '../../../datastore/cli/witness/history-mark.ts';
import { LOG_ENTRIES_MIN } from '../../../datastore/cli/witness/remote-store.ts';
import { expectReading, witnessContract, write } from '../../../datastore/testing/witness-key.contract.ts';
import { checkOutProgram } from '../../support/checkout.ts';
import { edgestoreLauncher } from '../../support/edgestore.ts';
import { etcdLauncher } from '../../support/etcd.ts';
import { runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import {
  edgestore,
  HubServer,
  KEY,
  openKey,
  QUORUM,
  StoreServer,
  witnessServers,
  writeCertificates,
} from './servers.ts';

runOnly(parseArgs({ options: { only: { type: 'string' } } }).values.only);

const RELEASE_0_8 = 'ddfa3be442f33bc8495c71deb3cad5431fdb50e0';
const NO_FILES = { caFile: '', certFile: '', keyFile: '' };

const clientOf = ({ cluster }: StoreServer): StoreClient =>
  new StoreClient(parseEndpoint(cluster.endpoints[0]!, false), NO_FILES);

/** Adds entries that change no key to etcd's log, until the log itself shows a restore no longer. */
async function hideRestore(server: StoreServer): Promise<void> {
  const client = clientOf(server);
  await Promise.all(Array.from({ length: 2 * LOG_ENTRIES_MIN }, () => client.delete(Buffer.from('nothing'))));
  client.close();
}

for (const [kind, start] of Object.entries(witnessServers))
  await step(`the contract holds at ${kind}`, async () => {
    await using server = await start();
    const voters = [await server.open(), await server.open()] as const;
    for (const key of voters) await until('the witness answers', 30, () => key.read());
    for (const [name, check] of Object.entries(witnessContract))
      await check({ ...server, voters }).catch((cause: Error) => {
        throw new Error(`${name}: ${cause.message}`, { cause });
      });
  });

await step('restarts do not hide the restore of a new etcd, and nothing does once it is found', async () => {
  await using server = await StoreServer.start(etcdLauncher());
  const key = await server.open();
  await write(key, 'both');
  await key.read();
  await until('the log is long', 60, async () =>
    /"raftIndex":\d{4}/.test(await server.etcdctl('endpoint', 'status', '-wjson')),
  );
  const restore = await server.backUp();
  await restore();
  await server.disturb();
  await expectReading(key, 'both', false);
  await hideRestore(server);
  await expectReading(await server.open(), 'both', false);
});

await step('the mark is the same if etcd denies its status, as 3.6.8 does', async () => {
  await using server = await StoreServer.start(etcdLauncher());
  await until('etcd has set its version', 30, async () =>
    (await server.etcdctl('endpoint', 'status', '-wjson')).includes('storageVersion'),
  );
  const connection = new Connection(parseEndpoint(server.cluster.endpoints[0]!, false), NO_FILES);
  const { mark } = await readMarked(connection, KEY, Infinity);
  const call = connection.call.bind(connection);
  connection.call = (method, ...rest) =>
    method === 'Maintenance/Status'
      ? Promise.reject({ code: status.PERMISSION_DENIED })
      : call(method, ...rest);
  assert.deepEqual((await readMarked(connection, KEY, Infinity)).mark, mark);
});

await step('a hub notes the restore of its etcd while the site is off', async () => {
  await using hub = await HubServer.start(etcdLauncher());
  const key = await hub.open();
  await until('the witness answers', 30, () => key.read());
  await write(key, 'both');
  const restore = await hub.backUp();
  await restore();
  await until('the gateway has marked the key', 30, async () =>
    (await hub.store.etcdctl('get', '--prefix', '/edgestore.dev/fleet/witness/')).includes('"mark":null'),
  );
  await hideRestore(hub.store);
  await expectReading(key, 'both', false);
});

for (const [launcher, flags] of [
  [etcdLauncher(), []],
  [edgestoreLauncher(), QUORUM],
] as const)
  await step(
    `load, silent members and a removal at three of ${launcher.kind} leave the key intact`,
    async () => {
      await using server = await StoreServer.start(launcher, { members: 3, flags });
      const { members, endpoints } = server.cluster;
      const [key, client] = [await server.open(), clientOf(server)];
      const atEach = endpoints.map((url) => openKey([`--witness=${url}`]));
      let isLoaded = true;
      const load = Array.from({ length: 8 }, async () => {
        while (isLoaded) await client.put(Buffer.from('load'), Buffer.alloc(0), 0n);
      });
      for (let round = 0; round <= 60; round++) {
        await write(atEach[round % 3]!, `round ${round}`);
        await Promise.all(atEach.map((one) => expectReading(one, `round ${round}`, true)));
      }
      isLoaded = false;
      await Promise.all(load);
      for (const { pid } of members) {
        process.kill(pid!, 'SIGSTOP');
        assert.equal((await until('another member answers', 60, () => key.read())).isIntact, true);
        process.kill(pid!, 'SIGCONT');
      }
      const [id] = /^\w+(?=, \w+, n2,)/m.exec(
        await until('the list', 60, () => server.etcdctl('member', 'list')),
      )!;
      await until('a member is removed', 60, () => server.etcdctl('member', 'remove', id));
      assert.equal((await until('the others answer', 60, () => key.read())).isIntact, true);
    },
  );

await step('a data directory that was copied back is detected', async () => {
  await using server = await StoreServer.start(edgestoreLauncher());
  const [key, { dataDir }] = [await server.open(), server.cluster.members[0]!];
  await write(key, 'both');
  cpSync(dataDir, `${dataDir}.copy`, { recursive: true, preserveTimestamps: true });
  await write(key, 'only a');
  await server.kill();
  rmSync(dataDir, { recursive: true });
  renameSync(`${dataDir}.copy`, dataDir);
  await server.cluster.start();
  await expectReading(key, 'both', false);
});

await step('a new group with the same flags and keys is detected, and so is an override', async () => {
  await using server = await StoreServer.start(edgestoreLauncher(), { members: 2, flags: QUORUM });
  const [key, { members, endpoints }] = [await server.open(), server.cluster];
  await write(key, 'both');
  const stored = await server.etcdctl('get', KEY, '--print-value-only');
  await server.kill();
  for (const { dataDir } of members) rmSync(dataDir, { recursive: true });
  await server.cluster.start();
  await server.etcdctl('put', KEY, stored.trim());
  await expectReading(key, 'both', false);
  await write(key, 'created again');
  await expectReading(key, 'created again', true);
  await members[1]!.kill();
  await until('the override', 60, () =>
    edgestore('group', 'continue', '--yes', `--endpoint=${endpoints[0]}`),
  );
  assert.equal((await until('the survivor answers', 60, () => key.read())).isIntact, false);
});

await step('rotated files are used, and a wrong password, key or value is named', async () => {
  await using server = await StoreServer.start(etcdLauncher(), { isSecured: true });
  const key = await server.open();
  await write(key, 'both');
  await assert.rejects(openKey([...server.flags, '--witness-key=/other']).read(), /permission denied/);
  await server.etcdctl('user', 'delete', 'shop');
  await server.etcdctl('user', 'add', 'shop:changed');
  await server.etcdctl('user', 'grant-role', 'shop', 'shop');
  await assert.rejects(key.read(), /invalid user ID or password/);
  writeFileSync(server.dir.join('password'), 'changed');
  await expectReading(key, 'both', true);
  await server.kill();
  await writeCertificates(server.dir);
  await server.cluster.start();
  await expectReading(key, 'both', true);
  await server.etcdctl('put', KEY, 'of another program');
  await assert.rejects(key.read(), /holds other data/);
  await server.kill();
  await assert.rejects(key.read(), { message: /^[\d.:]+ connect ECONNREFUSED [\d.:]+$/ });
});

for (const launcher of [etcdLauncher(), edgestoreLauncher()])
  await step(`a reading fails if ${launcher.kind} would refuse a swap`, async () => {
    await using server = await StoreServer.start(launcher, {
      isSecured: true,
      flags: ['--quota-backend-bytes=1000000'],
    });
    await write(await server.open(), 'both');
    await server.etcdctl('role', 'grant-permission', 'shop', 'read', KEY);
    const key = await server.open();
    await assert.rejects(key.read(), /permission denied/);
    await server.etcdctl('role', 'grant-permission', 'shop', 'readwrite', KEY);
    await expectReading(key, 'both', true);
    await assert.rejects(async () => {
      for (let i = 0; i < 100; i++) await server.etcdctl('put', `large${i}`, 'x'.repeat(120_000));
    }, /space exceeded/);
    await assert.rejects(key.read(), /NOSPACE|space exceeded/);
  });

await step('a store that merges is refused by name', async () => {
  for (const [memberFlags, reason] of [
    [() => [], /merges writes, because its replicas are in no group/],
    [() => ['--group=main'], /merges writes, because its group "main" lacks --without-quorum=stop/],
    [(i: number) => [`--group=g${i}`, '--without-quorum=stop'], /its member n\d is not in the group/],
  ] as const) {
    await using server = await StoreServer.start(edgestoreLauncher(), { members: 2, memberFlags });
    await assert.rejects((await server.open()).read(), reason);
  }
});

await step('a store and a gateway of 0.8.0 are refused by name', async () => {
  await using dir = TempDir.create('witness-old');
  await checkOutProgram(RELEASE_0_8, dir.path);
  const main = dir.join('datastore', 'main.ts');
  await using hub = await HubServer.start({ ...edgestoreLauncher(), args: [main, 'serve'] }, main);
  await assert.rejects((await hub.store.open()).read(), /an EdgeStore before 0.9.0/);
  await assert.rejects((await hub.open()).read(), /cannot be a witness: upgrade it/);
});
