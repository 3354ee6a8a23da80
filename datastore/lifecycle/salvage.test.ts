/** Protocol rules 16 and 17: what becomes of the writes of a replica that was evicted while it was away. */
import { expect, test } from '@jest/globals';
import { silent } from '../host/log.ts';
import type { Host } from '../host/host.ts';
import { deleteRecord, putRecord } from '../lease/record.ts';
import { encodeConfiguration } from '../membership/codec.ts';
import { evicting, joining, removing } from '../membership/configuration.ts';
import type { ConfigurationChange } from '../membership/configuration.ts';
import { defaultMergerOptions } from '../merge/merger.ts';
import { decodeFrame, REPORT_IGNORED } from '../replica/log/frame.ts';
import type { Frame } from '../replica/log/frame.ts';
import { Space } from '../replica/types.ts';
import type { Write } from '../replica/types.ts';
import { openStore } from '../store/open-store.ts';
import type { Store } from '../store/store.ts';
import type { StoreOptions } from '../store/types.ts';
import { MemoryDisk } from '../testing/memory-disk.ts';
import { MemoryNames } from '../testing/memory-names.ts';
import { MemoryNet } from '../testing/memory-net.ts';
import { SimClock } from '../testing/sim-clock.ts';
import { SimRandom } from '../testing/sim-random.ts';
import { quarantineDataDir } from './quarantine.ts';
import { Salvage } from './salvage.ts';
import { plainStoreOptions } from '../testing/store-options.ts';

const members = [0, 1, 2].map((slot) => ({
  id: BigInt(slot + 1),
  name: `r${slot}`,
  slot,
  peerURLs: [`http://r${slot}:2380`],
  clientURLs: [],
}));
const put = (key: string, value: string | null): Write => ({
  space: Space.client,
  key,
  value: value === null ? null : new Uint8Array(Buffer.from(value)),
  lease: 0n,
});
const MAP = '/registry/configmaps/default/c';
const configMap = (data: Record<string, string>, uid = 'u'): Write =>
  put(MAP, JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'c', uid }, data }));

/** Three replicas, of which the last is cut off, evicted, and returns. */
class TestCluster {
  readonly clock = new SimClock();
  readonly random = new SimRandom(1);
  readonly #disks = members.map(() => new MemoryDisk({ random: this.random }));
  readonly failures: unknown[] = [];
  stores: Store[] = [];

