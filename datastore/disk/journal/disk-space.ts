/**
 * Keeps room on the disk for the next checkpoint, and for cleaning one file.
 *
 * A checkpoint is what frees space, because the files that it does not need are removed. So the journal must
 * not use the last space for writes. A reserve file helps if something else has filled the disk: it is
 * removed when a checkpoint, or a write that has been decided, needs its space, and created again later.
 */
import { limits } from '../../base/limits.ts';
import type { Clock, Disk, Timer } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { isFull } from './errors.ts';
import type { JournalSizes } from './sizes.ts';
import type { SpareFiles } from './spare-files.ts';
import { DiskFullError, type JournaledState } from './types.ts';

/** A quarantine does not move this file, but removes it if the disk is full. */
export const RESERVE_FILE = 'reserve';

/** The size of a checkpoint is an estimate, and grows while the cleaner runs. */
const MARGIN = 1.125;

export interface DiskSpaceOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Logger;
  readonly dir: string;
  readonly sizes: JournalSizes;
  readonly spares: SpareFiles;
  readonly state: Pick<JournaledState, 'sizes' | 'memoryBytes'>;
  /** The size of the checkpoint on the disk. */
  checkpointBytes(): number;
}

/**
 * plenty: there is space. tight: there is, but a checkpoint should be made now if it frees some. none: the
 * rest is kept for the next checkpoint.
 */
export type Room = 'plenty' | 'tight' | 'none';

export class DiskSpace {
  readonly #options: DiskSpaceOptions;
  readonly #path: string;
  #freeBytes = Infinity;
  /** What the cleaner may use besides its part of `neededBytes`. */
  #lentBytes = 0;
  /** Whether there is a reserve file, complete or not. */
  #reserved = false;
  #timer: Timer | undefined;
  #reserving: Promise<void> = Promise.resolve();

  constructor(options: DiskSpaceOptions) {
    this.#options = options;
    this.#path = `${options.dir}/${RESERVE_FILE}`;
  }

  /** Finds the reserve of an earlier process. */
  async open(): Promise<void> {
    this.#reserved = await this.#options.disk.exists(this.#path);
    this.keepReserveLater();
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    await this.#reserving;
  }

  /** The free space at the last look. */
  get freeBytes(): number {
    return this.#freeBytes;
  }

  /**
   * The free space without which none can be freed: for checkpoints, and for copies of records. Deletions
   * make the checkpoint larger at first, and one of that size may have to replace another.
   */
  get neededBytes(): number {
    const { state, sizes, checkpointBytes } = this.#options;
    const largest = state.sizes.indexBytes + state.sizes.deletionBytes;
    return (
      MARGIN * largest + Math.max(0, largest - checkpointBytes()) + this.#copyBytes() + sizes.firstStepBytes
    );
  }

  /** Spare files go long before the disk is tight, so that no other rule has to count them. */
  get hasRoomForSpares(): boolean {
    const { fileBytes, stepBytes } = this.#options.sizes;
    return this.#freeBytes > 2 * this.neededBytes + 4 * Math.max(fileBytes, stepBytes);
  }

