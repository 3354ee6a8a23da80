import { limits } from '../../base/limits.ts';
import type { Clock, Disk, DiskFile, Timer } from '../../host/host.ts';
import type { DiskSpace, Room } from './disk-space.ts';
import { isFull } from './errors.ts';
import { journalPath } from './folder.ts';
import { END_MARK } from './format.ts';
import type { JournalSizes } from './sizes.ts';
import type { SpareFiles } from './spare-files.ts';
import { DiskFullError } from './types.ts';

/** The block size of file systems. */
export const BLOCK_BYTES = 4_096;
/** The smallest allocation, and the smallest new file, that is tried on a full disk. */
export const SMALLEST_SLICE_BYTES = 65_536;
const ZEROS = new Uint8Array(limits.journal_slice_bytes);

export interface FileContext {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly dir: string;
  readonly sizes: JournalSizes;
  readonly space: DiskSpace;
  readonly spares: SpareFiles;
  /** Called after each attempt to allocate space, with what it has found. */
  readonly onAllocated: (room: Room) => void;
  /** Called on a disk error in the background. */
  readonly onFatal: (error: Error) => void;
}

interface FileStart {
  readonly number: number;
  readonly salt: number;
  readonly tail: number;
  readonly allocated: number;
  /** The size at which the file will probably end. */
  readonly expectedBytes: number;
  /** Whether the former contents of the file follow the tail, instead of zeros. */
  readonly isReused: boolean;
}

export async function fillWithZeros(
  file: DiskFile,
  from: number,
  to: number,
  sliceBytes: number,
): Promise<void> {
  const length = Math.min(sliceBytes, Math.max(0, to - from));
  const zeros = length <= ZEROS.length ? ZEROS.subarray(0, length) : new Uint8Array(length);
  for (let at = from; at < to; at += zeros.length) {
    await file.write([zeros.subarray(0, Math.min(zeros.length, to - at))], at);
    await file.datasync();
  }
}

/**
 * Removes all after `end` where the disk is too full to overwrite it. A hole, which needs no space, completes
 * the last block: a file that ends with its last record looks as if a newer one were missing (missing-files.ts).
 */
async function cutWithoutWriting(file: DiskFile, end: number): Promise<void> {
  await file.truncate(end);
  await file.truncate(Math.ceil(end / BLOCK_BYTES) * BLOCK_BYTES).catch((error: unknown) => {
    if (!isFull(error)) throw error;
  });
  await file.datasync();
}

/**
 * The file that records are appended to. Its blocks are those of a spare file, or are filled with zeros ahead
 * of its tail. So a full disk is detected there and not in a commit, and a commit changes no metadata.
 */
export class JournalFile {
  readonly number: number;
  readonly salt: number;
  readonly #context: FileContext;
  readonly #file: DiskFile;
  #tail: number;
  #allocated: number;
  readonly #expectedBytes: number;
  /** Where the former contents of a reused file end. */
  #remainsEnd: number;
  /** How much of the file before this one was used. */
  #earlierBytes = 0;
  /** The disk was full at the last attempt to allocate space. */
  #starved = false;
  /** The last record found no space. */
  #rejected = false;
  #extending: Promise<void> | undefined;
  #retry: Timer | undefined;
  #closed = false;

  constructor(context: FileContext, file: DiskFile, at: FileStart) {
    this.#context = context;
    this.#file = file;
    this.number = at.number;
    this.salt = at.salt;
    this.#tail = at.tail;
    this.#allocated = at.allocated;
    this.#expectedBytes = at.expectedBytes;
    this.#remainsEnd = at.isReused ? at.allocated : 0;
  }

