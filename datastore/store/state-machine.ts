/**
 * The state of one replica that the journal recovers and saves: storage engine, logs, keyspace and notes.
 *
 * A checkpoint is a sequence of chunks. The first byte of a chunk tells which part it belongs to. Each part
 * refers to those before it: the engine, the logs, the notes, the keyspace.
 */
import { ConfigError } from '../config/errors.ts';
import type { Clock } from '../host/host.ts';
import type {
  Address,
  Checkpoint,
  CleaningJob,
  FileId,
  JournaledState,
  StateSizes,
} from '../disk/journal/types.ts';
import { encodeKeyspace, finishLoading, loadKeyspace } from '../kv/keyspace/checkpoint.ts';
import type { ConflictListener } from '../kv/keyspace/conflict.ts';
import { Keyspace } from '../kv/keyspace/keyspace.ts';
import { OldKeyspaceLoader } from '../kv/keyspace/old-snapshot.ts';
import { Merger, type MergerOptions } from '../merge/merger.ts';
import { ReplicaMode } from '../replication/mode.ts';
import { Replica } from '../replication/replica.ts';
import type { LogLayout } from '../replication/log/segment.ts';
import { incarnationOf } from '../replication/types.ts';
import type { FilesOptions } from '../disk/tables/files.ts';
import { Storage } from '../disk/tables/storage.ts';
import type { Chunk } from '../disk/tables/table.ts';
import { Entries } from './entries.ts';
import { decodeEntryNote, ENTRY_NOTE } from './entry-notes.ts';
import { decodePrefixes } from './local-keys.ts';
import { MERGE_OUTCOME, MergeOutcomes } from './merge-outcomes.ts';
import { MergeTables } from './merge-tables.ts';
import { Notes } from './notes.ts';
import { SharedHistory } from './shared-history.ts';
import { Tails } from './tails.ts';

/** `oldKeyspace` and `outcome` are only in the snapshots of earlier releases. */
const Part = {
  logs: 0,
  oldKeyspace: 1,
  notes: 2,
  outcome: 3,
  storage: 4,
  keyspace: 5,
  group: 6,
  entries: 7,
} as const;

/**
 * Added to the versions of local keys, together with the incarnation, so that the versions of
 * `compact_rev_key` on two replicas are far apart.
 */
const LOCAL_VERSION_BASE = 1_048_576;

/** About what the rows of one deletion take in a checkpoint, and its entry in the journal. */
const DELETION_BYTES = 200;

export interface StateMachineOptions {
  readonly clock: Clock;
  /** The data directory. Absent: all records stay in memory. */
  readonly files?: FilesOptions;
  readonly onConflict?: ConflictListener;
  readonly onFatal?: (error: unknown) => void;
  /** Sizes of segments and their pieces. Tests make them small. */
  readonly logLayout?: LogLayout;
  /** How concurrent versions of objects merge. Null or absent: the write with the higher stamp wins. */
  readonly merging?: MergerOptions | null;
  /**
   * For a directory that may be a quorum group's: the index of the last entry that stays even if it is not
   * settled. Absent: such a directory is refused, and the journal is read only once.
   */
  readonly keepsUpTo?: number | undefined;
}

export const quorumNeedsGroup = (): ConfigError =>
  new ConfigError(
    'the data directory belongs to a member of a quorum group. Start it with the --group that it had. To ' +
      'leave the group, first give all members --without-quorum=continue',
  );

export class StateMachine implements JournaledState {
  readonly storage: Storage;
  readonly keyspace: Keyspace;
  readonly replica: Replica;
  readonly notes: Notes;
  readonly history: SharedHistory;
  readonly entries: Entries;
  readonly tails: Tails | null;
  readonly preview: ((entry: Uint8Array) => void) | undefined;
  /** Whether the journal after the checkpoint has notes that releases up to 0.7.0 refuse. */
  hasEntryNotes = false;
  readonly mergeTables: MergeTables;
  readonly outcomes = new MergeOutcomes((body, value) => this.replica.note(MERGE_OUTCOME, body, value));

