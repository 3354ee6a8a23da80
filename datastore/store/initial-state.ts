/**
 * Builds the first checkpoint of a new store with given contents. The values go to record files as they come,
 * so it needs no more memory than the store will.
 *
 * The state is that of a single member which has written each key in a transaction of its own, and has then
 * compacted its history. But the keys have the revisions and version numbers that they came with.
 */
import type { Clock } from '../host/host.ts';
import type { CleaningJob } from '../disk/journal/types.ts';
import type { KeyValue } from '../kv/keyspace/types.ts';
import { Revisions } from '../replication/commit/revisions.ts';
import { RecordWriter } from '../replication/log/record.ts';
import {
  slotOf,
  Space,
  type Context,
  type LogId,
  type LogRecord,
  type Stamp,
  type Write,
} from '../replication/types.ts';
import type { Storage } from '../disk/tables/storage.ts';
import type { NoteName } from './notes.ts';
import { StateMachine } from './state-machine.ts';

export interface InitialState {
  readonly log: LogId;
  /** Above those of all keys. Lower revisions count as compacted. */
  readonly revision: number;
  /** System keys and client keys, each key once. */
  readonly contents: AsyncIterable<Iterable<Write | KeyValue>>;
  readonly notes: Iterable<readonly [NoteName, Uint8Array]>;
}

const NO_CONTEXT: Context = new Map();

/** @param job writes the record files @returns the chunks of the checkpoint */
export async function* buildInitialState(
  clock: Clock,
  { log, revision, contents, notes }: InitialState,
  job: CleaningJob,
): AsyncGenerator<Uint8Array, void> {
  const machine = new StateMachine({ clock });
  const { storage, replica, keyspace } = machine;
  const revisions = Revisions.initial(slotOf(log), false);
  revisions.begin(revision);
  const identity = { log, revisions: revisions.state, lamport: 0 };
  const doc = replica.recovery.restore(identity);
  doc.takeOwnership();
  const writer = new RecordWriter();
  for await (const items of contents) {
    const records = [...items].map((item) =>
      addKey(storage, writer, { log, lamport: ++identity.lamport }, item),
    );
    if (records.length > 0) doc.write(records, [], identity.lamport);
    if (storage.memoryBytes >= job.fileBytes / 2) await storage.clean(job);
  }
  await storage.clean(job);
  replica.recovery.restore(identity);
  keyspace.state.restoreRevisions(revision, revision);
  for (const [name, body] of notes) machine.notes.restore(name, body);
  yield* machine.captureNow().chunks;
}

function addKey(storage: Storage, writer: RecordWriter, stamp: Stamp, item: Write | KeyValue): LogRecord {
  const { key, value, lease } = item;
  const isSystem = 'space' in item;
  // Other replicas give the key another revision, but accept this one in compares, too.
  const originRevision = isSystem ? 0 : item.modRevision;
  const writes = [isSystem ? item : { space: Space.client, key, value, lease }];
  const record = storage.addRecord(writer.encode(stamp, originRevision, NO_CONTEXT, writes));
  const write = record.writes[0]!;
  const entry = (isSystem ? storage.systemKeys : storage.keys).of(write);
  record.countCurrent(write, 1);
  entry.write = write;
  entry.storedWrites = 1;
  if (!isSystem) entry.restore(write, item);
  return record;
}
