/**
 * Journal files that are no longer needed, kept to be written again. A new file has to be filled with zeros
 * first, which doubles the bytes that reach the device. Spares have temporary names, so a start removes them.
 */
import { limits } from '../../base/limits.ts';
import type { Disk } from '../../host/host.ts';
import { unlessMissing } from './errors.ts';
import { temporaryPath } from './folder.ts';

export interface SpareFile {
  readonly path: string;
  readonly bytes: number;
}

export class SpareFiles {
  readonly #disk: Disk;
  readonly #bytesMin: number;
  readonly #files: SpareFile[] = [];

  /** @param fileBytes the size of a complete journal file */
  constructor(disk: Disk, fileBytes: number) {
    this.#disk = disk;
    this.#bytesMin = fileBytes / 2;
  }

  get bytes(): number {
    return this.#files.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Removes the file if it is small, or if there are enough spares. */
  async keepOrRemove(path: string, bytes: number): Promise<void> {
    if (bytes < this.#bytesMin || this.#files.length >= limits.journal_spare_files)
      return this.#disk.remove(path);
    await this.#disk.rename(path, temporaryPath(path));
    this.#files.push({ path: temporaryPath(path), bytes });
  }

  /** A file that will stay small gets none, because what it leaves unused is cut off. */
  take(expectedBytes: number): SpareFile | undefined {
    return expectedBytes < this.#bytesMin ? undefined : this.#files.shift();
  }

  /** @returns false if there were none */
  async removeAll(): Promise<boolean> {
    const files = this.#files.splice(0);
    for (const { path } of files) await unlessMissing(this.#disk.remove(path));
    return files.length > 0;
  }
}
