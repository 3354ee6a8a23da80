/** Users and roles on real stores, which exchange data when a test says so. */
import { expect, jest, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { systemCommitter } from '../store/committer.ts';
import type { Store } from '../store/store.ts';
import { put, SalvageCluster } from '../testing/salvage-cluster.ts';
import type { Auth } from './auth.ts';
import { enableAuth, memoryAuth } from './testing/memory-auth.ts';

function authOf({ replica, keyspace: { system }, self }: Store): Auth {
  return memoryAuth({
    ports: {
      space: {
        entries: () => system.entries(),
        onChange: (listener) => system.onChange(listener),
        stampOf: (key) => system.heads.get(key)?.record ?? null,
        isKnownToAll: (stamp) => replica.isKnownToAll(stamp),
      },
      commit: systemCommitter(replica),
      changeInProgress: () => replica.sync.pendingBatch(),
      slot: () => self.slot,
    },
  }).auth;
}

async function withAuthEnabled(): Promise<{ cluster: SalvageCluster; auths: Auth[] }> {
  const cluster = new SalvageCluster();
  await cluster.start();
  const auths = cluster.stores.map(authOf);
  await cluster.wait(enableAuth(auths[0]!));
  await cluster.wait(auths[0]!.administration.addUser('alice', 'old'));
  await cluster.exchange(2, 0, 1, 2);
  return { cluster, auths };
}

// Two changes of root's password look the same if the first new password has been collected.
test('authentication stays enabled during a catch-up that disables and enables it', async () => {
  const { cluster, auths } = await withAuthEnabled();
  const { administration } = auths[0]!;
  await cluster.wait(administration.disable());
  await cluster.write(0, ...Array.from({ length: 30 }, (_, i) => put(`k${i}`, 'x'.repeat(50_000))));
  await cluster.wait(administration.changePassword('root', 'new', ''));
  await cluster.wait(administration.enable());

  const { clock, stores } = cluster;
  const response = await cluster.response(stores[1]!, stores[0]!);
  // Every step of the batch takes a whole time slice.
  let nowMs = clock.monotonicMs();
  jest.spyOn(clock, 'monotonicMs').mockImplementation(() => (nowMs += limits.slice_ms));
  const enabled: boolean[] = [];
  const soon = clock.soon.bind(clock);
  jest.spyOn(clock, 'soon').mockImplementation((callback) => {
    enabled.push(auths[1]!.enabled);
    soon(callback);
  });
  await cluster.wait(stores[1]!.replica.sync.applyResponse(response));
  expect(enabled.length).toBeGreaterThan(10);
  expect(enabled).not.toContain(false);
  expect(auths[1]!.accounts.user('root')?.hash).toBe('plain:new');
});

test('a user stays deleted if an evicted replica had reported a change of it, but not sent it', async () => {
  const { cluster, auths } = await withAuthEnabled();
  const [r0, , r2] = cluster.stores;
  await cluster.wait(auths[2]!.administration.changePassword('alice', 'stolen', ''));
  await cluster.wait(auths[0]!.administration.deleteUser('alice'));
  await cluster.pull(r2!, r0!);
  r0!.replica.sync.learnReport(r2!.replica.sync.report());
  await cluster.evict();
  // Each change also collects the removals that all members know.
  await cluster.wait(auths[0]!.administration.addRole('other'));
  await cluster.returnWithOldDisk();
  expect(auths[0]!.accounts.users()).toEqual(['root']);
});
