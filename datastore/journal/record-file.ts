/** Writes a record file (format.ts). It counts only once a checkpoint needs it, and is removed otherwise. */
import { concatBytes } from '../base/bytes.ts';
import type { Disk, DiskFile } from '../host/host.ts';
import { pathOfFile, recordFileId } from './folder.ts';
import { encodeFileHeader, FILE_HEADER_BYTES, Magic, VERSION } from './format.ts';
import type { FileId, RecordFile } from './types.ts';

/** Each write is synced: one long sync at the end would delay commits on the same disk. */
const WRITE_BYTES = 1_048_576;

export class RecordFileWriter implements RecordFile {
  readonly id: FileId;
  bytes = FILE_HEADER_BYTES;
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #onFinished: (file: RecordFile) => void;
  #file: DiskFile | null = null;
  readonly #waiting: Uint8Array[];
  #writtenBytes = 0;

  constructor(disk: Disk, dir: string, number: number, onFinished: (file: RecordFile) => void = () => {}) {
    this.id = recordFileId(number);
    this.#disk = disk;
    this.#dir = dir;
    this.#onFinished = onFinished;
    this.#waiting = [encodeFileHeader(Magic.records, { version: VERSION, salt: 0, number, sequence: 0 })];
  }

  async append(record: Uint8Array): Promise<number> {
    const offset = this.bytes;
    this.#waiting.push(record);
    this.bytes += record.length;
    if (this.bytes - this.#writtenBytes >= WRITE_BYTES) await this.#write();
    return offset;
  }

  async finish(): Promise<void> {
    if (this.#waiting.length > 0) await this.#write();
    await this.#close();
    await this.#disk.syncDir(this.#dir);
    this.#onFinished(this);
  }

  async discard(): Promise<void> {
    // What cannot be removed now is removed at the next start.
    await this.#close().catch(() => {});
    await this.#disk.remove(pathOfFile(this.#dir, this.id)).catch(() => {});
  }

  async #write(): Promise<void> {
    this.#file ??= await this.#disk.open(pathOfFile(this.#dir, this.id), 'create');
    await this.#file.write([concatBytes(this.#waiting.splice(0))], this.#writtenBytes);
    await this.#file.datasync();
    this.#writtenBytes = this.bytes;
  }

  async #close(): Promise<void> {
    const file = this.#file;
    this.#file = null;
    await file?.close();
  }
}