  /**
   * Continues a recovered file. Whatever follows its last record is overwritten with zeros. Everything is
   * made durable: after a kill -9 the last record may be only in the page cache.
   */
  static async resume(
    context: FileContext,
    at: { number: number; salt: number; end: number; sizeBytes: number },
  ): Promise<JournalFile> {
    const file = await context.disk.open(journalPath(context.dir, at.number), 'modify');
    await file.datasync();
    let allocated = at.sizeBytes;
    try {
      await fillWithZeros(file, at.end, at.sizeBytes, context.sizes.sliceBytes);
    } catch (error) {
      // Happens only on file systems that do not overwrite blocks in place. The tail has no valid data.
      if (!isFull(error)) throw error;
      await cutWithoutWriting(file, at.end);
      allocated = at.end;
    }
    const { firstStepBytes } = context.sizes;
    const enough = Math.ceil((at.end + firstStepBytes) / BLOCK_BYTES) * BLOCK_BYTES;
    if (allocated > enough && (await context.disk.freeBytes(context.dir)) < firstStepBytes) {
      // A checkpoint, which frees space, needs some itself.
      await file.truncate(enough);
      await file.datasync();
      allocated = enough;
    }
    const resumed = new JournalFile(context, file, {
      number: at.number,
      salt: at.salt,
      tail: at.end,
      allocated,
      expectedBytes: context.sizes.fileBytes,
      isReused: false,
    });
    resumed.#lookAhead();
    return resumed;
  }

  /** The offset of the next record. */
  get tail(): number {
    return this.#tail;
  }

  get allocatedBytes(): number {
    return this.#allocated;
  }

  /** Whether former contents of the file follow the tail. */
  get hasRemains(): boolean {
    return this.#tail < this.#remainsEnd;
  }

