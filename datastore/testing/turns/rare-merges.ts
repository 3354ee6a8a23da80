/** Merges after a restart, while merge tables differ, and of many siblings. */
import { limits } from '../../base/limits.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { slicesOf } from '../../host/time-slices.ts';
import { OldKeys } from '../../lifecycle/salvaged-keys.ts';
import { jsonToCbor } from '../../merge/codec/json-to-cbor.ts';
import { defaultMergerOptions } from '../../merge/merger.ts';
import { decodeFrame } from '../../replica/log/frame.ts';
import { Space } from '../../replica/types.ts';
import { StateMachine } from '../../store/state-machine.ts';
import type { Store } from '../../store/store.ts';
import type { Case, Measure } from './cases.ts';
import { configMapWith, customResource, field, largeObjects } from './large-objects.ts';
import { RealStores } from './real-stores.ts';

export const KEY = '/registry/foos/x';
export const formats = ['a map in JSON', 'a map in protobuf', 'a map in CBOR'];

/** Three versions of 1.4 MB. The last two merge to a fourth one. */
export function largeVersions(format: string): readonly [Buffer, Buffer, Buffer] {
  const object = largeObjects[format]!;
  const fields = 140_000;
  return [object(fields, () => 1), object(fields, (i) => (i === 7 ? 2 : 1)), object(fields, () => 1, 'y')];
}

const pause = (): Promise<void> => new Promise((resolve) => nodeClock.after(50, resolve));

/** Gives r0 siblings, of which it has written the highest. @param created runs when only r0 has the key */
async function writeSiblings(cluster: RealStores, format: string, created = async () => {}): Promise<void> {
  const [first, second, third] = largeVersions(format);
  await cluster.put(0, KEY, first);
  await created();
  await cluster.pull(1, 0);
  await cluster.put(1, KEY, second);
  for (let i = 0; i < 5; i++) await cluster.put(0, 'raises the stamp', Buffer.alloc(0));
  await cluster.put(0, KEY, third);
  await cluster.pull(0, 1);
}

/** r0 learns that all members hold the siblings. */
async function measureMergeRecord(cluster: RealStores, measure: Measure): Promise<void> {
  const [first, ...others] = cluster.stores;
  // Its frames are encoded only if a link takes them.
  first!.replica.outbox.onFrame(() => {});
  for (let slot = 1; slot <= others.length; slot++) await cluster.pull(slot, 0);
  await measure(async () => {
    for (const { replica } of others) first!.replica.sync.learnReport(replica.sync.report());
    while (first!.keyspace.siblings!.size > 0) await pause();
    await first!.replica.flushed();
  }, 'the merge record');
}

const OTHER_KEY = '/registry/foos/y';
const withUid = (uid: string): Buffer =>
  Buffer.from(JSON.stringify({ apiVersion: 'a.example/v1', kind: 'Foo', metadata: { name: 'y', uid } }));

const afterRestart = (format: string): Case => ({
  name: `rare merge: siblings from a snapshot, ${format}`,
  async run(_, measure) {
    await RealStores.run(2, async (cluster) => {
      await writeSiblings(cluster, format);
      await cluster.restartFromSnapshot(0);
      await measureMergeRecord(cluster, measure);
    });
    for (const isSuperseding of [true, false])
      await RealStores.run(3, async (cluster) => {
        await writeSiblings(cluster, format);
        await cluster.restartFromSnapshot(0);
        if (isSuperseding) await cluster.pull(1, 0);
        await cluster.put(1, KEY, largeVersions(format)[0]);
        const what = isSuperseding ? 'a write that supersedes them' : 'another sibling';
        await measure(await cluster.fetch(0, 1), what);
      });
    await RealStores.run(3, async (cluster) => {
      await writeSiblings(cluster, format);
      await cluster.pull(1, 0);
      const [{ replica }, store] = cluster.stores as [Store, Store];
      await cluster.put(1, OTHER_KEY, withUid('1'));
      await store.maintenance.defragment();
      // The uids are compared only if the record has used two revisions: its other write replaces an object.
      replica.outbox.onFrame(({ bytes }) => store.replica.sync.applyFrame(decodeFrame(bytes)));
      const write = { space: Space.client, key: KEY, value: largeVersions(format)[0], lease: 0n };
      await replica.commit([write, { ...write, key: OTHER_KEY, value: withUid('2') }]).durable;
      await store.stop();
      await measure(() => cluster.open(1), 'the replay of a write that supersedes them');
    });
  },
});

