import type { Host } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import { limits } from '../base/limits.ts';
import { AppendQueue } from './append-queue.ts';
import type { PendingAppend } from './append-queue.ts';
import type { SnapshotJob } from './build-snapshot.ts';
import { DiskSpace } from './disk-space.ts';
import { journalPath, snapshotPath, temporaryPath } from './folder.ts';
import { drawSalt, encodeRecord, recordBytes } from './format.ts';
import { JournalFile, prepareFile } from './journal-file.ts';
import type { FileContext, PreparedFile } from './journal-file.ts';
import { replay } from './replay.ts';
import type { Replay } from './replay.ts';
import { RetainedFiles } from './retained-files.ts';
import { defaultSizes } from './sizes.ts';
import type { JournalSizes } from './sizes.ts';
import { DiskFullError } from './types.ts';
import type { DiskShortage, Journal, JournalObserver, JournalStats, JournaledState } from './types.ts';

export interface JournalOptions {
  readonly log: Logger;
  /**
   * Runs `buildSnapshot`: in production in another process, in the simulation directly. `signal` is aborted
   * when the journal closes. If it rejects, the journal keeps its files and tries again later.
   */
  readonly makeSnapshot: (job: SnapshotJob, signal: AbortSignal) => Promise<void>;
  /**
   * The approximate size of a snapshot made now. With it, the journal leaves enough space for that snapshot,
   * and makes it early if the disk is nearly full.
   */
  readonly estimateSnapshotBytes?: () => number;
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
  const lock = await disk.lock(`${dir}/lock`);
  try {
    // After a kill -9, file names may be only in the page cache. Make them durable before anything is decided
    // by them, or removed.
    await disk.syncDir(dir);
    const recovered = await replay(host, dir, machine);
    const journal = new DiskJournal(host, dir, options, lock, recovered);
    await journal.start(recovered);
    return journal;
  } catch (error) {
    await lock.unlock();
    throw error;
  }
}