  get #ahead(): number {
    return this.#allocated - this.#tail;
  }

  /**
   * How much space to hold ahead: as much as has been written, within limits, so that a small journal stays
   * small. Little is allocated beyond the end of a complete file.
   */
  get #goal(): number {
    const { firstStepBytes, stepBytes } = this.#context.sizes;
    const wanted = Math.min(this.#earlierBytes + this.#tail, this.#expectedBytes - this.#tail);
    return Math.min(stepBytes, Math.max(firstStepBytes, wanted));
  }

  get low(): boolean {
    return this.#starved && (this.#rejected || this.#ahead < this.#context.sizes.reserveBytes);
  }

  /** Whether there is space for a record of this size without allocating. */
  hasRoom(bytes: number): boolean {
    return bytes <= this.#ahead;
  }

  /**
   * Allocates space for a record of this size, even if that leaves none for a checkpoint: the record has been
   * decided. @throws DiskFullError
   */
  async makeRoom(bytes: number): Promise<void> {
    while (bytes > this.#ahead) {
      const running = this.#extending;
      await (running ?? this.#extend(bytes, true));
      // An allocation that was already running may have been for less, or may have met a full disk that has
      // space now.
      if (running !== undefined || bytes <= this.#ahead) continue;
      const { spares, space } = this.#context;
      if ((await spares.removeAll()) || (await space.releaseReserve())) continue;
      this.#rejected = true;
      throw new DiskFullError();
    }
  }

  /**
   * Writes a record at the tail, where there must be space. Resolves when it is durable.
   * @throws DiskFullError if the file system does not overwrite blocks in place and is full; the record is
   *   not in the file. Any other error is fatal.
   */
  async append(record: Uint8Array): Promise<void> {
    const remainsBytes = this.#remainsEnd - this.#tail - record.length;
    const chunks = remainsBytes > 0 ? [record, END_MARK.subarray(0, remainsBytes)] : [record];
    try {
      await this.#file.writeDurable(chunks, this.#tail);
    } catch (error) {
      if (!isFull(error)) throw error;
      this.#starved = true;
      await this.#erase(record.length);
      throw new DiskFullError();
    }
    this.#tail += record.length;
    this.#rejected = false;
    this.#lookAhead();
  }

  /**
   * Removes what a failed write may have left at the tail. Recovery must not find it as a record, and a file
   * with such remains must not be followed by a newer one.
   */
  async #erase(length: number): Promise<void> {
    await this.#extending;
    try {
      await fillWithZeros(this.#file, this.#tail, this.#tail + length, length);
    } catch (error) {
      if (!isFull(error)) throw error;
      await cutWithoutWriting(this.#file, this.#tail);
      this.#allocated = this.#tail;
    }
    this.#retryLater();
  }

  /** Allocates space in the background if there is too little ahead, or if it is time to try again. */
  #lookAhead(): void {
    const enough = !this.#starved && this.#ahead >= this.#goal / 2;
    if (enough || this.#extending !== undefined || this.#closed || this.#retry !== undefined) return;
    this.#extend(this.#goal).catch(this.#context.onFatal);
  }

  /**
   * Allocates until there are `ahead` bytes ahead of the tail, or the disk is full. One at a time.
   * @param forced also use the space that is kept for a checkpoint
   */
  #extend(ahead: number, forced = false): Promise<void> {
    this.#extending ??= this.#allocate(ahead, forced).finally(() => (this.#extending = undefined));
    return this.#extending;
  }

  async #allocate(ahead: number, forced: boolean): Promise<void> {
    // The tail moves meanwhile, but only this much is granted.
    const end = this.#tail + ahead;
    const room = await this.#context.space.roomFor(Math.max(0, end - this.#allocated), ahead);
    const filled = (room !== 'none' || forced) && (await this.#fill(end));
    this.#starved = !filled || room === 'none';
    if (this.#starved) {
      // A smaller step may fit.
      this.#earlierBytes = 0;
      this.#retryLater();
    } else {
      this.#retry?.cancel();
      this.#retry = undefined;
    }
    this.#context.onAllocated(filled ? room : 'none');
  }

  /** @returns false if the disk is full */
  async #fill(end: number): Promise<boolean> {
    let slice = this.#context.sizes.sliceBytes;
    while (this.#allocated < end && !this.#closed) {
      const to = Math.ceil(Math.min(end, this.#allocated + slice) / BLOCK_BYTES) * BLOCK_BYTES;
      try {
        await fillWithZeros(this.#file, this.#allocated, to, to - this.#allocated);
        this.#allocated = to;
      } catch (error) {
        if (!isFull(error)) throw error;
        slice = Math.floor(slice / 2);
        if (slice < SMALLEST_SLICE_BYTES) return false;
      }
    }
    return true;
  }

  /** This file replaces `old`. If the disk was full for that one, it is for this one, too. */
  follow(old: JournalFile): void {
    this.#earlierBytes = old.#tail;
    if (!old.#starved) return;
    this.#starved = true;
    this.#retryLater();
  }

  /** Looks for space at once if the disk was full: files have been removed. */
  lookForSpace(): void {
    if (!this.#starved) return;
    this.#retry?.cancel();
    this.#retry = undefined;
    this.#lookAhead();
  }

  #retryLater(): void {
    if (this.#closed) return;
    this.#retry?.cancel();
    this.#retry = this.#context.clock.after(this.#context.sizes.retryMs, () => {
      this.#retry = undefined;
      this.#lookAhead();
    });
  }

  /**
   * Leaves only zeros after the tail, durably. Recovery takes anything else for damage once a newer file
   * exists. Appends may go on afterwards.
   */
  async cutOffRemains(): Promise<void> {
    if (!this.hasRemains) return;
    while (this.#extending !== undefined) await this.#extending;
    // No space may be allocated meanwhile.
    this.#extending = this.#cutAtNextBlock().finally(() => (this.#extending = undefined));
    await this.#extending;
    this.#remainsEnd = 0;
    if (this.#starved) this.#retryLater();
  }

  /** Not at the tail, because the file would then look as if a newer one had followed (missing-files.ts). */
  async #cutAtNextBlock(): Promise<void> {
    const end = Math.ceil(this.#tail / BLOCK_BYTES) * BLOCK_BYTES;
    try {
      await this.#file.write([ZEROS.subarray(0, end - this.#tail)], this.#tail);
    } catch (error) {
      if (!isFull(error)) throw error;
      await cutWithoutWriting(this.#file, this.#tail);
      this.#allocated = this.#tail;
      return;
    }
    await this.#file.truncate(end);
    await this.#file.datasync();
    this.#allocated = end;
  }

  /** Completes the file: releases the space allocated ahead. */
  async seal(): Promise<void> {
    await this.#stopExtending();
    await this.#file.truncate(this.#tail);
    this.#allocated = this.#tail;
  }

  async close(): Promise<void> {
    await this.#stopExtending();
    await this.#file.close();
  }

  async #stopExtending(): Promise<void> {
    this.#closed = true;
    this.#retry?.cancel();
    // The error has already been reported to `onFatal`.
    await this.#extending?.catch(() => {});
  }
}
