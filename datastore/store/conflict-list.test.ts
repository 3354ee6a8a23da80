import { expect, test } from '@jest/globals';
import { limits } from '../base/limits.ts';
import { A, B, lease, Sites, type Json } from '../heal/testing.ts';
import type { Conflict } from '../kv/keyspace/conflict.ts';
import { logId, Space } from '../replication/types.ts';
import { Conflicts } from './conflicts.ts';

const conflict = (key: string, kind: string, winner: number, loser: number, path = ''): Conflict => ({
  key,
  space: Space.client,
  kind,
  rule: 'whole',
  path,
  winner: { lamport: winner, log: logId(1, 7) },
  loser: { lamport: loser, log: logId(0, 5) },
  value: Buffer.from(String(loser)),
});

function recovered(wallMs = () => 1): Conflicts {
  const log = new Conflicts({ wallMs });
  log.recovered();
  return log;
}

test('neither heartbeats and events nor one busy key push out an edit', () => {
  const log = recovered();
  log.add(conflict('edit', 'ConfigMap', 2, 1));
  for (let i = 0; i < 2 * limits.conflict_entries; i++) {
    log.add(conflict('lease', 'coordination.k8s.io/Lease', i + 1, i));
    log.add(conflict(`event${i}`, 'Event', 2, 1));
    log.add(conflict('busy', 'opaque', i + 1, i));
  }
  const count = (key: string): number => log.entries.filter((entry) => entry.key === key).length;
  expect(['edit', 'lease', 'busy'].map(count)).toEqual([1, 1, limits.conflict_key_entries]);
});

test('of the writes that a disconnected replica has made of a key, only the last is listed', () => {
  const log = recovered();
  for (const loser of [1, 2, 3, 2]) log.add(conflict('k', 'ConfigMap', 9, loser, `data/${loser}`));
  log.add(conflict('k', 'ConfigMap', 20, 19));
  expect(log.entries.map(({ value }) => String(value && Buffer.from(value)))).toEqual(['3', '19']);
});

test('old entries go, with their values', () => {
  let nowMs = 0;
  const log = recovered(() => nowMs);
  log.add(conflict('k', 'Secret', 2, 1));
  nowMs += limits.conflict_age_ms + 1;
  expect([log.saved().entries, log.bytes]).toEqual([[], 0]);
});

const deployment = (site: number, metadata: Json = {}): Json => ({
  kind: 'Deployment',
  apiVersion: 'apps/v1',
  metadata: { name: 'web', uid: 'u', ...metadata },
  spec: { minReadySeconds: site + 1 },
  status: { replicas: site + 1 },
});
const budget = (site: number): Json => ({
  kind: 'PodDisruptionBudget',
  apiVersion: 'policy/v1',
  metadata: { name: 'web', uid: 'u' },
  status: { currentHealthy: site },
});

async function healed(): Promise<Sites> {
  const sites = await Sites.start();
  const write = async (slot: number, site: number): Promise<void> => {
    await sites.set(slot, 'deployments/a/web', deployment(site));
    await sites.set(
      slot,
      'deployments/a/owned',
      deployment(site, { ownerReferences: [{ uid: 'o', controller: true }] }),
    );
    const managedFields = [{ manager: 'kube-apiserver' }];
    await sites.set(slot, 'deployments/a/built-in', { ...deployment(site, { managedFields }), status: {} });
    await sites.set(slot, 'poddisruptionbudgets/a/web', budget(site));
    await sites.set(slot, 'leases/a/leader', lease('leader', { holderIdentity: String(site) }));
  };
  await write(A, 5);
  await sites.exchange(2, A, B);
  for (const slot of [A, B]) await write(slot, slot);
  await sites.heal();
  return sites;
}

test('conflicts are sorted into edits, writes of controllers and routine', async () => {
  const { entries } = (await healed()).stores[A]!.conflicts;
  expect(entries.map(({ category, key, path }) => `${category} ${key} ${path}`.trim()).sort()).toEqual([
    'controller /registry/deployments/a/built-in spec/minReadySeconds',
    'controller /registry/deployments/a/owned spec/minReadySeconds',
    'edit /registry/deployments/a/web spec/minReadySeconds',
    'routine /registry/deployments/a/owned status/{rest}',
    'routine /registry/deployments/a/web status/{rest}',
    'routine /registry/leases/a/leader',
    'routine /registry/poddisruptionbudgets/a/web',
  ]);
});

test.each(['journal', 'snapshot'])('the list is the same after a restart from the %s', async (source) => {
  const sites = await healed();
  const listed = (): unknown[] => {
    const { conflicts } = sites.stores[A]!;
    return [conflicts.entries, conflicts.lostVersion('/registry/deployments/a/web')];
  };
  const before = listed();
  expect(before[1]).toMatchObject({ value: expect.any(Uint8Array), paths: ['spec/minReadySeconds'] });
  if (source === 'snapshot') await sites.wait(sites.stores[A]!.maintenance.defragment());
  await sites.restart(A);
  expect(listed()).toEqual(before);
});

test('a damaged list does not keep the replica from starting', async () => {
  const sites = await healed();
  const file = await sites.wait(sites.host(A).disk.open('data/conflicts.json', 'modify'));
  await sites.wait(file.truncate(20).then(() => file.close()));
  await sites.restart(A);
  expect(sites.stores[A]!.conflicts.entries).toContainEqual(
    expect.objectContaining({ key: '/registry/deployments/a/web', timeMs: null }),
  );
});
