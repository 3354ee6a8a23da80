import { crc32 } from 'node:zlib';
import type { Disk, DiskFile } from '../../host/host.ts';
import { DamagedError } from './errors.ts';

/** Under load, each write waits for a turn of the event loop, so it should not be small. */
const BUFFER_BYTES = 524_288;

/**
 * Writes a new file from beginning to end through one buffer. Buffers that waited for the disk would outlive
 * V8's young generation, and stay in memory until its next full collection.
 */
export class BufferedWriter {
  /** The size of the file, once all is written. */
  bytes = 0;
  readonly #file: DiskFile;
  readonly #syncBytes: number;
  readonly #buffer = new Uint8Array(BUFFER_BYTES);
  #writtenBytes = 0;
  #syncedBytes = 0;
  #crc = 0;

  /** @param syncBytes the file is synced this often: one long sync would delay commits on the same disk */
  constructor(file: DiskFile, syncBytes: number) {
    this.#file = file;
    this.#syncBytes = syncBytes;
  }

  async append(bytes: Uint8Array): Promise<void> {
    if (this.bytes - this.#writtenBytes + bytes.length > BUFFER_BYTES) await this.#flush();
    const at = this.bytes - this.#writtenBytes;
    this.bytes += bytes.length;
    if (bytes.length <= BUFFER_BYTES) this.#buffer.set(bytes, at);
    else await this.#write(bytes);
  }

  /** Resolves when everything is durable. */
  async finish(): Promise<void> {
    await this.#flush();
    if (this.#syncedBytes < this.bytes) await this.#file.datasync();
  }

  /**
   * Reads the finished file once, because the files that it replaces will be removed.
   * @throws DamagedError
   */
  async verify(disk: Disk, path: string): Promise<void> {
    const reader = disk.openReader(path);
    let crc = 0;
    try {
      for (let at = 0; at < this.bytes; at += BUFFER_BYTES)
        crc = crc32(this.#buffer.subarray(0, await reader.read(this.#buffer, at)), crc);
    } finally {
      reader.close();
    }
    if (crc !== this.#crc) throw new DamagedError(path, 0, 'it is not what has just been written');
  }

  async #flush(): Promise<void> {
    if (this.bytes > this.#writtenBytes)
      await this.#write(this.#buffer.subarray(0, this.bytes - this.#writtenBytes));
  }

  async #write(bytes: Uint8Array): Promise<void> {
    await this.#file.write([bytes], this.#writtenBytes);
    this.#crc = crc32(bytes, this.#crc);
    this.#writtenBytes += bytes.length;
    if (this.#writtenBytes - this.#syncedBytes < this.#syncBytes) return;
    await this.#file.datasync();
    this.#syncedBytes = this.#writtenBytes;
  }
}
