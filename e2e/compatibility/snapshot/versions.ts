/**
 * Restores large snapshots of each version of etcd into EdgeStore, and EdgeStore's snapshot of that data into
 * the newest etcd. Compares all keys, values, leases and revisions, checks the users, and checks that
 * neither restoring nor saving needs memory in proportion to the data.
 *
 *   node e2e/compatibility/snapshot/versions.ts [--only REGEXP] [--keys 1000000]
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { statSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { parseEndpoint } from '../../../datastore/cli/client.ts';
import { StoreClient } from '../../../datastore/cli/mirror/store-client.ts';
import { credentialsFrom } from '../../../datastore/cli/target.ts';
import { flagsOf } from '../../../hack/image/executables.ts';
import { edgestoreCluster, edgestoreMain } from '../../support/edgestore.ts';
import { etcdCluster, etcdLauncher } from '../../support/etcd.ts';
import { Cluster } from '../../support/member.ts';
import { runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';
import { EtcdClient } from '../differential/client.ts';
import { etcdctl, mustRun } from './commands.ts';
import { Content } from './content.ts';
import { mebibytes, peakOf, putMany, resetPeak } from './large-store.ts';
import { ROOT_USER, addUsers, checkUsers } from './users.ts';

const { values } = parseArgs({
  options: { only: { type: 'string' }, keys: { type: 'string', default: '1000000' } },
});
runOnly(values.only);
const PAGE_KEYS = 50_000n;
const READY_MS = 600_000;
/** Resident memory of `snapshot restore`, and what `snapshot save` adds to that of the replica. */
const RESTORE_MIB_MAX = 256;
const SAVE_MIB_MAX = 128;
/** Makes a Node program print its peak memory. */
const PRINT_PEAK =
  'data:text/javascript,process.on("exit",()=>console.log("peak",process.resourceUsage().maxRSS))';

const connect = (endpoint: string): StoreClient =>
  new StoreClient(parseEndpoint(endpoint, false), credentialsFrom({ user: ROOT_USER }, {}));

/** Many small keys, and a few of all sorts with their history. */
async function fill(endpoint: string): Promise<void> {
  await putMany(endpoint, Number(values.keys));
  const other = new EtcdClient(endpoint);
  await new Content(1).fill(other, 200).finally(() => other.close());
  await addUsers(endpoint);
}

/** The number of keys, and a hash of all their fields and of the TTLs of their leases. */
async function digest(endpoint: string): Promise<string> {
  const client = connect(endpoint);
  const hash = createHash('sha256');
  const zero = Buffer.from([0]);
  let count = 0;
  try {
    for (let key = zero; ;) {
      const { kvs, more } = await client.range({ key, range_end: zero, limit: PAGE_KEYS });
      for (const kv of kvs) {
        const ttl = kv.lease === 0n ? 0n : await client.leaseTtl(kv.lease);
        hash
          .update(kv.key)
          .update(` ${kv.create_revision} ${kv.mod_revision} ${kv.version} ${kv.lease} ${ttl} `)
          .update(kv.value);
      }
      count += kvs.length;
      if (!more) return `${count} keys (${hash.digest('hex').slice(0, 16)})`;
      key = Buffer.concat([kvs.at(-1)!.key, zero]);
    }
  } finally {
    client.close();
  }
}

async function check(endpoint: string, expected: string): Promise<void> {
  const found = await digest(endpoint);
  assert.equal(found, expected, `${found} instead of ${expected}`);
  await checkUsers(endpoint);
}

for (const [version, binary] of [
  ['3.4', 'etcd-3.4'],
  ['3.5', 'etcd-3.5'],
  ['3.6', 'etcd-3.6'],
  ['3.7', 'etcd'],
] as const)
  await step(`from etcd ${version} to EdgeStore, and on to etcd 3.7`, async () => {
    await using dir = TempDir.create('snapshot');
    await using source = await Cluster.create({ ...etcdLauncher(), command: tool(binary) }, { dir });
    await source.start();
    await fill(source.endpoints[0]!);
    const expected = await digest(source.endpoints[0]!);
    const [theirs, ours] = [dir.join('etcd.snapshot'), dir.join('edgestore.snapshot')];
    await etcdctl(source.endpoints[0]!, `--user ${ROOT_USER} snapshot save ${theirs}`);
    await source.stop();

    await using store = await edgestoreCluster({ dir, readyTimeoutMs: READY_MS });
    const replica = store.members[0]!;
    const restore = ['snapshot', 'restore', theirs, '--data-dir', replica.dataDir];
    const nodeFlags = [...flagsOf('edgestore'), '--import', PRINT_PEAK];
    const restored = await mustRun(process.execPath, [...nodeFlags, edgestoreMain(), ...restore]);
    const restoring = mebibytes(restored, /peak (\d+)/);
    assert.ok(restoring <= RESTORE_MIB_MAX, `the restore needed ${restoring} MiB of memory`);
    await store.start();
    resetPeak(replica.pid!);
    const before = peakOf(replica.pid!);
    await etcdctl(replica.endpoint, `--user ${ROOT_USER} snapshot save ${ours}`);
    const during = peakOf(replica.pid!);
    assert.ok(during - before <= SAVE_MIB_MAX, `saving needed ${during - before} MiB of memory`);
    await check(replica.endpoint, expected);
    await store.stop();

    await using targetDir = TempDir.create('snapshot');
    await using target = await etcdCluster({ dir: targetDir, readyTimeoutMs: READY_MS });
    await mustRun(tool('etcdutl'), ['snapshot', 'status', ours]);
    await mustRun(tool('etcdutl'), ['snapshot', 'restore', ours, '--data-dir', target.members[0]!.dataDir]);
    await target.start();
    await check(target.endpoints[0]!, expected);
    return (
      `${expected}, a file of ${Math.round(statSync(theirs).size / 2 ** 20)} MiB; memory: restore ` +
      `${restoring} MiB, replica ${before} MiB, while saving ${during} MiB`
    );
  });

process.exit();
