/**
 * The state of one replica that the journal recovers: logs, keyspace and notes. The serving process has one,
 * and so has the worker process that makes snapshots from the files.
 *
 * A snapshot is a sequence of chunks. The first byte of a chunk tells which part it belongs to. The logs come
 * first, since the keyspace refers to their bytes.
 */
import type { Clock } from '../host/host.ts';
import type { JournaledState } from '../journal/types.ts';
import type { ConflictListener } from '../keyspace/conflict.ts';
import { Keyspace } from '../keyspace/keyspace.ts';
import { KeyspaceLoader, encodeKeyspace } from '../keyspace/snapshot.ts';
import { Merger } from '../merge/merger.ts';
import type { MergerOptions } from '../merge/merger.ts';
import { Replica } from '../replica/replica.ts';
import type { LogLayout } from '../replica/log/segment.ts';
import { incarnationOf } from '../replica/types.ts';
import { decodePrefixes } from './local-keys.ts';
import { MERGE_OUTCOME, MergeOutcomes } from './merge-outcomes.ts';
import { MergeTables } from './merge-tables.ts';
import { Notes } from './notes.ts';

export const SnapshotPart = { replica: 0, keyspace: 1, notes: 2, outcome: 3 } as const;

/** What a snapshot adds for each key besides its record. */
const KEY_BYTES = 32;

/**
 * Added to the versions of local keys, together with the incarnation, so that the versions of
 * `compact_rev_key` on two replicas are far apart.
 */
const LOCAL_VERSION_BASE = 1_048_576;

export interface StateMachineOptions {
  readonly clock: Clock;
  readonly onConflict?: ConflictListener;
  readonly onFatal?: (error: unknown) => void;
  /** Sizes of segments and their pieces. Tests make them small. */
  readonly logLayout?: LogLayout;
  /** How concurrent versions of objects merge. Null or absent: the write with the higher stamp wins. */
  readonly merging?: MergerOptions | null;
}

export class StateMachine implements JournaledState {
  readonly keyspace: Keyspace;
  readonly replica: Replica;
  readonly notes: Notes;
  readonly mergeTables: MergeTables;
  readonly outcomes = new MergeOutcomes((body) => this.replica.note(MERGE_OUTCOME, body));

  constructor(options: StateMachineOptions) {
    const { clock, onConflict, onFatal, logLayout, merging = null } = options;
    const merger = merging === null ? null : new Merger(merging);
    this.keyspace = new Keyspace({
      clock,
      outcomes: this.outcomes,
      localVersionBase: () =>
        this.replica.revisions.striding ? LOCAL_VERSION_BASE + incarnationOf(this.replica.log) : 0,
      ...(onConflict === undefined ? {} : { onConflict }),
      ...(merger === null ? {} : { merger }),
    });
    this.mergeTables = new MergeTables(this.keyspace.system, merger);
    this.replica = new Replica({
      clock,
      sink: this.keyspace.sink,
      ...(onFatal === undefined ? {} : { onFatal }),
      ...(logLayout === undefined ? {} : { layout: logLayout }),
    });
    this.replica.onNote(MERGE_OUTCOME, (body) => this.outcomes.load(body));
    this.notes = new Notes(this.replica);
    this.notes.on('local-keys', (body) => (this.keyspace.state.localPrefixes = decodePrefixes(body)));
  }

  async loadSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const replica = this.replica.recovery.loader();
    const keyspace = new KeyspaceLoader(this.keyspace, (log, lamport) =>
      this.replica.logs.find(log, lamport),
    );
    for await (const chunk of chunks) {
      const body = chunk.subarray(1);
      switch (chunk[0]) {
        case SnapshotPart.replica:
          replica.chunk(body);
          break;
        case SnapshotPart.keyspace:
          keyspace.chunk(body);
          break;
        case SnapshotPart.notes:
          this.notes.load(body);
          break;
        case SnapshotPart.outcome:
          this.outcomes.load(body);
          break;
        default:
          throw new Error(`the snapshot has a chunk of kind ${chunk[0]}, which this version does not know`);
      }
    }
    if (!replica.ended) throw new Error('the snapshot ends within the logs');
  }

  /** The approximate size of a snapshot made now. */
  get snapshotBytes(): number {
    let logBytes = 0;
    for (const doc of this.replica.logs.docs.values()) logBytes += doc.bytes;
    return Math.ceil(1.1 * Math.max(this.keyspace.bytes, logBytes)) + this.keyspace.size * KEY_BYTES;
  }

  applyEntryInSteps(entry: Uint8Array): Iterable<void> {
    return this.replica.recovery.replayInSteps(entry);
  }

  /** Ends the compaction that runs in the background. */
  close(): void {
    this.keyspace.compactor.stop();
  }

  *encodeSnapshot(): Iterable<Uint8Array> {
    for (const chunk of this.replica.recovery.encodeSnapshot()) yield tagged(SnapshotPart.replica, chunk);
    for (const chunk of encodeKeyspace(this.keyspace, (log, lamport) => this.replica.logs.find(log, lamport)))
      yield tagged(SnapshotPart.keyspace, chunk);
    for (const chunk of this.notes.encode()) yield tagged(SnapshotPart.notes, chunk);
    for (const chunk of this.outcomes.encode()) yield tagged(SnapshotPart.outcome, chunk);
  }
}

export function tagged(kind: number, chunk: Uint8Array): Uint8Array {
  const out = new Uint8Array(chunk.length + 1);
  out[0] = kind;
  out.set(chunk, 1);
  return out;
}
