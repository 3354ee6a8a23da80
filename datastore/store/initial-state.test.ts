import { expect, test } from '@jest/globals';
import { Readable } from 'node:stream';
import { limits } from '../base/limits.ts';
import { writeInitialSnapshot } from '../disk/journal/initial-snapshot.ts';
import { replay } from '../disk/journal/replay.ts';
import { makeWorld } from '../disk/journal/testing.ts';
import { checkInvariants } from '../testing/keyspace-invariants.ts';
import type { KeyValue } from '../kv/keyspace/types.ts';
import { putRecord } from '../replication/log/lease-record.ts';
import { encodeEntry } from '../replication/commit/journal-entry.ts';
import { logId, Space, type Write } from '../replication/types.ts';
import { MemoryJournal } from '../testing/memory-journal.ts';
import { describeState } from '../testing/state-description.ts';
import { buildInitialState } from './initial-state.ts';
import { StateMachine } from './state-machine.ts';

const { clock } = makeWorld(1);
const log = logId(2, 9);
const revision = 1_000_000;

const kv = (i: number, valueBytes = 3): KeyValue => ({
  key: `key ${(i * 7_919) % 10_007}`,
  value: new Uint8Array(valueBytes).fill(i),
  lease: i % 5 === 0 ? 7n : 0n,
  createRevision: i + 2,
  modRevision: i + 2,
  version: 1,
});

const lease = putRecord(7n, { keeper: 2, epoch: 1, ttl: 60 });

/** Builds a data directory, and recovers it. */
async function load(
  batches: Iterable<(Write | KeyValue)[]>,
  { host, disk } = makeWorld(1),
): Promise<StateMachine> {
  const notes = [['readiness', new Uint8Array([1])]] as const;
  const state = { log, revision, contents: Readable.from(batches, { highWaterMark: 1 }), notes };
  await disk.makeDir('d');
  await writeInitialSnapshot(host, 'd', (job) =>
    buildInitialState(clock, state, { ...job, fileBytes: 50_000 }),
  );
  disk.powerLoss();
  const machine = new StateMachine({ clock, files: { disk, dir: 'd', cacheBytes: 0 } });
  await replay(host, 'd', machine);
  return machine;
}

test.each([0, limits.segment_records + 1])(
  '%d keys give the state of a store that wrote them',
  async (count) => {
    const keys = Array.from({ length: count }, (_, i) => kv(i));
    const written = new StateMachine({ clock });
    const { replica } = written;
    const journal = new MemoryJournal();
    replica.start(journal);
    await replica.initialise({ slot: 2, incarnation: 9, striding: false });
    replica.commit([lease]);
    for (const { key, value, lease } of keys) replica.commit([{ space: Space.client, key, value, lease }]);
    await written.notes.put('readiness', new Uint8Array([1]));
    await replica.stop();
    const expected = new StateMachine({ clock });
    for (const entry of journal.durable) expected.replica.recovery.replay(entry);
    expected.replica.recovery.replay(encodeEntry({ kind: 'advance', revision, begin: true }).bytes);
    expected.replica.recovery.replay(encodeEntry({ kind: 'compact', revision }).bytes);

    const loaded = await load([[lease, ...keys]]);
    checkInvariants(loaded.keyspace);
    expect(loaded.keyspace.size).toBe(count);
    expect(loaded.storage.recount()).toEqual([]);
    expect(loaded.notes.get('readiness')).toEqual(new Uint8Array([1]));
    await expected.keyspace.compactor.whenFreed(revision);
    expect(describeState(loaded)).toEqual(describeState(expected));
    expect(loaded.replica.revisions.state).toEqual(expected.replica.revisions.state);
    expect(loaded.replica.logs.lamport).toBe(expected.replica.logs.lamport);
  },
);

test('a restored write names its revision in the backup, for compares at other replicas', async () => {
  const { keyspace } = await load([[kv(40)]]);
  expect(keyspace.state.keys.get(kv(40).key)?.record?.originRevision).toBe(kv(40).modRevision);
});

test('the contents are written as they are read, not collected first', async () => {
  const world = makeWorld(2);
  const valueBytes = 10_000;
  function* batches(): Generator<KeyValue[]> {
    for (let i = 0; i < 40; i++) {
      expect(i * valueBytes - world.disk.usedBytes).toBeLessThanOrEqual(5 * valueBytes);
      yield [kv(i, valueBytes)];
    }
  }
  const { keyspace, storage } = await load(batches(), world);
  expect(storage.memoryBytes).toBe(0);
  for (let i = 0; i < 40; i++) expect(keyspace.get(kv(i).key)?.value).toEqual(kv(i, valueBytes).value);
});

test('contents that cannot be read to their end leave no file', async () => {
  const world = makeWorld(3);
  function* batches(): Generator<KeyValue[]> {
    for (let i = 0; i < 20; i++) yield [kv(i, 10_000)];
    throw new Error('the backup is damaged');
  }
  await expect(load(batches(), world)).rejects.toThrow('the backup is damaged');
  expect(await world.disk.list('d')).toEqual([]);
});
