import { assert } from '../../base/assert.ts';
import { limits } from '../../base/limits.ts';
import type { DirectoryLock, Host, Timer } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { afterAbout } from '../../host/timer-grid.ts';
import { AppendQueue, type PendingAppend } from './append-queue.ts';
import { Checkpointer } from './checkpointer.ts';
import { DiskSpace } from './disk-space.ts';
import { FileGuard } from './file-guard.ts';
import { journalFileId, journalPath, LOCK_FILE } from './folder.ts';
import { drawSalt, encodeRecord, RECORD_HEADER_BYTES, recordBytes } from './format.ts';
import { JournalFile, type FileContext } from './journal-file.ts';
import { checkForMissingFiles } from './missing-files.ts';
import { prepareFile, type PreparedFile } from './prepared-file.ts';
import { replay, type Replay } from './replay.ts';
import { RetainedFiles } from './retained-files.ts';
import { Rotations, type FileEnd } from './rotations.ts';
import { defaultSizes, type JournalSizes } from './sizes.ts';
import { SpareFiles } from './spare-files.ts';
import {
  DiskFullError,
  type Address,
  type DiskShortage,
  type Journal,
  type JournalObserver,
  type JournalStats,
  type JournaledState,
} from './types.ts';

export interface JournalOptions {
  readonly log: Logger;
  readonly observer?: JournalObserver;
  /** Called once, when the disk has failed. The journal accepts nothing more, and the process should end. */
  readonly onFatal?: (error: Error) => void;
  readonly sizes?: Partial<JournalSizes>;
}

/**
 * Locks the data directory for this process, recovers its contents into `machine`, and prepares it for
 * appends. Creates the directory if it does not exist.
 * @throws DamagedError, NewerVersionError, LockedError, an error of the machine or the disk. The directory is
 *   unlocked then.
 */
export async function openJournal(
  host: Host,
  dir: string,
  machine: JournaledState,
  options: JournalOptions,
): Promise<Journal> {
  const { disk } = host;
  await disk.makeDir(dir);
  const lock = await disk.lock(`${dir}/${LOCK_FILE}`);
  const guard = new FileGuard(disk, dir, lock);
  try {
    // After a kill -9, file names may be only in the page cache. Make them durable before anything is decided
    // by them, or removed.
    await disk.syncDir(dir);
    const recovered = await replay(host, dir, machine);
    checkForMissingFiles(dir, recovered, options.log);
    const journal = new DiskJournal(host, dir, options, lock, guard, recovered, machine);
    await journal.start(recovered);
    // The snapshot of an earlier release has been loaded into memory, even if no client writes.
    journal.checkpointIfDue();
    journal.checkFilesLater();
    return journal;
  } catch (error) {
    guard.close();
    await lock.unlock();
    throw error;
  }
}

/** The change to a new file, once it is prepared. */
interface Rotation {
  readonly prepared: PreparedFile;
  readonly resolve: (end: FileEnd) => void;
  readonly reject: (error: Error) => void;
}

class DiskJournal implements Journal {
  readonly #host: Host;
  readonly #dir: string;
  readonly #options: JournalOptions;
  readonly #sizes: JournalSizes;
  readonly #lock: DirectoryLock;
  readonly #guard: FileGuard;
  #guardTimer: Timer | undefined;
  /** Whether the files are to be checked even if there is nothing to write. */
  #isCheckDue = false;
  readonly #context: FileContext;
  readonly #abort = new AbortController();
  readonly #files: RetainedFiles;
  readonly #space: DiskSpace;
  #file!: JournalFile;
  /** The sequence number of the next record. */
  #sequence: number;
  readonly #checkpointer: Checkpointer;
  readonly #rotations: Rotations;
  /** The size at which the current file is complete. */
  #completeAtBytes: number;
  /** The value of `low` that has been logged last. */
  #loggedLow = false;
  readonly #pending: AppendQueue;
  #rotation: Rotation | undefined;
  /** Whether `#writePending` runs. */
  #writing = false;
  /** Resolves when the last run of `#writePending` has ended. */
  #idle: Promise<void> = Promise.resolve();
  /** The buffer that records are encoded into. */
  #scratch: Buffer;
  #fatal: Error | undefined;
  #closed = false;

