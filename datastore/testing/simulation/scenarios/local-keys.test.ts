/** Keys that were replicated at first, and that a replica writes locally later. */
import { expect, test } from '@jest/globals';
import { COMPACT_KEY } from '../../../store/compact-key.ts';
import { Space } from '../../../replication/types.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

/** Lets r0 collect what it has overwritten, and checks that no replica takes its own disk for an old copy. */
async function collectGarbage(cluster: ScriptedCluster): Promise<void> {
  const logs = cluster.nodes.map((_, index) => cluster.store(index).replica.log);
  for (let i = 0; i < 200; i++) await cluster.write(0, 'garbage', String(i));
  await cluster.advance(30_000);
  await cluster.synchronize();
  expect(cluster.nodes.map((_, index) => cluster.store(index).replica.log)).toEqual(logs);
}

/** As a restore does, and a single member. */
async function replicateCompactKey(cluster: ScriptedCluster): Promise<void> {
  const write = { space: Space.client, key: COMPACT_KEY, value: Buffer.from('1'), lease: 0n };
  await cluster.answer(cluster.store(0).replica.commit([write]).durable);
  await cluster.synchronize();
}

test('a local write of a key that was replicated does not make the peers quarantine their data', async () => {
  const cluster = await ScriptedCluster.start();
  await replicateCompactKey(cluster);
  await cluster.write(0, COMPACT_KEY, '2');
  await collectGarbage(cluster);
});

test('an earlier release may drop a replicated compact_rev_key once the peers have restarted', async () => {
  const cluster = await ScriptedCluster.start({ defaultTable: true });
  await replicateCompactKey(cluster);
  for (const index of [1, 2]) {
    await cluster.answer(cluster.node(index).stop());
    cluster.node(index).start();
    await cluster.synchronize();
  }
  await cluster.write(0, COMPACT_KEY, '2');
  const entry = cluster.store(0).keyspace.state.keys.get(COMPACT_KEY)!;
  entry.record?.countCurrent(entry.write!, -1);
  entry.write = null;
  await collectGarbage(cluster);
  expect(cluster.store(1).keyspace.state.keys.get(COMPACT_KEY)!.storedWrites).toBe(0);
});
