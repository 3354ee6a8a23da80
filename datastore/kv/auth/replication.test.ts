/** Users and roles on real stores, which exchange data when a test says so. */
import { buffer } from 'node:stream/consumers';
import { expect, jest, test } from '@jest/globals';
import type { Backup } from '../backup/backup.ts';
import { accountsOf } from '../backup/users.ts';
import { limits } from '../../base/limits.ts';
import { put, SalvageCluster } from '../../testing/salvage-cluster.ts';
import type { Auth } from './auth.ts';
import { enableAuth, memoryAuth } from './testing/memory-auth.ts';
import { authOf } from './testing/store-auth.ts';

async function withAuthEnabled(): Promise<{ cluster: SalvageCluster; auths: Auth[] }> {
  const cluster = new SalvageCluster();
  await cluster.start();
  const auths = cluster.stores.map(authOf);
  await cluster.wait(enableAuth(auths[0]!));
  await cluster.wait(auths[0]!.administration.addUser('alice', 'old'));
  await cluster.exchange(2, 0, 1, 2);
  return { cluster, auths };
}

const largeWrites = Array.from({ length: 30 }, (_, i) => put(`k${i}`, 'x'.repeat(50_000)));

/** r1 catches up with r0 in many turns. @returns what `probe` says in each of them */
async function duringCatchUp<T>(cluster: SalvageCluster, probe: () => T): Promise<T[]> {
  const { clock, stores } = cluster;
  const response = await cluster.response(stores[1]!, stores[0]!);
  // Every step of the batch takes a whole time slice.
  let nowMs = clock.monotonicMs();
  const slow = jest.spyOn(clock, 'monotonicMs').mockImplementation(() => (nowMs += limits.slice_ms));
  const results: T[] = [];
  const soon = clock.soon.bind(clock);
  const probing = jest.spyOn(clock, 'soon').mockImplementation((callback) =>
    soon(() => {
      results.push(probe());
      callback();
    }),
  );
  await cluster.wait(stores[1]!.replica.sync.applyResponse(response));
  for (const spy of [slow, probing]) spy.mockRestore();
  expect(results.length).toBeGreaterThan(10);
  return results;
}

/** Two changes of root's password look the same to r1 if the first new password has been collected. */
async function disableAndEnable(cluster: SalvageCluster, { administration }: Auth): Promise<void> {
  await cluster.wait(administration.disable());
  await cluster.write(0, ...largeWrites);
  await cluster.wait(administration.changePassword('root', 'new', ''));
  await cluster.wait(administration.enable());
}

test('authentication stays enabled during a catch-up that disables and enables it', async () => {
  const { cluster, auths } = await withAuthEnabled();
  await disableAndEnable(cluster, auths[0]!);
  expect(await duringCatchUp(cluster, () => auths[1]!.enabled)).not.toContain(false);
  expect(auths[1]!.accounts.user('root')?.hash).toBe('plain:new');
});

test('a backup that is asked for during such a catch-up has authentication enabled', async () => {
  const { cluster, auths } = await withAuthEnabled();
  await disableAndEnable(cluster, auths[0]!);
  const { keyspace, maintenance } = cluster.stores[1]!;
  let begun: Promise<Backup> | undefined;
  await duringCatchUp(cluster, () => {
    if (!accountsOf(keyspace.system).enabled) begun ??= maintenance.snapshot();
  });
  const backup = await cluster.wait(begun!);
  const file = await cluster.wait(buffer(backup.chunks));
  backup.release();
  expect(file.includes('authEnabled\x01')).toBe(true);
});

test('a backup has the users as they were when it began', async () => {
  const { cluster, auths } = await withAuthEnabled();
  const { administration } = auths[0]!;
  await cluster.wait(administration.addUser('early', 'old'));
  const backup = await cluster.wait(cluster.stores[0]!.maintenance.snapshot());
  await cluster.wait(administration.deleteUser('early'));
  await cluster.wait(administration.addUser('latecomer', 'new'));
  const file = await cluster.wait(buffer(backup.chunks));
  backup.release();
  expect([file.includes('early'), file.includes('latecomer')]).toEqual([true, false]);
});

