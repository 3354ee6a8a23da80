/**
 * A replica keeps deletions for an absent member until it refuses new keys. Its heap must still have room for
 * the worst that can follow: after a restart it writes to a new log, and when the member returns, it copies
 * all deletions from the old one. A third member stays connected, because deletions of keys that were never
 * sent are not kept.
 *
 *   node e2e/robustness/kept-deletions/main.ts
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { edgestoreLauncher } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import { Cluster, type EtcdLike } from '../../support/member.ts';
import { hasFailed, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { Rpc } from '../shared/rpc.ts';

const HEAP_MIB = 128;
const KEY_BYTES = 16_000;
/** Their strings alone would fill the heap. */
const KEYS_MAX = (HEAP_MIB * 1_048_576) / KEY_BYTES;
const COMPACT_EVERY = 100;
const WAIT_SECONDS = 120;
const LOG_CHARACTERS = 4_000;

/** @returns false if the put is refused for lack of space */
const tryPut = (rpc: Rpc, key: string): Promise<boolean> =>
  rpc.put(key, 'v').then(
    () => true,
    (error: unknown) => {
      if (String(error).includes('database space exceeded')) return false;
      throw error;
    },
  );

/** @returns the number of deletions */
async function deleteUntilRefused(rpc: Rpc): Promise<number> {
  for (let n = 0; n < KEYS_MAX; n++) {
    const key = `gone/${n}/`.padEnd(KEY_BYTES, 'k');
    if (!(await tryPut(rpc, key))) return n;
    const { header } = await rpc.delete(key);
    if (n % COMPACT_EVERY === 0) await rpc.compact(Number(header!.revision));
  }
  assert.fail('new keys were never refused');
}

async function metricOf({ endpoint }: EtcdLike, name: string): Promise<number> {
  const metrics = await (await fetch(`${endpoint}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)$`, 'm').exec(metrics)![1]);
}

async function run(cluster: Cluster): Promise<void> {
  const [present, absent] = cluster.members as [EtcdLike, EtcdLike, EtcdLike];
  const [rpc, absentRpc] = [new Rpc(present.endpoint), new Rpc(absent.endpoint)];
  try {
    await cluster.start();
    await rpc.put('heartbeat', 'before');
    await absent.kill();
    // The limit applies once the member counts as missing. A fast machine would be far above it by then.
    await until('the member counts as missing', WAIT_SECONDS, async () => {
      await rpc.put('probe', 'v');
      await rpc.delete('probe');
      return (await metricOf(present, 'edgestore_kept_deletions_ratio')) > 0;
    });
    const deleted = await deleteUntilRefused(rpc);
    assert.ok(deleted < KEYS_MAX / 6, `${deleted} deletions are more than the limit allows`);
    await present.restart();
    await rpc.connected(WAIT_SECONDS * 1_000);
    await rpc.put('heartbeat', 'at the limit');
    await absent.start();
    await until('new keys are accepted again', WAIT_SECONDS, () => tryPut(rpc, 'new'));
    // The newest segment of a log is not collected.
    for (const member of cluster.members)
      await until(
        `${member.name} discards deletions`,
        WAIT_SECONDS,
        async () => (await metricOf(member, 'edgestore_tombstones')) < deleted / 4,
      );
    await until(
      'the member has caught up',
      WAIT_SECONDS,
      async () => (await absentRpc.range('new', '')).count > 0,
    );
    assert.equal((await absentRpc.range('gone/', 'gone0')).count, 0n);
  } finally {
    rpc.close();
    absentRpc.close();
  }
}

await using dir = TempDir.create('kept-deletions');
const launcher = { ...edgestoreLauncher(), env: { NODE_OPTIONS: `--max-old-space-size=${HEAP_MIB}` } };
await using cluster = await Cluster.create(launcher, { dir, members: 3 });
await step('a replica at the limit for kept deletions survives a restart and the return of the member', () =>
  run(cluster),
);
// A replica that has run out of memory says so at the end of its log.
if (hasFailed())
  for (const { name, logFile } of cluster.members)
    console.log(`${name}: ${readFileSync(logFile, 'utf8').slice(-LOG_CHARACTERS)}`);
