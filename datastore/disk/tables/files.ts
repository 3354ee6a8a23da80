/** Reads records from the files of a data directory. No byte is returned before its checksum is verified. */
import { crc32 } from 'node:zlib';
import type { Clock, Disk, FileReader } from '../../host/host.ts';
import { slicesOf, type TimeSlices } from '../../host/time-slices.ts';
import { DamagedError, unlessDamaged } from '../journal/errors.ts';
import { pathOfFile } from '../journal/folder.ts';
import type { Address, FileId } from '../journal/types.ts';
import { Cache } from './cache.ts';

/** Where a record is on the disk, and how to recognise it. */
export interface Extent extends Address {
  readonly length: number;
  /** As a signed integer. */
  readonly crc: number;
}

export interface FilesOptions {
  readonly disk: Pick<Disk, 'openReader'>;
  readonly dir: string;
  readonly cacheBytes: number;
  /** Absent: reads are not timed, and readers never wait (read-ahead.ts). */
  readonly clock?: Pick<Clock, 'soon' | 'monotonicMs'>;
  /** Called when a record is first found damaged, before the read throws. */
  readonly onDamage?: (error: DamagedError) => void;
}

/** The CRC-32 of any bytes that end with their own. */
const RESIDUE = 0x2144_df1c;
/** A read that begins at most this far behind the previous one reads a whole window. */
const NEAR_BYTES = 8_192;
const WINDOW_BYTES = 65_536;
/** Small copies share an allocation of this size. */
const SLAB_BYTES = 16_384;
/** A read that blocks for longer has not come from the page cache. */
const SLOW_READ_MS = 1;
/** After it, the disk counts as slow for this many times as long, which leaves most of the time to others. */
const SLOW_FACTOR = 8;
/**
 * One slow read after so many quick ones does not count: the thread has probably lost its processor. The
 * thread pool would then only add work to a machine that is busy already.
 */
const QUICK_READS = 64;
/** A longer one always counts, because rare misses on a very slow disk would hold up every turn. */
const INTERRUPTION_MS = 10;
/** Reads in the thread pool at a time. It has four threads, and also writes the journal and checkpoints. */
const POOL_READS = 2;

function isIntact(bytes: Uint8Array, { length, crc }: Extent): boolean {
  if (bytes.length !== length) return false;
  const found = crc32(bytes);
  if ((found | 0) === crc) return true;
  const byte = (back: number): number => bytes[length - back]!;
  return found === RESIDUE && (byte(4) | (byte(3) << 8) | (byte(2) << 16) | (byte(1) << 24)) === crc;
}

export class Files {
  readonly slices: TimeSlices | undefined;
  /** The offsets of the records whose last read has failed, by file. */
  readonly damaged = new Map<FileId, Set<number>>();
  /** See `Storage.withBlanksForDamage`. */
  readsBlanks = false;
  readonly #options: FilesOptions;
  readonly #readers = new Map<FileId, FileReader>();
  readonly #cache: Cache;
  readonly #window = new Uint8Array(WINDOW_BYTES);
  /** What the window has, and where the last record that was read from the disk ends. */
  readonly #last = { file: 0, offset: 0, length: 0, end: 0 };
  #slab = new Uint8Array(0);
  #slabUsed = 0;
  #isClosed = false;
  /** The last record that was too large for the cache. Its other values are usually read next. */
  #large: (Address & { readonly bytes: WeakRef<Uint8Array> }) | null = null;
  #slowUntilMs = 0;
  #quickReadsInARow = 0;
  #poolReads = 0;
  readonly #waitingReads: (() => void)[] = [];

  constructor(options: FilesOptions) {
    this.#options = options;
    this.#cache = new Cache(options.cacheBytes);
    this.slices = options.clock && slicesOf(options.clock);
  }

