/** Reads records from the files of a data directory. No byte is returned before its checksum is verified. */
import { crc32 } from 'node:zlib';
import type { Disk, FileReader } from '../host/host.ts';
import { DamagedError } from '../journal/errors.ts';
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
  /** Called before a read throws. */
  readonly onDamage?: (error: DamagedError) => void;
}

/** The CRC-32 of any bytes that end with their own. */
const RESIDUE = 0x2144_df1c;
/** A read that begins at most this far behind the previous one reads a whole window. */
const NEAR_BYTES = 8_192;
const WINDOW_BYTES = 65_536;
/** Small copies share an allocation of this size. */
const SLAB_BYTES = 16_384;

function isIntact(bytes: Uint8Array, { length, crc }: Extent): boolean {
  if (bytes.length !== length) return false;
  const found = crc32(bytes);
  if ((found | 0) === crc) return true;
  const byte = (back: number): number => bytes[length - back]!;
  return found === RESIDUE && (byte(4) | (byte(3) << 8) | (byte(2) << 16) | (byte(1) << 24)) === crc;
}

export class Files {
  readonly #options: FilesOptions;
  readonly #readers = new Map<FileId, FileReader>();
  readonly #cache: Cache;
  readonly #window = new Uint8Array(WINDOW_BYTES);
  /** What the window has, and where the last record that was read from the disk ends. */
  readonly #last = { file: 0, offset: 0, length: 0, end: 0 };
  #slab = new Uint8Array(0);
  #slabUsed = 0;
  #isClosed = false;

  constructor(options: FilesOptions) {
    this.#options = options;
    this.#cache = new Cache(options.cacheBytes);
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
   * @throws DamagedError
   */
  read(extent: Extent, from: number, to: number): Uint8Array {
    const cached = this.#cache.find(extent);
    if (cached >= 0) return this.#copy(this.#cache.ring.subarray(cached + from, cached + to));
    const bytes = this.#readFromDisk(extent);
    this.#cache.add(extent.file, extent.offset, bytes);
    const isOwn = bytes.buffer !== this.#window.buffer && to - from > bytes.length / 2;
    return isOwn ? bytes.subarray(from, to) : this.#copy(bytes.subarray(from, to));
  }

  /**
   * Reads records that are near each other in one file, in ascending order, with one access and without
   * blocking. They do not enter the cache.
   * @returns views of one buffer; a `DamagedError` for each that is damaged
   */
  async readAll(extents: readonly Extent[]): Promise<(Uint8Array | DamagedError)[]> {
    const { file, offset: start } = extents[0]!;
    const end = extents.reduce((most, { offset, length }) => Math.max(most, offset + length), start);
    let all: Uint8Array;
    try {
      all = await this.#withReader(file, (reader) => reader.read(start, end - start));
    } catch (error) {
      const damage = this.#damageOf(extents[0]!, error);
      return extents.map(() => damage);
    }
    return extents.map((extent) => {
      const bytes = all.subarray(extent.offset - start, extent.offset - start + extent.length);
      return isIntact(bytes, extent) ? bytes : this.#damageOf(extent);
    });
  }

  /** The file is about to be removed. */
  forget(file: FileId): void {
    this.#readers.get(file)?.close();
    this.#readers.delete(file);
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
    try {
      got = this.#withReader(file, (reader) => reader.readSync(into, offset));
    } catch (error) {
      throw this.#damageOf(extent, error);
    }
    last.file = file;
    last.offset = offset;
    last.length = fits ? got : 0;
    const bytes = into.subarray(0, Math.min(got, length));
    if (!isIntact(bytes, extent)) throw this.#damageOf(extent);
    return bytes;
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
    if (!this.#isClosed) this.#options.onDamage?.(error);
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