test('a password that has lost a conflict is not valid during a catch-up that replaces it', async () => {
  const { cluster, auths } = await withAuthEnabled();
  await cluster.wait(auths[1]!.administration.changePassword('alice', 'loser', ''));
  await cluster.raiseStamps(0, 5);
  await cluster.wait(auths[0]!.administration.changePassword('alice', 'winner', ''));
  await cluster.exchange(1, 0, 1);
  await cluster.wait(auths[0]!.administration.changePassword('alice', 'third', ''));
  await cluster.write(0, ...largeWrites);
  const hashes = await duringCatchUp(cluster, () => auths[1]!.accounts.user('alice')?.hash);
  expect(hashes).not.toContain('plain:loser');
});

test('missed changes of users are learned in the steps of a catch-up, and shown at its end', async () => {
  const { cluster, auths } = await withAuthEnabled();
  const { administration } = auths[0]!;
  const { accounts } = auths[1]!;
  await cluster.wait(administration.addRole('old'));
  await cluster.wait(administration.grantRole('alice', 'old'));
  await cluster.exchange(1, 0, 1);
  await cluster.wait(administration.deleteRole('old'));
  await cluster.wait(administration.addRole('new'));
  await cluster.wait(administration.grantRole('alice', 'new'));
  for (let i = 0; i < 60; i++) await cluster.wait(administration.addUser(`u${i}`, null));
  const shown = () =>
    JSON.stringify([
      accounts.unsortedUsers().sort(),
      accounts.unsortedRoles().sort(),
      accounts.rolesOf('alice'),
      auths[1]!.revision,
    ]);
  const before = shown();
  // Each version of a fact is parsed once.
  const parse = jest.spyOn(JSON, 'parse');
  const turns = await duringCatchUp(cluster, () => ({
    shown: shown(),
    parsed: parse.mock.calls.splice(0).length,
  }));
  parse.mockRestore();
  expect(Math.max(...turns.map(({ parsed }) => parsed))).toBeLessThan(10);
  expect(new Set(turns.map((turn) => turn.shown))).toEqual(new Set([before, shown()]));
  expect([accounts.unsortedUsers().length, accounts.rolesOf('alice')]).toEqual([62, ['new']]);
});

test.each(['a new permission', 'the deletion'])('%s of a role reaches all its users', async (what) => {
  const { cluster, auths } = await withAuthEnabled();
  const { administration, accounts } = auths[0]!;
  await cluster.wait(administration.addRole('shared'));
  const users = Array.from({ length: 20 }, (_, i) => `u${i}`);
  for (const user of users) await cluster.wait(administration.addUser(user, null));
  for (const user of users) await cluster.wait(administration.grantRole(user, 'shared'));
  const isDeleted = what === 'the deletion';
  const change = isDeleted
    ? administration.deleteRole('shared')
    : administration.grantPermission('shared', { type: 'READ', key: 'k', end: '' });
  // This change waits for the first one.
  const [, grant] = await cluster.wait(
    Promise.allSettled([change, administration.grantRole('alice', 'shared')]),
  );
  expect(users.filter((user) => accounts.rolesOf(user).length > 0)).toHaveLength(isDeleted ? 0 : 20);
  expect(grant.status).toBe(isDeleted ? 'rejected' : 'fulfilled');
  expect(accounts.permissionsOf('shared')).toHaveLength(isDeleted ? 0 : 1);
});

test('a change from a peer takes effect at once while writes wait for something else', async () => {
  const peer = memoryAuth();
  await enableAuth(peer.auth);
  const { auth, space } = memoryAuth({ ports: { enqueue: () => new Promise(() => {}) } });
  for (const record of peer.space.records) space.apply(record);
  expect(auth.enabled).toBe(true);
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
  expect(auths[0]!.accounts.unsortedUsers()).toEqual(['root']);
});