/** The change to a new file, once it is prepared. */
interface Rotation {
  readonly prepared: PreparedFile;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

class DiskJournal implements Journal {
  readonly #host: Host;
  readonly #dir: string;
  readonly #options: JournalOptions;
  readonly #sizes: JournalSizes;
  readonly #lock: { unlock(): Promise<void> };
  readonly #context: FileContext;
  readonly #abort = new AbortController();
  readonly #files: RetainedFiles;
  readonly #space: DiskSpace;
  #file!: JournalFile;
  /** The sequence number of the next record. */
  #sequence: number;
  #snapshotting: Promise<void> | undefined;
  /** After a failed snapshot: no automatic one before this many bytes have been written since the last. */
  #snapshotAtBytes = 0;
  /** After a failed attempt, no snapshot is made to free space before this time; monotonic. */
  #nextSpaceSnapshotMs = -Infinity;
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
    lock: { unlock(): Promise<void> },
    recovered: Replay,
  ) {
    this.#host = host;
    this.#dir = dir;
    this.#options = options;
    this.#sizes = { ...defaultSizes, ...options.sizes };
    this.#pending = new AppendQueue(this.#sizes.batchBytes);
    this.#lock = lock;
    this.#sequence = recovered.sequence;
    this.#files = new RetainedFiles(host.disk, dir, recovered);
    this.#scratch = Buffer.allocUnsafe(65_536);
    this.#space = new DiskSpace({
      disk: host.disk,
      clock: host.clock,
      log: options.log,
      dir,
      sizes: this.#sizes,
      snapshotBytes: options.estimateSnapshotBytes,
    });
    this.#context = {
      disk: host.disk,
      clock: host.clock,
      dir,
      sizes: this.#sizes,
      space: this.#space,
      onAllocated: (room) => {
        this.#logShortage();
        if (room !== 'plenty') this.#freeSpace().catch(() => {});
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
      await this.#space.makeRoomForSnapshot();
      const prepared = await prepareFile(this.#context, 1);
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

  get low(): boolean {
    return this.#file.low;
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

  append(entries: readonly Uint8Array[]): Promise<void> {
    if (this.#fatal !== undefined) return Promise.reject(this.#fatal);
    if (this.#closed) return Promise.reject(new Error('journal is closed'));
    if (entries.length === 0) throw new Error('append with no entries');
    const written = this.#pending.add(entries, this.#host.clock.monotonicMs());
    this.#write();
    return written;
  }

  snapshot(): Promise<void> {
    if (this.#fatal !== undefined) return Promise.reject(this.#fatal);
    if (this.#closed) return Promise.reject(new Error('journal is closed'));
    this.#snapshotting ??= this.#makeSnapshot().finally(() => (this.#snapshotting = undefined));
    return this.#snapshotting;
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#abort.abort(new Error('journal is closing'));
    await this.#idle;
    await this.#snapshotting?.catch(() => {});
    await this.#space.close();
    await this.#idle;
    try {
      await this.#file.close();
    } finally {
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
    try {
      if (!this.#file.hasRoom(length)) await this.#file.makeRoom(length);
      const record = this.#buffer(length).subarray(0, length);
      encodeRecord(record, entries, this.#sequence, this.#file.salt);
      const begunMs = clock.monotonicMs();
      await this.#file.append(record);
      this.#options.observer?.fsync((clock.monotonicMs() - begunMs) / 1_000, length);
    } catch (error) {
      if (!(error instanceof DiskFullError)) this.#fail(error as Error);
      for (const append of batch) append.reject(error as Error);
      return;
    }
    this.#sequence++;
    this.#files.addRecord(this.#file.number, length, entries.length);
    this.#options.observer?.commit((clock.monotonicMs() - batch[0]!.sinceMs) / 1_000);
    for (const append of batch) append.resolve();
    this.#logShortage();
    this.#snapshotIfDue();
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

  /** Changes to a new file. Runs between writes, so all records of the old file are durable. */
  async #rotate({ prepared, resolve, reject }: Rotation): Promise<void> {
    const old = this.#file;
    try {
      this.#setFile(await prepared.commit(this.#sequence, drawSalt(this.#host.random)));
      this.#file.follow(old);
      await old.seal();
      this.#files.seal(old);
      await old.close();
      resolve();
    } catch (error) {
      if (!(error instanceof DiskFullError)) this.#fail(error as Error);
      reject(error as Error);
    }
  }

  #setFile(file: JournalFile): void {
    this.#file = file;
    this.#files.add(file);
  }

  /**
   * Starts a snapshot once at least as many bytes have been written as the last one had. So the cost of
   * snapshots per byte written is constant.
   */
  #snapshotIfDue(): void {
    if (this.#snapshotting !== undefined || this.#closed) return;
    const sinceBytes = this.#files.sinceSnapshotBytes;
    const { snapshotMinBytes } = this.#sizes;
    if (sinceBytes < Math.max(snapshotMinBytes, this.#files.snapshotBytes, this.#snapshotAtBytes)) return;
    this.snapshot().catch(() => {
      this.#snapshotAtBytes = sinceBytes + snapshotMinBytes / 4;
    });
  }

  /**
   * Makes a snapshot because the disk is nearly full, if it frees a considerable part. After deletions and a
   * compaction, this is how a full disk gets room again.
   */
  async #freeSpace(): Promise<void> {
    const { clock } = this.#host;
    if (this.#options.estimateSnapshotBytes === undefined) return;
    if (this.#snapshotting !== undefined || this.#closed || this.#fatal !== undefined) return;
    if (clock.monotonicMs() < this.#nextSpaceSnapshotMs) return;
    if (!(await this.#space.isSnapshotWorthwhile(this.stats.diskBytes))) return;
    const begunMs = clock.monotonicMs();
    await this.snapshot().catch((error: unknown) => {
      const nowMs = clock.monotonicMs();
      this.#nextSpaceSnapshotMs = nowMs + Math.max(limits.journal_space_snapshot_ms, nowMs - begunMs);
      throw error;
    });
  }

  async #makeSnapshot(): Promise<void> {
    const { clock, disk } = this.#host;
    const begunMs = clock.monotonicMs();
    let unfinished: string | undefined;
    try {
      await this.#space.makeRoomForSnapshot();
      const upToFile = await this.#completeFile();
      if (upToFile === this.#files.snapshotNumber) return;
      unfinished = temporaryPath(snapshotPath(this.#dir, upToFile));
      await this.#options.makeSnapshot({ dir: this.#dir, upToFile }, this.#abort.signal);
      this.#abort.signal.throwIfAborted();
      await this.#files.adoptSnapshot(upToFile);
    } catch (error) {
      // It would keep a full disk full.
      if (unfinished !== undefined && (await disk.exists(unfinished).catch(() => false)))
        await disk.remove(unfinished).catch(() => {});
      if (!this.#closed && this.#fatal === undefined)
        this.#options.log.error('snapshot failed; keeping the journal files', { error });
      throw error;
    }
    this.#snapshotAtBytes = 0;
    this.#file.lookForSpace();
    this.#space.keepReserveLater();
    const seconds = (clock.monotonicMs() - begunMs) / 1_000;
    const { snapshotBytes: bytes, snapshotNumber } = this.#files;
    this.#options.observer?.snapshot(seconds, bytes);
    this.#options.log.info('made a snapshot', { seconds, bytes, upToFile: snapshotNumber });
  }

  /** Begins a new file, unless the current one has no records. @returns the last complete file */
  async #completeFile(): Promise<number> {
    if (this.#files.isEmpty(this.#file.number)) return this.#file.number - 1;
    const prepared = await prepareFile(this.#context, this.#file.number + 1);
    if (this.#fatal !== undefined) throw this.#fatal;
    await new Promise<void>((resolve, reject) => {
      this.#rotation = { prepared, resolve, reject };
      this.#write();
    });
    return this.#file.number - 1;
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
    this.#pending.rejectAll(error);
    this.#rotation?.reject(error);
    this.#rotation = undefined;
    this.#options.onFatal?.(error);
  }
}
