/**
 * The journal: everything that has happened at a replica, in order, on stable storage. The entries are opaque
 * to it.
 *
 * A data directory holds numbered journal files, record files and checkpoints. Recovery loads the newest
 * checkpoint and replays every entry after it into a `JournaledState` (see `store/`). A checkpoint has no
 * values: it says where they are in older files.
 */

/** A journal file or a record file (folder.ts). Above 0. */
export type FileId = number;

/** Where bytes are in a data directory. */
export interface Address {
  readonly file: FileId;
  readonly offset: number;
}

/** A new file for records that are copied out of older ones. */
export interface RecordFile {
  readonly id: FileId;
  /** Its size so far. */
  readonly bytes: number;
  /** @returns its offset */
  append(record: Uint8Array): Promise<number>;
  /** Resolves when the file is durable. */
  finish(): Promise<void>;
  /** In place of `finish`, or after it has failed. */
  discard(): Promise<void>;
}

export interface CleaningJob {
  /** The files that may be cleaned, and their sizes. */
  readonly files: ReadonlyMap<FileId, number>;
  /** A file is cleaned if less than this share of it is needed. */
  readonly liveShare: number;
  /** The usual size of a file. */
  readonly fileBytes: number;
  /** How much may be written. */
  readonly roomBytes: number;
  /** Called between steps. Throws if the job must end. */
  pause(): Promise<void> | undefined;
  createFile(): RecordFile;
}

/** The state at one moment. */
export interface Checkpoint {
  /** Each is encoded when it is taken. */
  readonly chunks: Iterable<Uint8Array>;
  /** The files in which it has records. */
  readonly needed: ReadonlyMap<FileId, number>;
}

/** About the sizes of a state. */
export interface StateSizes {
  /** Of a checkpoint, without records that are in no file. */
  readonly indexBytes: number;
  /** What the deletion of each key, one by one, would add to that. */
  readonly deletionBytes: number;
  /** Of all records that are needed. */
  readonly liveBytes: number;
}

/** The part of a `JournaledState` that recovery needs. */
export interface RecoveredState {
  /**
   * Loads the chunks of a checkpoint, or of an earlier release's snapshot, in order. Called at most once,
   * before any entry.
   * @param check must be called with the files that it needs, before any of them is read
   */
  loadCheckpoint(
    chunks: AsyncIterable<Uint8Array>,
    check: (needed: Iterable<FileId>) => Promise<void>,
  ): Promise<void>;
  /**
   * Applies a recovered entry. The steps must be run to their end. Throws if it cannot; the process must not
   * serve then.
   */
  applyEntryInSteps(entry: Uint8Array, address: Address): Iterable<void>;
  /** Is shown the entries before the first is applied, so that it can skip some. Absent: files are read once. */
  readonly preview?: ((entry: Uint8Array) => void) | undefined;
}

/**
 * The state that the journal recovers and saves. Applying entries must be deterministic, so that a replay
 * gives the same state.
 */
export interface JournaledState extends RecoveredState {
  /** With them the journal leaves space for the next checkpoint, and makes it early on a full disk. */
  readonly sizes: StateSizes;
  /** The size of the records that are in no file. */
  readonly memoryBytes: number;
  /**
   * Copies the needed records out of the files that are worth it, and writes those that are in no file.
   * @returns whether such files are left for lack of room
   */
  clean(job: CleaningJob): Promise<boolean>;
  /**
   * Captures the state that follows from exactly the appends that have been made when it calls `cut`. These
   * must be durable by then.
   */
  capture(cut: () => void): Promise<Checkpoint>;
  /** A file that the last checkpoint does not need is about to be removed. */
  forgetFile(file: FileId): void;
}

export interface JournalStats {
  /** Bytes on disk: journal files, record files and the checkpoint. */
  diskBytes: number;
  /** Bytes of the journal files after the checkpoint. */
  sinceCheckpointBytes: number;
  /** Entries after the checkpoint: those that a recovery replays. */
  entries: number;
}

/** A disk without enough space for the next checkpoint. */
export interface DiskShortage {
  /** The data directory. */
  readonly path: string;
  readonly freeBytes: number;
  readonly neededBytes: number;
}

/** Measurements for telemetry. Durations are in seconds. */
export interface JournalObserver {
  fsync(seconds: number, bytes: number): void;
  commit(seconds: number): void;
  checkpoint(seconds: number, bytes: number): void;
}

/** Every implementation passes `journal.contract.ts`. */
export interface Journal {
  /**
   * Appends entries, and resolves when they are durable. Appends become durable in the order of the calls;
   * those made while a write is under way are written together. Recovery finds all entries of an append or
   * none. The caller must not change them before the promise settles.
   *
   * Rejects with `DiskFullError` if there is no space. The entries are not in the journal then, and later
   * appends may succeed. Any other disk error is fatal: a failed fsync cannot be repeated, so the journal
   * rejects every later call. Throws if there are no entries.
   * @returns the address of each entry; none if the journal has no files
   */
  append(entries: readonly Uint8Array[]): Promise<readonly Address[]>;
  /**
   * Whether the disk is full and the preallocated space runs low. Writes that add data must be refused then,
   * so that deletions can still be journaled.
   */
  readonly low: boolean;
  /**
   * Whether garbage collection must wait for a checkpoint before it copies more records. It frees a full disk
   * only by way of a checkpoint, so it must leave room for one.
   */
  readonly tooFullToCopy: boolean;
  /** Which space is missing while `low`; else null. */
  readonly shortage: DiskShortage | null;
  readonly stats: JournalStats;
  /** Makes a checkpoint, and removes the files that it does not need. */
  checkpoint(): Promise<void>;
  /**
   * The same after cleaning all files, so that they contain only what is needed.
   * @returns how many files are left as they were, because they are damaged or too large to copy
   */
  defragment(): Promise<number>;
  /** Waits for the appends under way. Every later call is rejected. */
  close(): Promise<void>;
}

export class DiskFullError extends Error {
  constructor() {
    super('no space left for the journal');
    this.name = 'DiskFullError';
  }
}
