import { expect, test } from '@jest/globals';
import { settingsFrom } from '../../config/settings.ts';
import { silent } from '../../host/log.ts';
import { DamagedError } from '../../disk/journal/errors.ts';
import { logId } from '../../replication/types.ts';
import { DamagedStoreError } from '../../store/open-store.ts';
import { MemoryDisk } from '../../testing/memory-disk.ts';
import { MemoryNames } from '../../testing/memory-names.ts';
import { MemoryNet } from '../../testing/memory-net.ts';
import { SimClock } from '../../testing/sim-clock.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { withRegisteredCluster, type DiscoveryEntry, type DiscoveryService } from './discovery-service.ts';
import { identify } from './identity.ts';
import { quarantineDataDir } from './salvage/quarantine.ts';
import { recoverFromPeers } from './salvage/recover-from-peers.ts';

const SIZE = '/_etcd/registry/t/_config/size';
const MEMBERS = '/_etcd/registry/t/members/';

class MemoryService implements DiscoveryService {
  readonly entries = new Map<string, DiscoveryEntry>();
  reachable = true;
  endpoints = 1;
  requests = 0;
  #revision = 0n;

  async range(start: string, end: string): Promise<DiscoveryEntry[]> {
    this.#count();
    const found = [...this.entries.values()].filter(({ key }) => key >= start && key < end);
    return found.sort((a, b) => (a.key < b.key ? -1 : 1));
  }
  async put(key: string, value: string): Promise<void> {
    this.#count();
    const createRevision = this.entries.get(key)?.createRevision ?? ++this.#revision;
    this.entries.set(key, { key, value, createRevision });
  }
  close(): void {}
  #count(): void {
    this.requests++;
    if (!this.reachable) throw new Error(`${this.requests % this.endpoints}: connection refused`);
  }
}

const settingsOf = (name: string, port: number, more: Record<string, string> = {}) =>
  settingsFrom(
    new Map(
      Object.entries({
        name,
        'data-dir': 'data',
        'initial-advertise-peer-urls': `http://localhost:${port}`,
        'discovery-token': 't',
        'discovery-endpoints': 'localhost:1',
        ...more,
      }),
    ),
  );

async function fixture(size: string | null) {
  const clock = new SimClock();
  const service = new MemoryService();
  if (size !== null) await service.put(SIZE, size);
  const reasons: unknown[] = [];
  const log = { ...silent, warn: (_: string, fields?: object) => void reasons.push(fields) };
  /** @returns the names of the initial cluster, or the error */
  const start = (...replica: Parameters<typeof settingsOf>): Promise<string> =>
    withRegisteredCluster(settingsOf(...replica), service, clock, log).then(
      ({ initialCluster }) => initialCluster.map(({ name }) => name).join(),
      (error: Error) => `${error.name}: ${error.message}`,
    );
  const all = (...started: Promise<string>[]) => clock.wait(Promise.all(started), 60_000);
  const random = new SimRandom(1);
  const disk = new MemoryDisk({ random });
  await disk.makeDir('data');
  const net = new MemoryNet({ clock, random }).machine('localhost');
  const host = { clock, random, disk, net, names: new MemoryNames() };
  return { clock, service, reasons, start, all, host };
}

test('replicas wait for each other, and register as etcd does', async () => {
  const { clock, service, reasons, start, all } = await fixture('2');
  const first = start('b', 1);
  await clock.run(10_000);
  expect(reasons).toEqual([{ reason: '1 of 2 members have registered' }]);
  expect(await all(first, start('a', 2))).toEqual(['a,b', 'a,b']);
  // The first 8 bytes of the SHA-1 of "http://localhost:1t".
  expect(service.entries.get(`${MEMBERS}a79b339f1f3fcae1`)?.value).toBe('b=http://localhost:1');
});

test('a replica waits for the service and for the size, and logs each reason once', async () => {
  const { clock, service, reasons, start, all } = await fixture(null);
  service.reachable = false;
  const started = start('a', 1);
  await clock.run(10_000);
  service.reachable = true;
  await clock.run(10_000);
  await service.put(SIZE, '1');
  expect(await all(started)).toEqual(['a']);
  expect(reasons).toEqual([{ reason: '0: connection refused' }, { reason: `${SIZE} is not set` }]);
});