  /** A file for the cleaner, and half of one for the garbage collection that goes before it. */
  #copyBytes(comingBytes = 0): number {
    const { state, sizes } = this.#options;
    return Math.min(state.sizes.liveBytes + comingBytes, state.memoryBytes + 1.5 * sizes.fileBytes);
  }

  /**
   * Garbage collection must leave room for the cleaner and a checkpoint.
   * @param aheadBytes allocated in the journal file, and not used yet
   */
  isTooFullToCopy(aheadBytes: number): boolean {
    const { state, sizes } = this.#options;
    const keptBytes = MARGIN * state.sizes.indexBytes + (this.#copyBytes() * 2) / 3 + sizes.firstStepBytes;
    return this.#freeBytes + aheadBytes < keptBytes;
  }

  /**
   * Lets the cleaner write. A checkpoint must fit afterwards, whatever the journal allocates meanwhile:
   * without it the copies free nothing, and the disk would stay full.
   * @throws DiskFullError if the records that are only in memory do not fit
   */
  async withRoomForCopies<T>(clean: (roomBytes: number) => Promise<T>): Promise<T> {
    const freeBytes = await this.#look();
    if (!this.#fitsMemory(freeBytes)) throw new DiskFullError();
    const { state, sizes } = this.#options;
    // Only a part of the surplus, so that writes are not refused because of the cleaner.
    this.#lentBytes = Math.max(0, freeBytes - this.neededBytes) / 3;
    const mostBytes = freeBytes - MARGIN * state.sizes.indexBytes - sizes.firstStepBytes;
    try {
      return await clean(Math.min(mostBytes, this.#copyBytes() + this.#lentBytes));
    } finally {
      this.#lentBytes = 0;
    }
  }

  /** A few always get their chance: a new journal file can do with less than its usual size. */
  #fitsMemory(freeBytes: number): boolean {
    const { state, sizes } = this.#options;
    return state.memoryBytes <= Math.max(sizes.firstStepBytes / 2, freeBytes - state.sizes.indexBytes);
  }

  /**
   * Whether the journal may use this many more bytes of the disk.
   * @param comingBytes of records that can then be written without asking again, and may have to be copied
   */
  async roomFor(bytes: number, comingBytes = 0): Promise<Room> {
    const left = (await this.#look()) - this.#lentBytes - bytes;
    const neededBytes = this.neededBytes + this.#copyBytes(comingBytes) - this.#copyBytes();
    if (left < neededBytes) return 'none';
    return left < neededBytes + Math.max(neededBytes / 4, this.#options.sizes.stepBytes) ? 'tight' : 'plenty';
  }

  /**
   * Whether a checkpoint fits on the disk now and frees a considerable part of it.
   * @param usedBytes the size of all files
   */
  async isCheckpointWorthwhile(usedBytes: number): Promise<boolean> {
    const { indexBytes, liveBytes } = this.#options.state.sizes;
    const { firstStepBytes, reserveFileBytes, fileBytes } = this.#options.sizes;
    const keptBytes = indexBytes + liveBytes + firstStepBytes;
    if (usedBytes - keptBytes < Math.max(Math.min(keptBytes, fileBytes) / 4, 2 * firstStepBytes))
      return false;
    // Files without needed records are freed without copying anything.
    const freeBytes = (await this.#look()) + (this.#reserved ? reserveFileBytes : 0);
    return freeBytes >= indexBytes + firstStepBytes && this.#fitsMemory(freeBytes);
  }

  /** Removes the reserve if a checkpoint needs its space. */
  async makeRoomForCheckpoint(): Promise<void> {
    if (this.#reserved && (await this.#look()) < this.neededBytes) await this.releaseReserve();
  }

  /** @returns false if there was no reserve */
  async releaseReserve(): Promise<boolean> {
    if (!this.#reserved) return false;
    this.#reserved = false;
    const { disk, dir } = this.#options;
    if (!(await disk.exists(this.#path))) return false;
    await disk.remove(this.#path);
    await disk.syncDir(dir);
    return true;
  }

  /**
   * Creates the reserve in the background if there is none and the disk has plenty of space. It waits for a
   * while, because short-lived replicas need none.
   */
  keepReserveLater(): void {
    const { clock, log, sizes } = this.#options;
    if (sizes.reserveFileBytes === 0) return;
    this.#timer?.cancel();
    this.#timer = clock.after(limits.journal_reserve_file_ms, () => {
      this.#reserving = this.#reserving
        .then(() => this.#keepReserve())
        .catch((error: unknown) => log.warn('cannot create the reserve file', { error }));
    });
  }

  async #keepReserve(): Promise<void> {
    const { disk, sizes } = this.#options;
    const { reserveFileBytes, sliceBytes } = sizes;
    if (this.#reserved) return;
    if ((await this.roomFor(2 * reserveFileBytes)) !== 'plenty') return;
    this.#reserved = true;
    const file = await disk.open(this.#path, 'create');
    try {
      const zeros = new Uint8Array(Math.min(sliceBytes, reserveFileBytes));
      for (let at = 0; at < reserveFileBytes && this.#reserved; at += zeros.length) {
        await file.write([zeros], at);
        await file.datasync();
      }
    } catch (error) {
      if (!isFull(error)) throw error;
      await this.releaseReserve();
    } finally {
      await file.close();
    }
  }

  async #look(): Promise<number> {
    const { disk, dir, spares } = this.#options;
    this.#freeBytes = await disk.freeBytes(dir);
    if (spares.bytes === 0 || this.hasRoomForSpares) return this.#freeBytes;
    await spares.removeAll();
    return this.#look();
  }
}