  constructor(options: StateMachineOptions) {
    const { clock, onConflict, onFatal, logLayout, merging = null, keepsUpTo } = options;
    const merger = merging === null ? null : new Merger(merging);
    const mode = new ReplicaMode();
    this.storage = new Storage(options.files);
    this.keyspace = new Keyspace({
      clock,
      mode,
      storage: this.storage,
      outcomes: this.outcomes,
      localVersionBase: () =>
        this.replica.revisions.striding ? LOCAL_VERSION_BASE + incarnationOf(this.replica.log) : 0,
      ...(onConflict === undefined ? {} : { onConflict }),
      ...(merger === null ? {} : { merger }),
    });
    this.mergeTables = new MergeTables(this.keyspace.system, merger);
    this.replica = new Replica({
      clock,
      mode,
      sink: this.keyspace.sink,
      ...(onFatal === undefined ? {} : { onFatal }),
      ...(logLayout === undefined ? {} : { layout: logLayout }),
    });
    this.replica.onNote(MERGE_OUTCOME, (body) => this.outcomes.load(body));
    this.notes = new Notes(this.replica);
    this.history = new SharedHistory(this.replica, this.keyspace);
    this.entries = new Entries(this.replica, this.keyspace);
    const tails = (this.tails =
      keepsUpTo === undefined ? null : new Tails(this.history, this.entries, keepsUpTo));
    this.preview = tails === null ? undefined : (entry) => tails.preview(entry);
    this.replica.onNote(ENTRY_NOTE, (body) => this.#loadEntryNote(body));
    this.notes.on('local-keys', (body) => (this.keyspace.state.localPrefixes = decodePrefixes(body)));
  }

  async loadCheckpoint(
    chunks: AsyncIterable<Uint8Array>,
    check: (needed: Iterable<FileId>) => Promise<void>,
  ): Promise<void> {
    const { storage, keyspace, replica } = this;
    const logs = replica.recovery.loader();
    let old: OldKeyspaceLoader | undefined;
    let previous: number | undefined;
    for await (const chunk of chunks) {
      const [part, body] = [chunk[0], chunk.subarray(1)];
      if (previous === Part.storage && part !== previous) storage.finishLoading();
      if (previous === Part.oldKeyspace && part !== previous) finishLoading(keyspace);
      previous = part;
      if (part === Part.storage) storage.load(body);
      else if (part === Part.logs) logs.chunk(body);
      else if (part === Part.notes) this.notes.load(body);
      else if (part === Part.group) this.history.load(body);
      else if (part === Part.entries) this.#loadEntryNote(body);
      else if (part === Part.outcome) this.outcomes.load(body);
      else if (part === Part.oldKeyspace)
        (old ??= new OldKeyspaceLoader(keyspace, replica.logs.index())).chunk(body);
      else if (part === Part.keyspace) {
        await check(storage.neededFiles().keys());
        loadKeyspace(keyspace, body);
      } else throw new Error(`the checkpoint has a chunk of kind ${part}, which this version does not know`);
    }
    if (previous === Part.oldKeyspace) finishLoading(keyspace);
    if (!logs.ended) throw new Error('the checkpoint ends within the logs');
    storage.sweep();
  }

  applyEntryInSteps(entry: Uint8Array, address?: Address): Iterable<void> {
    return this.tails?.skips(entry) === true ? [] : this.replica.recovery.replayInSteps(entry, address);
  }

  get sizes(): StateSizes {
    const { storage } = this;
    const liveBytes = [...storage.neededFiles().values()].reduce(
      (sum, bytes) => sum + bytes,
      storage.memoryBytes,
    );
    return { indexBytes: storage.indexBytes, deletionBytes: this.keyspace.count * DELETION_BYTES, liveBytes };
  }

  get memoryBytes(): number {
    return this.storage.memoryBytes;
  }

  clean(job: CleaningJob): Promise<boolean> {
    return this.storage.clean(job);
  }

  async capture(cut: () => void): Promise<Checkpoint> {
    const { chunks, needed } = await this.replica.capture(() => this.captureNow(), cut);
    // The records of the last group commit have got their addresses only after the capture.
    return { chunks, needed: new Map([...needed, ...this.storage.neededFiles()]) };
  }

  /** Only right if the state follows from the journal, as it does before the replica has started. */
  captureNow(): Checkpoint {
    const keyspace = encodeKeyspace(this.keyspace);
    // Releases without groups refuse this part. They would take a follower's versions for their own.
    const group = this.history.state === null ? [] : [this.history.encode()];
    const tagAll = (part: number, chunks: readonly Chunk[]): Chunk[] =>
      chunks.map((chunk) => () => tagged(part, chunk()));
    const chunks = [
      ...this.storage.capture(Part.storage),
      ...tagAll(Part.logs, this.replica.recovery.capture()),
      // Before the keyspace, whose loading may find damage: recovery from peers needs the membership.
      ...this.notes.encode().map((note) => () => tagged(Part.notes, note)),
      () => tagged(Part.keyspace, keyspace),
      ...group.map((state) => () => tagged(Part.group, state)),
      ...this.entries.encode().map((note) => () => tagged(Part.entries, note)),
    ];
    return { chunks: takeEach(chunks), needed: this.storage.neededFiles() };
  }

  forgetFile(file: FileId): void {
    this.storage.forgetFile(file);
  }

  /** Ends the compaction that runs in the background, and closes the files. */
  close(): void {
    this.keyspace.compactor.stop();
    this.storage.close();
  }

  #loadEntryNote(body: Uint8Array): void {
    if (this.tails === null) throw quorumNeedsGroup();
    this.hasEntryNotes = true;
    this.entries.apply(decodeEntryNote(body));
  }
}

/** Each chunk is dropped when it has been taken, and with it the old copy of a page that has changed. */
function* takeEach(chunks: Chunk[]): Generator<Uint8Array, void> {
  for (chunks.reverse(); chunks.length > 0;) yield chunks.pop()!();
}

function tagged(part: number, chunk: Uint8Array): Uint8Array {
  const out = new Uint8Array(chunk.length + 1);
  out[0] = part;
  out.set(chunk, 1);
  return out;
}