test.each(['0', 'three', '257'])('the size %s is refused', async (size) => {
  const { start, all } = await fixture(size);
  expect(await all(start('a', 1))).toEqual([expect.stringMatching(/^ConfigError: .* from 1 to 256/)]);
});

test('those that register first are the cluster; others can only join it', async () => {
  const { service, start, all } = await fixture('2');
  const full = expect.stringMatching(/^ConfigError: .* is full: c, b/);
  expect(await all(start('c', 1), start('b', 2), start('a', 3))).toEqual(['b,c', 'b,c', full]);
  const entries = service.entries.size;
  expect(await all(start('d', 4))).toEqual([full]);
  expect(await all(start('d', 4, { 'initial-cluster-state': 'existing' }))).toEqual(['a,b,c,d']);
  // A member that has lost its disk finds the same cluster again.
  expect(await all(start('c', 1))).toEqual(['b,c']);
  expect(service.entries.size).toBe(entries);
});

test('a second replica with the same name or URL is refused, and takes no place', async () => {
  const { service, start, all } = await fixture('2');
  await service.put(`${MEMBERS}x`, 'malformed');
  const first = start('a', 1);
  const taken = expect.stringMatching(/^ConfigError: a=http:..localhost:1 has registered/);
  // This one registers before it has seen the first.
  expect(await all(start('a', 2))).toEqual([taken]);
  expect(await all(start('a', 3), start('z', 1))).toEqual([taken, taken]);
  expect(await all(start('b', 2))).toEqual([expect.stringContaining('Delete that key')]);
  expect(await all(first, start('c', 3))).toEqual(['a,c', 'a,c']);
});

test('the service cannot send a replica to other hosts without a proof of membership', async () => {
  const { service, start, all } = await fixture('2');
  await service.put(`${MEMBERS}x`, 'x=http://elsewhere:2380');
  expect(await all(start('a', 1))).toEqual([expect.stringContaining('must prove that they are members')]);
});

test('a replica with data, or with a quarantined directory, does not need the service', async () => {
  const { clock, service, host } = await fixture('2');
  await service.put(`${MEMBERS}x`, 'a=http://localhost:2');
  // Its slot is not the number in its name, because the other name has none.
  const settings = settingsOf('ip-10-0-0-7', 1);
  const identified = identify(settings, host, silent, null, service);
  const { self, membership, incarnation } = await clock.wait(identified(null, null), 60_000);
  expect(self.slot).toBe(1);

  service.requests = 0;
  expect((await clock.wait(identified(membership, logId(1, incarnation)), 1_000)).self).toEqual(self);
  await quarantineDataDir(host.disk, 'data', ['http://localhost:2']);
  void identify({ ...settings, joining: true }, host, silent, null, service)(null, null);
  await clock.run(5_000);
  expect(service.requests).toBe(0);
});

test('the failure of each endpoint is logged once, until the service has answered', async () => {
  const { clock, service, reasons, start } = await fixture(null);
  service.endpoints = 2;
  void start('a', 1);
  for (const reachable of [false, true, false]) {
    await clock.run(10_000);
    service.reachable = reachable;
  }
  await clock.run(10_000);
  // The size is missing, two endpoints fail, and the same again.
  expect(reasons).toHaveLength(6);
});

test('a replica whose directory is too damaged to name its peers finds them at the service', async () => {
  const { clock, service, host } = await fixture('2');
  await service.put(`${MEMBERS}x`, 'b=http://localhost:2');
  let asked = false;
  await host.net.listen('http://localhost:2', () => (asked = true));
  const damage = new DamagedStoreError(new DamagedError('journal', 0, 'wrong checksum'), null);
  recoverFromPeers(settingsOf('a', 1), host, silent, damage, null, service).catch(() => {});
  await clock.run(1_000);
  expect(asked).toBe(true);
});

test('a replica that joins asks for the slot that --slot-base and the number in its name give', () => {
  const settings = settingsOf('paris-1', 1, { 'slot-base': '64', 'initial-cluster-state': 'existing' });
  expect(settings).toMatchObject({ slot: 65, slotGiven: true });
});
