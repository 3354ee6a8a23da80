/**
 * Encodes the snapshot of a new store with given contents, without building the store: only one batch of
 * records is in memory at a time.
 *
 * The state is that of a single member which has written each key in a transaction of its own, and has then
 * compacted its history. But the keys have the revisions and version numbers that they came with.
 *
 * The contents are read three times: to measure the log, whose length comes first; for the log; and for the
 * keyspace, which refers to the log's records.
 */
import { KeyEntry } from '../keyspace/key-entry.ts';
import { encodeKeys, encodeKeyspaceHeader, encodeSystemKeys } from '../keyspace/snapshot.ts';
import type { KeyValue } from '../keyspace/types.ts';
import { KeyVersion } from '../keyspace/version.ts';
import { Revisions } from '../replica/commit/revisions.ts';
import { encodeEnd, encodeHeader, encodePieces } from '../replica/commit/snapshot.ts';
import { LogEncoder } from '../replica/log/log-encoder.ts';
import { RecordWriter } from '../replica/log/record.ts';
import type { StoredRecord } from '../replica/log/record.ts';
import { Retirements } from '../replica/log/retirements.ts';
import { defaultLayout, isFull } from '../replica/log/segment.ts';
import { slotOf, Space } from '../replica/types.ts';
import type { Context, LogId, Write } from '../replica/types.ts';
import { encodeNote } from './notes.ts';
import type { NoteName } from './notes.ts';
import { SnapshotPart, tagged } from './state-machine.ts';

/** How often `InitialState.contents` is called. */
export const CONTENT_PASSES = 3;

export interface InitialState {
  readonly log: LogId;
  /** Above those of all keys. Lower revisions count as compacted. */
  readonly revision: number;
  /** System keys and client keys, each key once. Every call must give the same, in the same order. */
  contents(): AsyncIterable<Iterable<Write | KeyValue>>;
  readonly notes: Iterable<readonly [NoteName, Uint8Array]>;
}

/** `InitialState.contents` has given different results. The chunks so far must not be used. */
export class ContentsChangedError extends Error {}

/** The records of about one segment, and the keys that they write. */
interface Batch {
  readonly records: StoredRecord[];
  readonly keys: KeyEntry[];
  readonly system: KeyEntry[];
}

const NO_CONTEXT: Context = new Map();

/** @returns chunks as from `StateMachine.encodeSnapshot` @throws ContentsChangedError */
export async function* encodeInitialState(state: InitialState): AsyncGenerator<Uint8Array, void> {
  const { log, revision } = state;
  const ofReplica = (chunk: Uint8Array): Uint8Array => tagged(SnapshotPart.replica, chunk);
  const ofKeyspace = (chunk: Uint8Array): Uint8Array => tagged(SnapshotPart.keyspace, chunk);

  const measured = new LogEncoder(log, defaultLayout);
  let lamport = 0;
  for await (const { records } of batches(state, measured)) lamport += records.length;
  const { clock, digest } = measured;
  const checkUnchanged = (again: LogEncoder): void => {
    if (again.clock !== clock || again.digest.value !== digest.value) throw new ContentsChangedError();
  };

  const revisions = Revisions.initial(slotOf(log), false);
  revisions.begin(revision);
  const identity = { log, revisions: revisions.state, lamport };
  const vector = new Map([[log, { clock, lamport }]]);
  yield ofReplica(encodeHeader({ identity, formerOwn: new Set(), retired: new Retirements() }, vector));
  const encoder = new LogEncoder(log, defaultLayout, clock);
  for await (const _ of batches(state, encoder))
    for (const piece of encodePieces(log, encoder.take())) yield ofReplica(piece);
  checkUnchanged(encoder);
  for (const piece of encodePieces(log, encoder.end())) yield ofReplica(piece);
  yield ofReplica(encodeEnd([{ log, digest: digest.value }]));

  yield ofKeyspace(encodeKeyspaceHeader(revision, revision));
  const referenced = new LogEncoder(log, defaultLayout);
  for await (const { records, keys, system } of batches(state, referenced)) {
    const find = (_: LogId, wanted: number) => records[wanted - records[0]!.lamport];
    for (const chunk of encodeKeys(keys, null, revision, find)) yield ofKeyspace(chunk);
    for (const chunk of encodeSystemKeys(system.map((entry) => [entry.key, entry]))) yield ofKeyspace(chunk);
  }
  checkUnchanged(referenced);

  for (const [name, body] of state.notes) yield tagged(SnapshotPart.notes, encodeNote(name, body));
}

/** Makes a record of each key, and adds it to `encoder`. */
async function* batches(state: InitialState, encoder: LogEncoder): AsyncGenerator<Batch, void> {
  const { log } = state;
  const writer = new RecordWriter();
  let lamport = 0;
  let batch: Batch = { records: [], keys: [], system: [] };
  let bytes = 0;
  for await (const items of state.contents()) {
    for (const item of items) {
      const { key, value, lease } = item;
      const isSystem = 'space' in item;
      const write = isSystem ? item : { space: Space.client, key, value, lease };
      // Other replicas give the key another revision, but accept this one in compares, too.
      const originRevision = isSystem ? 0 : item.modRevision;
      const record = writer.encode({ log, lamport: ++lamport }, originRevision, NO_CONTEXT, [write]);
      encoder.add(record.bytes);
      const entry = new KeyEntry(key);
      entry.record = record;
      entry.write = record.writes[0]!;
      entry.storedWrites = 1;
      if (!isSystem)
        entry.push(new KeyVersion(record, entry.write, item.modRevision, item.createRevision, item.version));
      (isSystem ? batch.system : batch.keys).push(entry);
      batch.records.push(record);
      bytes += record.bytes.length;
      if (!isFull(defaultLayout, batch.records.length, bytes)) continue;
      yield batch;
      batch = { records: [], keys: [], system: [] };
      bytes = 0;
    }
  }
  yield batch;
}