  /** Whether a read has lately blocked for long. */
  get isSlow(): boolean {
    if (this.#slowUntilMs > 0 && this.#nowMs() >= this.#slowUntilMs) this.#slowUntilMs = 0;
    return this.#slowUntilMs > 0;
  }

  /** Whether the last read of a record has failed. */
  isDamaged({ file, offset }: Address): boolean {
    return this.damaged.get(file)?.has(offset) === true;
  }

  /** Calls `read` when the thread pool has room for it. */
  async inTurn(read: () => Promise<void>): Promise<void> {
    if (this.#poolReads < POOL_READS) this.#poolReads++;
    else await new Promise<void>((resolve) => this.#waitingReads.push(resolve));
    try {
      await read();
    } finally {
      const next = this.#waitingReads.shift();
      if (next === undefined) this.#poolReads--;
      else next();
    }
  }

  /** The bytes have just been written there, and will probably be read soon. */
  remember(file: FileId, offset: number, bytes: Uint8Array): void {
    this.#cache.add(file, offset, bytes);
  }

  isCached(address: Address): boolean {
    return this.#cache.find(address) >= 0;
  }

  /**
   * A part of a record. Blocks if the disk must be asked.
   * @param isScan it is one of many, which would push all else out of the cache
   * @throws DamagedError
   */
  read(extent: Extent, from: number, to: number, isScan = false): Uint8Array {
    const view = this.borrow(extent, from, to, isScan);
    const { buffer } = view;
    const isReused = buffer === this.#cache.ring.buffer || buffer === this.#window.buffer;
    // A small value must not keep a large record in memory.
    return isReused || view.length <= buffer.byteLength / 2 ? this.#copy(view) : view;
  }

  /** As `read`, but without a copy. The next read or write may change the bytes. */
  borrow(extent: Extent, from: number, to: number, isScan: boolean): Uint8Array {
    const cached = this.#cache.find(extent);
    if (cached >= 0) return this.#cache.ring.subarray(cached + from, cached + to);
    const { file, offset } = extent;
    const large = this.#large?.file === file && this.#large.offset === offset && this.#large.bytes.deref();
    if (large) return large.subarray(from, to);
    const bytes = this.readsBlanks
      ? unlessDamaged(() => this.#readFromDisk(extent), null)
      : this.#readFromDisk(extent);
    if (bytes === null) return new Uint8Array(to - from);
    if (this.damaged.size > 0) this.damaged.get(file)?.delete(offset);
    // The other values of a record are usually read next, also by a scan.
    const isMostOfRecord = to - from > bytes.length / 2;
    if (!isScan || !isMostOfRecord) this.#cache.add(file, offset, bytes);
    if (!isMostOfRecord && bytes.buffer !== this.#window.buffer)
      this.#large = { file, offset, bytes: new WeakRef(bytes) };
    return bytes.subarray(from, to);
  }

  /**
   * Reads records that are near each other in one file, in ascending order, with one access and without
   * blocking. They do not enter the cache.
   * @param buffer is used if it is large enough
   * @returns views of one buffer; a `DamagedError` for each that is damaged
   */
  async readAll(extents: readonly Extent[], buffer?: Uint8Array): Promise<(Uint8Array | DamagedError)[]> {
    const { file, offset: start } = extents[0]!;
    const end = extents.reduce((most, { offset, length }) => Math.max(most, offset + length), start);
    const length = end - start;
    let all =
      buffer !== undefined && length <= buffer.length ? buffer.subarray(0, length) : new Uint8Array(length);
    try {
      all = all.subarray(0, await this.#withReader(file, (reader) => reader.read(all, start)));
    } catch (error) {
      // One bad sector must not condemn its neighbours.
      if (extents.length === 1 || !this.#readers.has(file))
        return extents.map((extent) => this.#damageOf(extent, error));
      const each: (Uint8Array | DamagedError)[] = [];
      for (const extent of extents) {
        if (!this.#readers.has(file)) throw error;
        each.push(...(await this.readAll([extent])));
      }
      return each;
    }
    return extents.map((extent) => {
      const bytes = all.subarray(extent.offset - start, extent.offset - start + extent.length);
      if (!isIntact(bytes, extent)) return this.#damageOf(extent);
      this.damaged.get(file)?.delete(extent.offset);
      return bytes;
    });
  }

  /** The file is about to be removed. */
  forget(file: FileId): void {
    this.#readers.get(file)?.close();
    this.#readers.delete(file);
    this.damaged.delete(file);
  }

  /** A response that is still being sent may read later. It then opens its file each time. */
  close(): void {
    this.#isClosed = true;
    for (const file of [...this.#readers.keys()]) this.forget(file);
  }

  /** @returns perhaps a view of the window, which the next read changes */
  #readFromDisk(extent: Extent): Uint8Array {
    const { file, offset, length } = extent;
    const last = this.#last;
    const isNear = file === last.file && offset >= last.end && offset - last.end <= NEAR_BYTES;
    last.end = offset + length;
    if (file === last.file && offset >= last.offset && offset + length <= last.offset + last.length) {
      const bytes = this.#window.subarray(offset - last.offset, offset - last.offset + length);
      // The window may have been read before the record was appended.
      if (isIntact(bytes, extent)) return bytes;
    }
    const fits = length <= WINDOW_BYTES;
    const into = fits ? this.#window.subarray(0, isNear ? WINDOW_BYTES : length) : new Uint8Array(length);
    last.length = 0;
    let got: number;
    const begunMs = this.#nowMs();
    try {
      got = this.#withReader(file, (reader) => reader.readSync(into, offset));
    } catch (error) {
      throw this.#damageOf(extent, error);
    } finally {
      this.#noteReadTime(begunMs);
    }
    last.file = file;
    last.offset = offset;
    last.length = fits ? got : 0;
    const bytes = into.subarray(0, Math.min(got, length));
    if (!isIntact(bytes, extent)) throw this.#damageOf(extent);
    return bytes;
  }

  #noteReadTime(begunMs: number): void {
    const tookMs = this.#nowMs() - begunMs;
    const wasSlow = tookMs > SLOW_READ_MS;
    const seemsInterrupted = this.#quickReadsInARow >= QUICK_READS && tookMs < INTERRUPTION_MS;
    if (wasSlow && !seemsInterrupted) this.#slowUntilMs = begunMs + (1 + SLOW_FACTOR) * tookMs;
    this.#quickReadsInARow = wasSlow ? 0 : this.#quickReadsInARow + 1;
  }

  #nowMs(): number {
    return this.#options.clock?.monotonicMs() ?? 0;
  }

  #withReader<T>(file: FileId, use: (reader: FileReader) => T): T {
    const { disk, dir } = this.#options;
    let reader = this.#readers.get(file);
    if (reader === undefined) this.#readers.set(file, (reader = disk.openReader(pathOfFile(dir, file))));
    try {
      return use(reader);
    } finally {
      if (this.#isClosed) this.forget(file);
    }
  }

  /** @throws the cause if it says nothing about the file, such as a lack of descriptors */
  #damageOf({ file, offset }: Address, cause?: unknown): DamagedError {
    const code = (cause as NodeJS.ErrnoException | undefined)?.code;
    if (cause !== undefined && code !== 'EIO' && code !== 'ENOENT') throw cause as Error;
    const reason = code === undefined ? 'the CRC of a record is wrong' : `a record cannot be read (${code})`;
    const error = new DamagedError(pathOfFile(this.#options.dir, file), offset, reason);
    // A file that was forgotten during the read may have been written again since.
    const isForgotten = cause === undefined && !this.#readers.has(file);
    if (this.#isClosed || isForgotten || this.isDamaged({ file, offset })) return error;
    this.damaged.set(file, (this.damaged.get(file) ?? new Set<number>()).add(offset));
    this.#options.onDamage?.(error);
    return error;
  }

  #copy(bytes: Uint8Array): Uint8Array {
    if (bytes.length > SLAB_BYTES / 4) return bytes.slice();
    if (this.#slabUsed + bytes.length > this.#slab.length) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#slabUsed = 0;
    }
    this.#slab.set(bytes, this.#slabUsed);
    return this.#slab.subarray(this.#slabUsed, (this.#slabUsed += bytes.length));
  }
}
