/** Writes a record file (format.ts). It counts only once a checkpoint needs it, and is removed otherwise. */
import type { Disk, DiskFile } from '../../host/host.ts';
import { BufferedWriter } from './buffered-writer.ts';
import { pathOfFile, recordFileId } from './folder.ts';
import { encodeFileHeader, Magic, VERSION } from './format.ts';
import type { FileId, RecordFile } from './types.ts';

const SYNC_BYTES = 2 * 1_048_576;

export class RecordFileWriter implements RecordFile {
  readonly id: FileId;
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #onFinished: (file: RecordFile) => void;
  #file: DiskFile | null = null;
  #writer: BufferedWriter | null = null;
  readonly #header: Uint8Array;

  constructor(disk: Disk, dir: string, number: number, onFinished: (file: RecordFile) => void = () => {}) {
    this.id = recordFileId(number);
    this.#disk = disk;
    this.#dir = dir;
    this.#onFinished = onFinished;
    this.#header = encodeFileHeader(Magic.records, { version: VERSION, salt: 0, number, sequence: 0 });
  }

  get bytes(): number {
    return this.#writer?.bytes ?? 0;
  }

  async append(record: Uint8Array): Promise<number> {
    const writer = this.#writer ?? (await this.#create());
    await writer.append(record);
    return writer.bytes - record.length;
  }

  async finish(): Promise<void> {
    const writer = this.#writer ?? (await this.#create());
    await writer.finish();
    await writer.verify(this.#disk, pathOfFile(this.#dir, this.id));
    await this.#close();
    await this.#disk.syncDir(this.#dir);
    this.#onFinished(this);
  }

  async discard(): Promise<void> {
    // What cannot be removed now is removed at the next start.
    await this.#close().catch(() => {});
    await this.#disk.remove(pathOfFile(this.#dir, this.id)).catch(() => {});
  }

  async #create(): Promise<BufferedWriter> {
    this.#file = await this.#disk.open(pathOfFile(this.#dir, this.id), 'create');
    this.#writer = new BufferedWriter(this.#file, SYNC_BYTES);
    await this.#writer.append(this.#header);
    return this.#writer;
  }

  async #close(): Promise<void> {
    const file = this.#file;
    this.#file = null;
    await file?.close();
  }
}