  host(slot: number): Host {
    const { clock, random } = this;
    const net = new MemoryNet({ clock, random }).machine(`r${slot}`);
    return { clock, random, disk: this.#disks[slot]!, net, names: new MemoryNames() };
  }

  async open(slot: number, options: Partial<StoreOptions> = {}): Promise<Store> {
    const given: StoreOptions = {
      dataDir: 'data',
      clusterId: 1n,
      self: members[slot]!,
      members,
      sequentialRevisions: false,
      ...plainStoreOptions,
      merging: defaultMergerOptions,
      // A deletion is collected once the rest of its segment is superseded.
      logLayout: { segmentRecords: 2, segmentBytes: 200, groupSegments: 2, pieceRecords: 2, pieceBytes: 200 },
      onFatal: (error) => this.failures.push(error),
      ...options,
    };
    return this.wait(openStore(this.host(slot), given, silent, null));
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.clock.wait(promise, 60_000);
  }

  async start(): Promise<void> {
    for (const { slot } of members) this.stores.push(await this.open(slot));
    for (const store of this.stores) {
      await this.wait(store.becomeReady(false));
      for (const [slot, { replica }] of this.stores.entries()) store.membership.bindLog(slot, replica.log);
    }
    await this.exchange(3, 0, 1, 2);
  }

  async write(slot: number, ...writes: Write[]): Promise<void> {
    for (const write of writes) await this.wait(this.stores[slot]!.replica.commit([write]).durable);
  }

  async response(to: Store, from: Store): Promise<Frame[]> {
    const { replica } = to;
    const response = from.replica.sync.createResponse(
      replica.durable.vector,
      undefined,
      replica.sync.report().newestRetirement,
    );
    const pieces = [];
    for (
      let piece = await this.wait(response.next());
      piece !== null;
      piece = await this.wait(response.next())
    )
      pieces.push(decodeFrame(piece));
    return pieces;
  }

  async pull(to: Store, from: Store): Promise<void> {
    await this.wait(to.replica.sync.applyResponse(await this.response(to, from)));
    await this.clock.run(1_000);
  }

  /** Rounds in which each of these replicas pulls from each other one. */
  async exchange(rounds: number, ...slots: number[]): Promise<void> {
    for (let n = 0; n < rounds; n++)
      for (const to of slots)
        for (const from of slots) if (to !== from) await this.pull(this.stores[to]!, this.stores[from]!);
  }

  async decide(change: ConfigurationChange, ...slots: number[]): Promise<void> {
    const next = encodeConfiguration(change(this.stores[0]!.membership.configuration)!);
    for (const slot of slots) this.stores[slot]!.membership.receiveConfiguration(next);
    await this.clock.run(1_000);
  }

  /** The others evict r2 and forget all deletions that they can. */
  async evict(): Promise<void> {
    await this.decide(evicting(3n), 0, 1);
    for (let n = 0; n < 12; n++) {
      await this.write(0, put('pad0', String(n)));
      await this.write(1, put('pad1', String(n)));
      await this.exchange(1, 0, 1);
    }
  }

  /**
   * r2 quarantines its disk, joins with an empty one, and salvages the old writes.
   * @param damagedText a text in the old journal, of which one byte changes
   * @param catchUp gives the new store the cluster's data
   */
  async returnWithOldDisk(
    damagedText?: string,
    catchUp = (store: Store) => this.pull(store, this.stores[0]!),
  ): Promise<void> {
    await this.wait(this.stores[2]!.stop());
    await this.wait(quarantineDataDir(this.#disks[2]!, 'data', []));
    if (damagedText !== undefined) {
      const path = 'data/aside-1/0000000000000001.journal';
      const bytes = this.#disks[2]!.peek(path);
      bytes[Buffer.from(bytes).indexOf(damagedText)]! ^= 0xff;
      this.#disks[2]!.poke(path, bytes);
    }
    const { peerURLs } = members[2]!;
    const join = joining({ id: 3n, name: 'r2', slot: 2, incarnation: 77, peerURLs, earlier: [] });
    await this.decide(join, 0, 1);
    const { configuration, clusterId } = this.stores[0]!.membership;
    const identify = (): ReturnType<NonNullable<StoreOptions['identify']>> =>
      Promise.resolve({
        self: members[2]!,
        membership: { clusterId, id: 3n, configuration, vote: null },
        incarnation: 77,
      });
    const store = await this.open(2, { identify });
    this.stores[2] = store;
    const salvage = new Salvage({ host: this.host(2), dataDir: 'data', store, log: silent });
    await this.wait(salvage.find());
    await catchUp(store);
    expect(store.replica.sync.report().configNumber).toBe(REPORT_IGNORED);
    await this.wait(salvage.run());
    expect([salvage.failed, store.replica.incomplete]).toEqual([false, false]);
    await this.wait(store.becomeReady(true));
    expect(await this.#disks[2]!.exists('data/aside-1/offered')).toBe(true);
    await this.exchange(4, 0, 1, 2);
    expect(this.failures).toEqual([]);
  }

  /** The value of a key, which must be the same at all replicas. */
  get(key: string): string | null {
    const values = this.stores.map(({ keyspace }) => {
      const version = keyspace.get(key);
      return version === null ? null : Buffer.from(version.value).toString();
    });
    expect(values).toEqual(values.map(() => values[0]));
    return values[0]!;
  }

  data(): unknown {
    return (JSON.parse(this.get(MAP) ?? '{}') as { data?: unknown }).data;
  }
}

test('a replica that was evicted while it was away loses none of its writes', async () => {
  const cluster = new TestCluster();
  await cluster.start();
  await cluster.write(0, put('changed', 'old'), put('deleted', 'old'), configMap({ a: '1' }));
  await cluster.exchange(3, 0, 1, 2);
  await cluster.write(2, put('changed', 'new'), put('deleted', null), put('created', '1'));
  await cluster.write(2, put('created', '2'), configMap({ a: '1', b: '2' }));
  await cluster.write(0, configMap({ a: '1', c: '3' }));
  await cluster.evict();
  // The log of the evicted member is not retired, since its disk may have more of it.
  expect(cluster.stores[0]!.replica.logs.retired.size).toBe(0);
  await cluster.returnWithOldDisk();
  expect(['changed', 'deleted', 'created'].map((key) => cluster.get(key))).toEqual(['new', null, '2']);
  expect(cluster.data()).toEqual({ a: '1', b: '2', c: '3' });
});

test('of a damaged disk, everything before the damage is salvaged', async () => {
  const cluster = new TestCluster();
  await cluster.start();
  await cluster.write(2, put('before', '1'), put('damaged', 'unreadable'), put('after', '1'));
  await cluster.evict();
  await cluster.returnWithOldDisk('unreadable');
  expect(['before', 'damaged', 'after'].map((key) => cluster.get(key))).toEqual(['1', null, null]);
});

test('a key that was deleted while a replica was away does not return with it', async () => {
  const cluster = new TestCluster();
  await cluster.start();
  await cluster.write(0, put('k', 'old'), configMap({ a: '1' }));
  await cluster.exchange(3, 0, 1, 2);
  await cluster.write(2, put('k', 'edited'), put('k', 'edited again'), configMap({ a: '2' }));
  await cluster.write(0, put('k', null), put(MAP, null));
  await cluster.evict();
  // The others have forgotten the deletions.
  const { keys } = cluster.stores[0]!.keyspace.state;
  expect([keys.get('k')?.record ?? null, keys.get(MAP)?.record ?? null]).toEqual([null, null]);
  await cluster.returnWithOldDisk();
  expect([cluster.get('k'), cluster.get(MAP)]).toEqual([null, null]);
  const lost = cluster.stores[2]!.conflicts.entries.map(({ key, value }) => [key, value?.toString()]);
  expect(lost.map(([key]) => key)).toEqual(expect.arrayContaining(['k', MAP]));
});

test('a field changed while a replica was away is not undone by its older version', async () => {
  const cluster = new TestCluster();
  await cluster.start();
  await cluster.write(0, configMap({ a: 'old', b: '1' }));
  await cluster.exchange(3, 0, 1, 2);
  // The edit has a higher stamp than those of the others.
  for (let n = 0; n < 60; n++) await cluster.write(2, put('pad2', String(n)));
  await cluster.write(2, configMap({ a: 'old', b: '2' }));
  await cluster.write(0, configMap({ a: 'new', b: '1' }));
  await cluster.evict();
  // Both remaining members hold the change of `a`, but its dot keeps its name for the evicted one.
  await cluster.write(0, configMap({ a: 'new', b: '1', c: '1' }));
  await cluster.exchange(2, 0, 1);
  await cluster.returnWithOldDisk();
  expect(cluster.data()).toEqual({ a: 'new', b: '2', c: '1' });
});

test('if the log of a quarantined disk has been retired, keys created there are created again', async () => {
  const cluster = new TestCluster();
  await cluster.start();
  await cluster.write(0, put('changed', 'old'), put('deleted', 'old'));
  await cluster.exchange(3, 0, 1, 2);
  await cluster.write(
    2,
    put('created', '1'),
    put('created', '2'),
    put('changed', 'new'),
    put('deleted', 'new'),
  );
  await cluster.write(0, put('deleted', null));
  await cluster.evict();
  // An administrator has removed the member, so its log need not be kept for its return.
  await cluster.decide(removing(3n), 0, 1);
  await cluster.exchange(8, 0, 1);
  expect(cluster.stores[0]!.replica.logs.retired.size).toBe(1);
  await cluster.returnWithOldDisk();
  expect(['created', 'changed', 'deleted'].map((key) => cluster.get(key))).toEqual(['2', 'old', null]);
  const unseen = cluster.stores[2]!.conflicts.entries.filter(({ rule }) => rule === 'unseen');
  expect(unseen.map(({ key }) => key).sort()).toEqual(['changed', 'deleted']);
  const listed = Buffer.from((cluster.host(2).disk as MemoryDisk).peek('data/aside-1/unmerged.jsonl'));
  expect(listed.toString().trim().split('\n').sort()).toEqual(
    ['changed', 'deleted'].map((key) => JSON.stringify({ key: btoa(key), value: btoa('new') })),
  );
});

test('the keys of a lease that has ended while its keeper was evicted are listed as lost', async () => {
  const cluster = new TestCluster();
  await cluster.start();
  await cluster.write(2, putRecord(7n, { keeper: 2, epoch: 0, ttl: 3_600 }), {
    ...put('lock', '1'),
    lease: 7n,
  });
  await cluster.exchange(3, 0, 1, 2);
  await cluster.write(0, put('lock', null), deleteRecord(7n));
  await cluster.evict();
  await cluster.returnWithOldDisk();
  expect([cluster.get('lock'), cluster.stores[2]!.leases.exists(7n)]).toEqual([null, false]);
  expect(cluster.stores[2]!.conflicts.entries.map(({ key }) => key)).toEqual(['lock']);
});

test('a retirement that arrives during the salvage does not make it drop writes', async () => {
  const cluster = new TestCluster();
  await cluster.start();
  await cluster.write(2, put('created', '1'));
  await cluster.decide(removing(3n), 0, 1);
  const [adopter, behind] = cluster.stores as [Store, Store];
  for (let n = 0; n < 8 && adopter.replica.logs.retired.size === 0; n++) await cluster.exchange(1, 1, 0);
  expect([adopter, behind].map(({ replica }) => replica.logs.retired.size)).toEqual([1, 0]);
  await cluster.returnWithOldDisk(undefined, async (store) => {
    await cluster.pull(store, behind);
    const retirement = await cluster.response(store, adopter);
    const { sync } = store.replica;
    const apply = sync.applyResponse.bind(sync);
    // The response of the second peer arrives just before the directory's batch.
    sync.applyResponse = (pieces) => {
      sync.applyResponse = apply;
      void apply(retirement);
      return apply(pieces);
    };
  });
  expect(cluster.get('created')).toBe('1');
});
