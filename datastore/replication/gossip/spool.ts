/**
 * A temporary file for the pieces of a long response, so that catching up needs little memory. It has no
 * name, and is gone when it is closed or the process ends.
 */
import { limits } from '../../base/limits.ts';
import type { Disk, DiskFile, FileReader } from '../../host/host.ts';
import { spoolPath } from '../../disk/journal/folder.ts';

/** A piece that is in the file. */
export interface SpooledPiece {
  /** Blocks, but usually finds the bytes in the page cache. */
  read(from?: number, length?: number): Uint8Array;
}

export class Spool {
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #number: number;
  #open: { readonly file: DiskFile; readonly reader: FileReader } | null = null;
  #bytes = 0;

  /** @param number of no other spool that is open */
  constructor(disk: Disk, dir: string, number: number) {
    this.#disk = disk;
    this.#dir = dir;
    this.#number = number;
  }

  /**
   * One call at a time.
   * @returns null if the disk has no room for them, and for their copy in the journal
   */
  async append(pieces: readonly Uint8Array[]): Promise<SpooledPiece[] | null> {
    const end = pieces.reduce((sum, { length }) => sum + length, this.#bytes);
    if ((await this.#disk.freeBytes(this.#dir)) < 2 * end - this.#bytes + limits.journal_file_bytes)
      return null;
    const { file, reader } = (this.#open ??= await this.#create());
    await file.write(pieces, this.#bytes);
    return pieces.map(({ length: all }) => {
      const start = (this.#bytes += all) - all;
      return {
        read(from = 0, length = all) {
          const bytes = new Uint8Array(length);
          return bytes.subarray(0, reader.readSync(bytes, start + from));
        },
      };
    });
  }

  async close(): Promise<void> {
    const open = this.#open;
    this.#open = null;
    open?.reader.close();
    await open?.file.close();
  }

  async #create(): Promise<{ file: DiskFile; reader: FileReader }> {
    const path = spoolPath(this.#dir, this.#number);
    const file = await this.#disk.open(path, 'create');
    try {
      return { file, reader: this.#disk.openReader(path) };
    } catch (error) {
      await file.close();
      throw error;
    } finally {
      await this.#disk.remove(path);
    }
  }
}
