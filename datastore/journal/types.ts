/**
 * The journal: everything that has happened at a replica, in order, on stable storage. The entries are opaque
 * to it.
 *
 * A data directory holds numbered journal files and snapshots. Recovery loads the newest snapshot and replays
 * every entry after it into a `JournaledState` (see `store/`).
 */

/**
 * The state that the journal recovers. Applying entries must be deterministic, so that a replay gives the
 * same state.
 */
export interface JournaledState {
  /**
   * Loads a snapshot: the chunks that `encodeSnapshot` has yielded, in order. Called at most once, before any
   * entry.
   */
  loadSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /**
   * Applies a recovered entry. The steps must be run to their end. Throws if it cannot; the process must not
   * serve then.
   */
  applyEntryInSteps(entry: Uint8Array): Iterable<void>;
  /**
   * The whole state, in chunks of at most a few MiB. Called only on a copy of the state in another process,
   * never on the thread that serves clients.
   */
  encodeSnapshot(): Iterable<Uint8Array>;
}

export interface JournalStats {
  /** Bytes on disk: journal files and snapshots. */
  diskBytes: number;
  /** Bytes of the journal files after the snapshot. */
  sinceSnapshotBytes: number;
  /** Entries after the snapshot: those that a recovery replays. */
  entries: number;
}

/** A disk without enough space for the next snapshot. */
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
  snapshot(seconds: number, bytes: number): void;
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
   */
  append(entries: readonly Uint8Array[]): Promise<void>;
  /**
   * Whether the disk is full and the preallocated space runs low. Writes that add data must be refused then,
   * so that deletions can still be journaled.
   */
  readonly low: boolean;
  /** Which space is missing while `low`; else null. */
  readonly shortage: DiskShortage | null;
  readonly stats: JournalStats;
  /**
   * Makes a snapshot of everything that is durable now, in another process, and removes the files that it
   * replaces.
   */
  snapshot(): Promise<void>;
  /** Waits for the appends under way. Every later `append` and `snapshot` is rejected. */
  close(): Promise<void>;
}

export class DiskFullError extends Error {
  constructor() {
    super('no space left for the journal');
    this.name = 'DiskFullError';
  }
}
