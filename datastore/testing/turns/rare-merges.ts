/** Merges after a restart, while merge tables differ, and of many siblings. */
import { nodeClock } from '../../host/node-clock.ts';
import { Slicer } from '../../journal/slicer.ts';
import { OldKeys } from '../../lifecycle/salvaged-keys.ts';
import { jsonToCbor } from '../../merge/codec/json-to-cbor.ts';
import { defaultMergerOptions } from '../../merge/merger.ts';
import { Space } from '../../replica/types.ts';
import { StateMachine } from '../../store/state-machine.ts';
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

/** Gives r0 siblings, of which it has written the highest. */
async function writeSiblings(cluster: RealStores, format: string): Promise<void> {
  const [first, second, third] = largeVersions(format);
  await cluster.put(0, KEY, first);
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
    while (first!.keyspace.siblings!.size > 0)
      await new Promise<void>((resolve) => nodeClock.after(50, resolve));
    await first!.replica.flushed();
  }, 'the merge record');
}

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
  },
});

const withCollectedDeletion = (format: string): Case => ({
  name: `rare merge: the owner of a deletion among siblings has collected it, ${format}`,
  async run(_, measure) {
    for (const isFromSnapshot of [false, true])
      await RealStores.run(3, async (cluster) => {
        // r2 deletes another object, so its deletion loses although it has the highest stamp.
        for (let i = 0; i < 20; i++) await cluster.put(2, KEY, Buffer.from('another'));
        const deletion = { space: Space.client, key: KEY, value: null, lease: 0n };
        await cluster.stores[2]!.replica.commit([deletion]).durable;
        await writeSiblings(cluster, format);
        await cluster.pull(0, 2);
        if (isFromSnapshot) await cluster.restartFromSnapshot(0);
        const { sink, siblings } = cluster.stores[0]!.keyspace;
        const { record, write } = siblings!.get(KEY)!.highest;
        const drop = () => Promise.resolve(sink.dropped(record, [write]));
        await measure(drop, isFromSnapshot ? 'siblings from a snapshot' : '');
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
      const slicer = new Slicer(nodeClock);
      await measure(() => keys.remaining([write], () => (slicer.due ? slicer.pause() : undefined)));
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
