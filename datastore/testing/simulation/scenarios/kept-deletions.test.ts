/** Deletions that are kept for a member that is away (docs/decisions/0059-kept-deletions.md). */
import { expect, test } from '@jest/globals';
import { limits } from '../../../base/limits.ts';
import { checkInvariants } from '../../../keyspace/invariants.ts';
import { op, txnRequest } from '../../../txn/testing/requests.ts';
import { memberId } from '../cluster/node-settings.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

/** In the simulation, deleted keys may take as much memory as the quota is large. */
const QUOTA_BYTES = 60_000;
const NO_SPACE = 'database space exceeded';

async function withoutLastMember(replicas: number): Promise<ScriptedCluster> {
  const cluster = await ScriptedCluster.start({ replicas, quotaBytes: QUOTA_BYTES });
  await cluster.synchronize();
  cluster.node(replicas - 1).kill('process');
  for (let i = 0; i < 3; i++) {
    await cluster.write(0, 'heartbeat', '');
    await cluster.advance(limits.silence_ms / 2);
  }
  return cluster;
}

async function putAndDelete(cluster: ScriptedCluster, from: number, to: number): Promise<void> {
  for (let i = from; i < to; i++)
    for (const value of ['value', null]) await cluster.write(0, `event ${i}`, value);
}

test('new keys are refused before the deletions for an absent member use up the memory', async () => {
  const cluster = await withoutLastMember(3);
  const store = cluster.store(0);
  await putAndDelete(cluster, 0, 25);
  expect(store.raisedAlarms).toEqual(['keptDeletions']);
  expect(store.problems.join()).toMatch(/will be refused .* r2: .*"edgestore member evict 102"/);
  await expect(putAndDelete(cluster, 25, 50)).rejects.toThrow(NO_SPACE);
  await expect(cluster.answer(store.kv.txn(txnRequest([], [op.put('new', '')])))).rejects.toThrow(NO_SPACE);
  expect(store.problems.join()).toContain('new keys are refused');
  // Updates, deletions and keys that come and go add no further deletions.
  for (const value of ['update', null, 'again']) await cluster.write(0, 'heartbeat', value);
  expect(store.maintenance.alarms()).toEqual([]);

  await cluster.answer(store.cluster.evict(memberId(2)));
  await cluster.advance(2_000);
  expect(store.raisedAlarms).toEqual([]);
  await putAndDelete(cluster, 50, 60);
});

test('a restart does not lift the limit for deletions, but the return of the member does', async () => {
  const cluster = await withoutLastMember(2);
  await expect(putAndDelete(cluster, 0, 50)).rejects.toThrow(NO_SPACE);
  await cluster.answer(cluster.store(0).maintenance.defragment());
  cluster.node(0).kill('process');
  cluster.node(0).start();
  await cluster.everywhere('', () => true, [cluster.node(0)]);
  checkInvariants(cluster.store(0).keyspace);
  await expect(cluster.write(0, 'new', '')).rejects.toThrow(NO_SPACE);
  expect(cluster.store(0).problems.join()).toMatch(/No majority .* force-remove 101"/);
  cluster.node(1).start();
  await cluster.advance(20_000);
  await cluster.synchronize();
  cluster.expectEverywhere('event 0', null);
});

test('deletions have no limit while all members take the writes', async () => {
  const cluster = await ScriptedCluster.start({ quotaBytes: QUOTA_BYTES });
  await cluster.synchronize();
  await putAndDelete(cluster, 0, 50);
  await cluster.advance(limits.silence_ms);
  await putAndDelete(cluster, 50, 55);
  expect(cluster.store(0).keyspace.state.deletedBytes).toBeGreaterThan(QUOTA_BYTES);
  expect(cluster.store(0).raisedAlarms).toEqual([]);
});

test('if ended leases fill the quota, the alarm names the member for which they are kept', async () => {
  const cluster = await withoutLastMember(3);
  const { leases } = cluster.store(0);
  const grantAndRevoke = async () => {
    for (let id = 1n; id < 100n; id++) {
      await cluster.answer(leases.grant(id, 60));
      await cluster.answer(leases.revoke(id));
    }
  };
  await expect(grantAndRevoke()).rejects.toThrow(NO_SPACE);
  await cluster.advance(1_000);
  expect(cluster.store(0).problems.join()).toMatch(/quota is full.* r2: .*"edgestore member evict 102"/);
});
