import { expect, test } from '@jest/globals';
import { hash } from 'node:crypto';
import { limits } from '../base/limits.ts';
import { StillClock } from '../journal/testing.ts';
import { checkInvariants } from '../keyspace/invariants.ts';
import type { KeyValue } from '../keyspace/types.ts';
import { putRecord } from '../lease/record.ts';
import { encodeEntry } from '../replica/commit/journal-entry.ts';
import { logId, Space } from '../replica/types.ts';
import type { Write } from '../replica/types.ts';
import { MemoryJournal } from '../testing/memory-journal.ts';
import { CONTENT_PASSES, ContentsChangedError, encodeInitialState } from './initial-state.ts';
import { StateMachine } from './state-machine.ts';

const clock = new StillClock();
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

function encode(items: () => Iterable<Write | KeyValue>): AsyncGenerator<Uint8Array, void> {
  async function* contents(): AsyncGenerator<Iterable<Write | KeyValue>, void> {
    yield await Promise.resolve(items());
  }
  return encodeInitialState({ log, revision, contents, notes: [['readiness', new Uint8Array([1])]] });
}

async function load(chunks: AsyncIterable<Uint8Array>): Promise<StateMachine> {
  const machine = new StateMachine({ clock });
  await machine.loadSnapshot(chunks);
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
    expected.replica.recovery.replay(encodeEntry({ kind: 'advance', revision, begin: true }));
    expected.replica.recovery.replay(encodeEntry({ kind: 'compact', revision }));

    const loaded = await load(encode(() => [lease, ...keys]));
    checkInvariants(loaded.keyspace);
    expect(loaded.keyspace.size).toBe(count);
    const digestOf = (machine: StateMachine): string =>
      hash('sha256', Buffer.concat([...machine.encodeSnapshot()]));
    expect(digestOf(loaded)).toBe(digestOf(expected));
  },
);

test('a restored write names its revision in the backup, for compares at other replicas', async () => {
  const { keyspace } = await load(encode(() => [kv(40)]));
  expect(keyspace.state.keys.get(kv(40).key)?.record?.originRevision).toBe(kv(40).modRevision);
});

test('the contents are encoded as they are read, not collected first', async () => {
  const valueBytes = limits.segment_bytes / 4;
  let unwritten = 0;
  let passes = 0;
  function* items(): Generator<KeyValue> {
    // The first pass only measures.
    const writes = ++passes > 1;
    for (let i = 0; i < 10; i++) {
      if (writes) unwritten++;
      yield kv(i, valueBytes);
    }
  }
  for await (const _ of encode(items)) {
    expect(unwritten).toBeLessThanOrEqual(4);
    unwritten = 0;
  }
  expect(passes).toBe(CONTENT_PASSES);
});

test.each([2, 3])('contents that differ in pass %d are refused', async (changed) => {
  let pass = 0;
  const chunks = encode(() => [kv(++pass === changed ? 1 : 0)]);
  const readAll = async (): Promise<void> => {
    while ((await chunks.next()).done !== true);
  };
  await expect(readAll()).rejects.toThrow(ContentsChangedError);
});