  constructor(
    host: Host,
    dir: string,
    options: JournalOptions,
    lock: DirectoryLock,
    guard: FileGuard,
    recovered: Replay,
    machine: JournaledState,
  ) {
    this.#host = host;
    this.#dir = dir;
    this.#options = options;
    this.#sizes = { ...defaultSizes, ...options.sizes };
    this.#pending = new AppendQueue(this.#sizes.batchBytes);
    this.#lock = lock;
    this.#guard = guard;
    this.#sequence = recovered.sequence;
    const spares = new SpareFiles(host.disk, this.#sizes.fileBytes);
    this.#files = new RetainedFiles(host.disk, dir, recovered, spares, guard);
    this.#scratch = Buffer.allocUnsafe(65_536);
    this.#space = new DiskSpace({
      disk: host.disk,
      clock: host.clock,
      log: options.log,
      dir,
      sizes: this.#sizes,
      spares,
      state: machine,
      checkpointBytes: () => this.#files.checkpointBytes,
    });
    this.#completeAtBytes = this.#usualFileBytes;
    this.#rotations = new Rotations({
      signal: this.#abort.signal,
      prepare: (isForCheckpoint) => this.#prepareNextFile(isForCheckpoint),
      rotate: (prepared) =>
        new Promise((resolve, reject) => {
          this.#rotation = { prepared, resolve, reject };
          this.#write();
        }),
    });
    this.#checkpointer = new Checkpointer({
      ...{ host, dir, machine, log: options.log, observer: options.observer },
      ...{ sizes: this.#sizes, files: this.#files, space: this.#space, signal: this.#abort.signal },
      endFile: (when) => this.#rotations.endAt(when, () => this.#unusedEnd()),
      completeFile: () =>
        this.#rotations.endIf(() => this.#file.hasRemains || !this.#files.isEmpty(this.#file.number)),
      diskBytes: () => this.stats.diskBytes,
      onFreed: () => {
        this.#file.lookForSpace();
        this.#space.keepReserveLater();
      },
    });
    this.#context = {
      disk: host.disk,
      clock: host.clock,
      dir,
      sizes: this.#sizes,
      space: this.#space,
      spares,
      onAllocated: (room) => {
        this.#logShortage();
        if (room !== 'plenty') this.#checkpointer.watchSpace();
      },
      onFatal: (error) => this.#fail(error),
    };
  }

  /** Removes leftovers and opens the newest file for appends, or creates the first one. */
  async start({ folder, files }: Replay): Promise<void> {
    await this.#files.removeLeftovers(folder);
    await this.#space.open();
    const newest = files.at(-1);
    if (newest === undefined) {
      // After a quarantine the disk may be full, except for the reserve.
      await this.#space.makeRoomForCheckpoint();
      const prepared = await prepareFile(this.#context, 1, this.#sizes.fileBytes);
      this.#setFile(await prepared.commit(this.#sequence, drawSalt(this.#host.random)));
      return;
    }
    if (newest.torn !== undefined) {
      this.#options.log.warn('dropped an unfinished write at the end of the journal', {
        file: journalPath(this.#dir, newest.number),
        offset: newest.end,
        reason: newest.torn,
      });
    }
    this.#setFile(await JournalFile.resume(this.#context, { ...newest, salt: newest.header.salt }));
  }

  /** A deleted file must be put back while this process has it open, even if nobody writes. */
  checkFilesLater(): void {
    if (!this.#guard.isActive) return;
    this.#guardTimer = afterAbout(this.#host.clock, limits.journal_guard_ms, () => {
      if (this.#fatal !== undefined) return;
      this.#isCheckDue = true;
      this.#write();
      this.checkFilesLater();
    });
  }

  get low(): boolean {
    return this.#file.low;
  }

  get tooFullToCopy(): boolean {
    const { low, allocatedBytes, tail } = this.#file;
    return low && (this.#checkpointer.isBusy || this.#space.isTooFullToCopy(allocatedBytes - tail));
  }

  get shortage(): DiskShortage | null {
    if (!this.low) return null;
    const { freeBytes, neededBytes } = this.#space;
    return {
      path: this.#dir,
      freeBytes: Number.isFinite(freeBytes) ? freeBytes : 0,
      neededBytes: neededBytes + this.#sizes.stepBytes,
    };
  }

  get stats(): JournalStats {
    return this.#files.stats(this.#file);
  }

  append(entries: readonly Uint8Array[]): Promise<readonly Address[]> {
    if (this.#fatal !== undefined) return Promise.reject(this.#fatal);
    if (this.#closed) return Promise.reject(new Error('journal is closed'));
    assert(entries.length > 0, 'an append has at least one entry');
    const written = this.#pending.add(entries, this.#host.clock.monotonicMs());
    this.#write();
    return written;
  }

  checkpoint(): Promise<void> {
    return this.#checkpointer.checkpoint();
  }

  checkpointIfDue(): void {
    this.#checkpointer.startIfDue();
  }

  defragment(): Promise<number> {
    return this.#checkpointer.defragment();
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#guardTimer?.cancel();
    this.#abort.abort(new Error('journal is closed'));
    await this.#idle;
    await this.#checkpointer.idle;
    await this.#rotations.idle;
    await this.#space.close();
    await this.#idle;
    try {
      // After a rollback, an earlier release would warn of an unfinished write.
      if (this.#fatal === undefined) await this.#file.cutOffRemains().catch(() => {});
      if (this.#guard.isActive)
        await this.#checkFiles().catch((error: unknown) =>
          this.#options.log.error('the data directory was changed while it was in use', { error }),
        );
      await this.#file.close();
    } finally {
      this.#guard.close();
      await this.#lock.unlock();
    }
  }

  /** One write at a time: appends that come in the meantime are written together. */
  #write(): void {
    if (this.#writing) return;
    this.#writing = true;
    this.#idle = this.#writePending();
  }

  async #writePending(): Promise<void> {
    try {
      while (this.#fatal === undefined) {
        const rotation = this.#rotation;
        this.#rotation = undefined;
        if (rotation !== undefined) await this.#rotate(rotation);
        if (this.#isCheckDue) await this.#checkFiles();
        const batch = this.#pending.takeBatch();
        if (batch.length > 0) await this.#writeBatch(batch);
        else if (this.#rotation === undefined) return;
      }
    } catch (error) {
      this.#fail(error as Error);
    } finally {
      // In the same turn in which nothing was left to write, so that the next append starts a new run.
      this.#writing = false;
    }
  }

  /** Writes the batch as one record: recovery finds all of it or nothing. */
  async #writeBatch(batch: readonly PendingAppend[]): Promise<void> {
    const { clock } = this.#host;
    const entries = batch.length === 1 ? batch[0]!.entries : batch.flatMap((append) => append.entries);
    const length = recordBytes(entries);
    const file = journalFileId(this.#file.number);
    let end = this.#file.tail + RECORD_HEADER_BYTES;
    try {
      if (!this.#file.hasRoom(length)) await this.#file.makeRoom(length);
      const record = this.#buffer(length).subarray(0, length);
      encodeRecord(record, entries, this.#sequence, this.#file.salt);
      const begunMs = clock.monotonicMs();
      const written = this.#file.append(record);
      // While the disk works, so that the write takes no longer.
      const isSuspect = this.#guard.isSuspect();
      await written;
      this.#options.observer?.fsync((clock.monotonicMs() - begunMs) / 1_000, length);
      if (isSuspect) await this.#checkFiles(true);
    } catch (error) {
      if (!(error instanceof DiskFullError)) this.#fail(error as Error);
      for (const append of batch) append.reject(error as Error);
      return;
    }
    // The addresses below are computed from where the record was expected.
    assert(
      this.#file.tail === end - RECORD_HEADER_BYTES + length,
      'a record is written at the tail of its file',
    );
    this.#sequence++;
    this.#files.addRecord(this.#file.number, length, entries.length);
    this.#options.observer?.commit((clock.monotonicMs() - batch[0]!.sinceMs) / 1_000);
    // Each entry follows its length.
    const addressOf = ({ length }: Uint8Array): Address => ({ file, offset: (end += 4 + length) - length });
    for (const append of batch) append.resolve(append.entries.map(addressOf));
    this.#logShortage();
    this.#completeFileIfDue();
    // Later, when the callers have taken the addresses: until then these records count as being in no file.
    queueMicrotask(() => this.checkpointIfDue());
  }

  /** @throws if a restart would not find what is appended from now on */
  async #checkFiles(isSuspect = this.#guard.isSuspect()): Promise<void> {
    this.#isCheckDue = false;
    if (!isSuspect || this.#fatal !== undefined) return;
    await this.#guard.examine(async () => {
      await this.#files.spares.removeAll();
      await this.#space.releaseReserve();
    });
  }

  /** Returns a buffer that is reused by the next write. A very large one is not kept. */
  #buffer(length: number): Buffer {
    if (length <= this.#scratch.length) return this.#scratch;
    const buffer = Buffer.allocUnsafe(
      Math.max(length, Math.min(this.#scratch.length * 2, this.#sizes.batchBytes)),
    );
    if (buffer.length <= this.#sizes.batchBytes) this.#scratch = buffer;
    return buffer;
  }

  /** A checkpoint ends a file early. Zeros that were written beyond that point would be wasted. */
  #prepareNextFile(isForCheckpoint: boolean): Promise<PreparedFile> {
    const dueInBytes = isForCheckpoint ? Infinity : this.#checkpointer.dueInBytes;
    return prepareFile(this.#context, this.#file.number + 1, Math.min(this.#sizes.fileBytes, dueInBytes));
  }

  /** Changes to a new file. Runs between writes, so all records of the old file are durable. */
  async #rotate({ prepared, resolve, reject }: Rotation): Promise<void> {
    const old = this.#file;
    const end = { number: old.number, sequence: this.#sequence };
    try {
      await old.cutOffRemains();
      this.#setFile(await prepared.commit(this.#sequence, drawSalt(this.#host.random)));
      assert(this.#file.number === old.number + 1, 'journal files are numbered without a gap');
      this.#file.follow(old);
      await old.seal();
      this.#files.seal(old);
      await old.close();
      resolve(end);
    } catch (error) {
      if (!(error instanceof DiskFullError)) this.#fail(error as Error);
      reject(error as Error);
    }
  }

  #setFile(file: JournalFile): void {
    this.#file = file;
    this.#files.add(file);
    this.#completeAtBytes = this.#usualFileBytes;
  }

  /** A little below the limit, so that the next file is ready before more space has to be allocated. */
  get #usualFileBytes(): number {
    return this.#sizes.fileBytes - this.#sizes.firstStepBytes;
  }

  #completeFileIfDue(): void {
    const { tail, number, low } = this.#file;
    // On a full disk, the space that this file has ahead is needed for deletions.
    if (tail < this.#completeAtBytes || low) return;
    this.#completeAtBytes = Infinity;
    this.#rotations
      .endIf(() => this.#file.number === number)
      .catch((error: NodeJS.ErrnoException) => {
        // A lack of space or of file descriptors may pass, but a failing disk must not go unnoticed.
        if (error.code === 'EIO') this.#fail(error);
        this.#completeAtBytes = tail + this.#sizes.firstStepBytes;
      });
  }

  /** The end of the file before this one, if neither a record nor a checkpoint has come after it. */
  #unusedEnd(): FileEnd | null {
    const { number } = this.#file;
    const isUnused = this.#files.isEmpty(number) && number - 1 > this.#files.checkpointNumber;
    return isUnused ? { number: number - 1, sequence: this.#sequence } : null;
  }

  /** Logs once that the disk is full, and once that it has space again. */
  #logShortage(): void {
    // There is no file yet while the first one is opened.
    if ((this.#file as JournalFile | undefined)?.low !== !this.#loggedLow) return;
    this.#loggedLow = !this.#loggedLow;
    const { log } = this.#options;
    if (this.#loggedLow) log.error('disk is full; refusing writes that add data', { ...this.shortage });
    else log.info('disk has space again', { path: this.#dir, freeBytes: this.#space.freeBytes });
  }

  /**
   * Stops the journal for good. After a failed fsync it is unknown what is on the disk, and the kernel does
   * not write the lost pages again.
   */
  #fail(error: Error): void {
    if (this.#fatal !== undefined) return;
    this.#fatal = error;
    this.#options.log.error('disk failed; the journal accepts no more writes', { error });
    this.#abort.abort(error);
    this.#pending.rejectAll(error);
    this.#rotation?.reject(error);
    this.#rotation = undefined;
    this.#options.onFatal?.(error);
  }
}