const withCollectedDeletion = (format: string): Case => ({
  name: `rare merge: the owner of a deletion among siblings has collected it, ${format}`,
  async run(_, measure) {
    for (const isFromSnapshot of [false, true])
      await RealStores.run(4, async (cluster) => {
        // r2 deletes the siblings, and r3 nothing. The key stays deleted, which only a merge shows.
        await writeSiblings(cluster, format, async () => {
          await cluster.pull(2, 0);
          await cluster.put(2, KEY, null);
        });
        for (let i = 0; i < 20; i++) await cluster.put(3, 'filler', Buffer.alloc(0));
        await cluster.put(3, KEY, null);
        await cluster.put(3, 'filler', Buffer.alloc(limits.segment_bytes));
        for (const slot of [2, 3]) await cluster.pull(0, slot);
        if (isFromSnapshot) await cluster.restartFromSnapshot(0);
        // As if the others had been evicted.
        const { replica, keyspace } = cluster.stores[3]!;
        replica.setMembers([{ slot: 3, log: replica.log }], replica.stability.configNumber);
        await cluster.put(3, 'filler', Buffer.alloc(0));
        while (keyspace.state.keys.get(KEY)?.record != null) await pause();
        await measure(await cluster.fetch(0, 3), isFromSnapshot ? 'siblings from a snapshot' : '');
      });
  },
});

const readBySalvage = (format: string): Case => ({
  name: `rare merge: a salvage reads siblings from the replica's own snapshot, ${format}`,
  run: (_, measure) =>
    RealStores.run(2, async (cluster) => {
      await writeSiblings(cluster, format);
      await cluster.restartFromSnapshot(0);
      const keys = new OldKeys(new StateMachine({ clock: nodeClock }), cluster.stores[0]!);
      const write = { key: KEY, value: null, lease: 0n, stamp: { lamport: 1, log: 1 } };
      const slicer = slicesOf(nodeClock).pauses();
      await measure(() => keys.remaining([write], () => slicer()));
    }),
});

const { policy } = defaultMergerOptions;
const otherTables = { ...defaultMergerOptions, policy: { ...policy, kinds: policy.kinds.slice(1) } };

const withOtherTables = (format: string): Case => ({
  name: `rare merge: an object wins while merge tables differ, ${format}`,
  run: (_, measure) =>
    RealStores.run(2, async (cluster) => {
      const [first, second, third] = largeVersions(format);
      await cluster.restartFromSnapshot(1, { merging: otherTables });
      await cluster.pull(0, 1);
      await cluster.put(0, KEY, first);
      await cluster.pull(1, 0);
      await cluster.put(0, KEY, second);
      for (let i = 0; i < 5; i++) await cluster.put(1, 'raises the stamp', Buffer.alloc(0));
      await cluster.put(1, KEY, third);
      await measure(await cluster.fetch(0, 1));
    }),
});

const withText = (name: string, text: string): Buffer => customResource(`{"${name}":"${text}"}`);
const withLongField: Readonly<Record<string, (name: string, text: string) => Uint8Array>> = {
  JSON: withText,
  protobuf: (name, text) => configMapWith(field(2, field(1, name) + field(2, text))),
  CBOR: (name, text) => jsonToCbor(withText(name, text))!,
};

const manySiblings = (format: string, count: number): Case => ({
  name: `rare merge: ${count} siblings that each add 1.4 MB, in ${format}`,
  run: (_, measure) =>
    RealStores.run(count, async (cluster) => {
      await cluster.put(0, KEY, withLongField[format]!('first', ''));
      for (let slot = 1; slot < count; slot++) await cluster.pull(slot, 0);
      for (let i = 0; i < 5; i++) await cluster.put(0, 'raises the stamp', Buffer.alloc(0));
      for (let slot = 0; slot < count; slot++)
        await cluster.put(slot, KEY, withLongField[format]!(`f${slot}`, 'x'.repeat(1_400_000)));
      for (let slot = 1; slot < count - 1; slot++) await cluster.pull(0, slot);
      const apply = await cluster.fetch(0, count - 1);
      await measure(async () => {
        await apply();
        return `${(cluster.stores[0]!.keyspace.get(KEY)!.value.length / 1e6).toFixed(1)} MB`;
      }, 'the last merge');
      await measureMergeRecord(cluster, measure);
    }),
});

export const rareMerges = [
  ...formats.map(afterRestart),
  ...formats.map(withCollectedDeletion),
  ...formats.map(readBySalvage),
  ...formats.map(withOtherTables),
  ...Object.keys(withLongField).map((format) => manySiblings(format, 12)),
];
