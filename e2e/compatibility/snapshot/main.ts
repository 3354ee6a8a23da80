/**
 * Moves keys and leases between etcd and EdgeStore, with snapshots in both directions and with
 * `edgestore import`.
 *
 *   node e2e/compatibility/snapshot/main.ts [--only REGEXP] [--keys 2000] [--seed 1]
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { WatchRequest, type WatchResponse } from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { edgestoreCluster, edgestoreMain } from '../../support/edgestore.ts';
import { etcdCluster } from '../../support/etcd.ts';
import type { Cluster } from '../../support/member.ts';
import { Program, run } from '../../support/process.ts';
import { runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';
import { EtcdClient } from '../differential/client.ts';
import { edgestore, etcdctl, isRefused, mustRun } from './commands.ts';
import { Content } from './content.ts';
import { READER, ROOT_USER, addUsers, checkUsers, revisionOf } from './users.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    keys: { type: 'string', default: '2000' },
    seed: { type: 'string', default: '1' },
  },
});
const keys = Number(values.keys);
runOnly(values.only);
const content = new Content(Number(values.seed));

const hostPort = ({ members }: Cluster): string => members[0]!.endpoint.replace('http://', '');

/** Uses a client of a cluster. */
async function using<T>(cluster: Cluster, use: (client: EtcdClient) => Promise<T>): Promise<T> {
  const client = new EtcdClient(cluster.members[0]!.endpoint);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

const all = (cluster: Cluster, revision = 0n) => using(cluster, (client) => content.read(client, revision));

const withoutRevisions = (lines: readonly string[]): string[] =>
  lines.map((line) => line.replace(/ @.*/, ''));

function expectEqual(found: readonly string[], expected: readonly string[]): void {
  const different = found.findIndex((line, i) => line !== expected[i]);
  assert.ok(
    found.length === expected.length && different === -1,
    `${found.length} keys found, ${expected.length} expected; the first difference: ` +
      `${found[different]} instead of ${expected[different]}`,
  );
  assert.ok(expected.length > 0, 'there are no keys');
}

await step('a snapshot of etcd restores into EdgeStore', async () => {
  await using dir = TempDir.create('snapshot');
  await using etcd = await etcdCluster({ dir });
  await using store = await edgestoreCluster({
    dir,
    members: 2,
    memberFlags: (member) => (member === 0 ? [] : ['--initial-cluster-state', 'existing']),
  });
  await etcd.start();
  await using(etcd, (client) => content.fill(client, keys));
  await etcdctl(etcd.endpoints[0]!, 'put restored 1');
  const file = dir.join('etcd.snapshot');
  await mustRun(tool('etcdctl'), ['--endpoints', hostPort(etcd), 'snapshot', 'save', file]);
  const before = await all(etcd);
  await edgestore('snapshot', 'restore', file, '--data-dir', store.members[0]!.dataDir);
  await store.members[0]!.start();
  expectEqual(await all(store), before);
  await using(store, async (client) => {
    // Higher than any revision that etcd has issued since.
    const start_revision = BigInt(keys) * 10n;
    const stream = client.watch();
    const canceled = new Promise<WatchResponse>((resolve) =>
      stream.on('data', (response: WatchResponse) => response.canceled && resolve(response)),
    );
    const value = { key: Buffer.from('a'), start_revision };
    stream.write(WatchRequest.fromPartial({ request_union: { $case: 'create_request', value } }));
    assert.ok(
      (await canceled).compact_revision > start_revision,
      'an old watch is not canceled as compacted',
    );
    stream.on('error', () => undefined).cancel();
  });
  // The other replica joins with an empty directory.
  await store.members[1]!.start();
  const client = new EtcdClient(store.members[1]!.endpoint);
  const copied = await content.read(client, 0n);
  client.close();
  expectEqual(withoutRevisions(copied), withoutRevisions(before));
  // A client that has read a key from the first replica can update it at the other one.
  const read = await etcdctl(store.endpoints[0]!, 'get restored -w fields');
  const revision = BigInt(/"ModRevision" : (\d+)/.exec(read)![1]!);
  const compare = [
    { key: Buffer.from('restored'), target: 2, target_union: { $case: 'mod_revision', value: revision } },
  ];
  const other = new EtcdClient(store.endpoints[1]!);
  const answer = await other.call('txn', { compare }).finally(() => other.close());
  assert.ok(
    JSON.stringify(answer).includes('"succeeded":true'),
    `the compare has failed: ${JSON.stringify(answer)}`,
  );
  return `${before.length} keys`;
});

await step('a snapshot of EdgeStore, taken while clients write, restores into etcd', async () => {
  await using dir = TempDir.create('snapshot');
  await using store = await edgestoreCluster({ dir });
  await store.start();
  await using(store, (client) => content.fill(client, keys));
  const file = dir.join('edgestore.snapshot');
  let writing = true;
  const writes = using(store, async (client) => {
    let count = 0;
    for (; writing; count++) await content.change(client, keys);
    return count;
  });
  await mustRun(tool('etcdctl'), ['--endpoints', hostPort(store), 'snapshot', 'save', file]);
  writing = false;
  assert.ok((await writes) > 0, 'nothing was written during the snapshot');
  const { revision } = JSON.parse(await edgestore('snapshot', 'status', file, '-o', 'json')) as {
    revision: number;
  };
  const expected = await all(store, BigInt(revision));
  await using etcd = await etcdCluster({ dir });
  await mustRun(tool('etcdutl'), [
    ...['snapshot', 'restore', file, '--data-dir', etcd.members[0]!.dataDir],
    ...['--bump-revision', '1000000', '--mark-compacted'],
  ]);
  await etcd.start();
  expectEqual(await all(etcd), expected);
  await using(etcd, (client) => content.change(client, keys));
  return `${expected.length} keys`;
});

await step(
  'the data directory of an etcd that was stopped has all writes, and can be converted',
  async () => {
    await using dir = TempDir.create('snapshot');
    await using etcd = await etcdCluster({ dir });
    await etcd.start();
    await using(etcd, (client) => content.fill(client, 200));
    const before = await all(etcd);
    const { dataDir } = etcd.members[0]!;
    const database = `${dataDir}/member/snap/db`;
    const convert = ['snapshot', 'restore', database, '--skip-hash-check', '--data-dir'];
    const early = await run(process.execPath, [edgestoreMain(), ...convert, dir.join('early')]);
    assert.ok(early.stderr.includes('is in use: stop etcd'), 'the database of a running etcd is accepted');
    await etcd.members[0]!.stop();
    const refused = await run(process.execPath, [edgestoreMain(), 'serve', '--data-dir', dataDir]);
    const command = `edgestore snapshot restore ${database} --skip-hash-check --data-dir NEW`;
    assert.ok((refused.stdout + refused.stderr).includes(command), 'the start does not name the command');
    await using store = await edgestoreCluster({ dir });
    await edgestore(...convert, store.members[0]!.dataDir);
    await store.start();
    expectEqual(await all(store), before);
  },
);

await step('import copies a running etcd, and follows it until clients have stopped', async () => {
  await using dir = TempDir.create('snapshot');
  await using etcd = await etcdCluster({ dir });
  await using store = await edgestoreCluster({ dir });
  await Promise.all([etcd.start(), store.start()]);
  await using(etcd, (client) => content.fill(client, keys));
  const importer = new Program({
    name: 'edgestore import',
    command: process.execPath,
    args: [
      ...[edgestoreMain(), 'import', '--follow'],
      ...['--from', hostPort(etcd), '--endpoint', hostPort(store)],
    ],
    logFile: dir.join('import.log'),
  });
  importer.start();
  const changeWhile = async (done: Promise<unknown>): Promise<void> => {
    let changing = true;
    void done.finally(() => (changing = false));
    await using(etcd, async (client) => {
      while (changing) await content.change(client, keys);
    });
  };
  await changeWhile(importer.waitForLine('copying changes'));
  // The importer starts again where it was when the source is away for a while.
  await etcd.members[0]!.restart();
  await changeWhile(sleep(2_500));
  importer.signal('SIGINT');
  const { code } = await importer.wait();
  assert.equal(code, 0, `exit code ${code}: ${importer.tail()}`);
  expectEqual(withoutRevisions(await all(store)), withoutRevisions(await all(etcd)));
  return importer.tail(1);
});

await step('import does not take an etcd as its target', async () => {
  await using dir = TempDir.create('snapshot');
  await using etcd = await etcdCluster({ dir });
  await using store = await edgestoreCluster({ dir });
  await Promise.all([etcd.start(), store.start()]);
  await etcdctl(etcd.endpoints[0]!, 'put precious 1');
  // The two addresses are swapped.
  const args = ['import', '--resume', '--from', hostPort(store), '--endpoint', hostPort(etcd)];
  const { stderr } = await run(process.execPath, [edgestoreMain(), ...args]);
  assert.equal((await all(etcd)).length, 1, 'the keys of etcd were deleted');
  assert.ok(stderr.includes('--endpoint must be a replica of EdgeStore'), stderr);
});

await step(
  'import copies users, and raises the revisions of all replicas, also of an absent one',
  async () => {
    await using dir = TempDir.create('snapshot');
    await using etcd = await etcdCluster({ dir, flags: ['--bcrypt-cost=4'] });
    await using store = await edgestoreCluster({ dir, members: 3 });
    await Promise.all([etcd.start(), store.start()]);
    await addUsers(etcd.endpoints[0]!);
    const before = await Promise.all(store.endpoints.map((endpoint) => revisionOf(endpoint)));
    await store.members[2]!.stop();
    const args = [
      'import',
      '--users',
      '--from',
      hostPort(etcd),
      '--endpoint',
      hostPort(store),
      '--from-user',
    ];
    const refused = await run(process.execPath, [edgestoreMain(), ...args, READER]);
    assert.ok(refused.stderr.includes('needs a user with the role root'), refused.stderr);
    await etcdctl(etcd.endpoints[0]!, `--user ${ROOT_USER} role add long`);
    await etcdctl(
      etcd.endpoints[0]!,
      `--user ${ROOT_USER} role grant-permission long read ${'k'.repeat(1_025)}`,
    );
    const tooLong = await run(process.execPath, [edgestoreMain(), ...args, ROOT_USER]);
    assert.ok(tooLong.stderr.includes('--users cannot copy the role "long"'), tooLong.stderr);
    assert.equal((await all(store)).length, 0, 'keys were copied before the role was refused');
    await etcdctl(etcd.endpoints[0]!, `--user ${ROOT_USER} role delete long`);
    // As an interrupted import leaves it.
    await etcdctl(store.endpoints[0]!, 'user add reader:another');
    await etcdctl(store.endpoints[0]!, 'user add stranger --no-password');
    const output = await edgestore(...args, ROOT_USER);
    assert.ok(!output.includes('has changed since'), output);
    assert.ok(output.includes('keep their roles: ["stranger"]'), output);
    await store.members[2]!.start();
    for (const [i, endpoint] of store.endpoints.entries()) {
      await until(`replica ${i} has compacted its earlier revisions`, 60, () =>
        isRefused(endpoint, `--user ${ROOT_USER} get /app/a --rev ${before[i]}`, 'has been compacted'),
      );
      await until(`replica ${i} requires a user`, 60, () =>
        isRefused(endpoint, 'get a', 'user name is empty'),
      );
      await checkUsers(endpoint);
    }
    // A replica raises its revision once, not at every start.
    const raised = await revisionOf(store.endpoints[2]!);
    await store.members[2]!.restart();
    await etcdctl(store.endpoints[2]!, `--user ${ROOT_USER} get /app/a --rev ${raised}`);
  },
);

process.exit();
