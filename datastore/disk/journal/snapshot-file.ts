/** Writes and reads snapshot files (format.ts) as streams. */
import { crc32 } from 'node:zlib';
import type { Disk } from '../../host/host.ts';
import { BufferedWriter } from './buffered-writer.ts';
import { DamagedError } from './errors.ts';
import { snapshotPath, temporaryPath } from './folder.ts';
import {
  CHUNK_HEADER_BYTES,
  FILE_HEADER_BYTES,
  Magic,
  TRAILER_BYTES,
  TRAILER_LENGTH,
  SNAPSHOT_VERSION,
  encodeFileHeader,
  encodeTrailer,
  type FileHeader,
} from './format.ts';
import { WindowedReader } from './windowed-reader.ts';
import { readFileHeader } from './scan.ts';

const SYNC_BYTES = 8 * 1_048_576;

/**
 * Writes a snapshot under its temporary name. Resolves when it is durable. @returns its size in bytes
 * @param afterChunk called after each chunk: may pause, or throw to abort
 */
export async function writeSnapshot(
  disk: Disk,
  dir: string,
  header: Omit<FileHeader, 'version'>,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  afterChunk: () => Promise<void> | undefined,
): Promise<number> {
  const path = temporaryPath(snapshotPath(dir, header.number));
  if (await disk.exists(path)) await disk.remove(path);
  const file = await disk.open(path, 'create');
  try {
    const writer = new BufferedWriter(file, SYNC_BYTES);
    await writer.append(encodeFileHeader(Magic.snapshot, { ...header, version: SNAPSHOT_VERSION }));
    let count = 0;
    let total = 0;
    let crc = header.salt;
    const head = Buffer.alloc(CHUNK_HEADER_BYTES);
    for await (const chunk of chunks) {
      crc = crc32(chunk, crc);
      head.writeUInt32LE(chunk.length, 0);
      head.writeUInt32LE(crc, 4);
      await writer.append(head);
      await writer.append(chunk);
      total += chunk.length;
      count++;
      await afterChunk();
    }
    await writer.append(encodeTrailer(count, total, crc));
    await writer.finish();
    await writer.verify(disk, path);
    return writer.bytes;
  } finally {
    await file.close();
  }
}

export interface SnapshotReader {
  readonly header: FileHeader;
  readonly bytes: number;
  /**
   * Every chunk, verified. Throws DamagedError at the first damaged chunk, and at the end if the file is not
   * complete.
   */
  chunks(): AsyncGenerator<Uint8Array, void>;
  close(): Promise<void>;
}

/** @throws DamagedError, NewerVersionError */
export async function openSnapshot(disk: Disk, path: string, number: number): Promise<SnapshotReader> {
  const file = await disk.open(path, 'read');
  try {
    const reader = new WindowedReader(file, await file.size());
    const header = await readFileHeader(reader, path, Magic.snapshot, number);
    return {
      header,
      bytes: reader.size,
      chunks: () => readChunks(reader, path, header.salt),
      close: () => file.close(),
    };
  } catch (error) {
    await file.close();
    throw error;
  }
}

async function* readChunks(
  reader: WindowedReader,
  path: string,
  salt: number,
): AsyncGenerator<Uint8Array, void> {
  let at = FILE_HEADER_BYTES;
  let count = 0;
  let total = 0;
  let crc = salt;
  for (;;) {
    const head = await reader.read(at, CHUNK_HEADER_BYTES);
    if (head.length < CHUNK_HEADER_BYTES) throw new DamagedError(path, at, 'the snapshot is truncated');
    const length = head.readUInt32LE(0);
    const wanted = head.readUInt32LE(4);
    if (length === TRAILER_LENGTH) break;
    const from = at + CHUNK_HEADER_BYTES;
    if (from + length > reader.size) throw new DamagedError(path, at, 'the snapshot is truncated');
    const chunk = await reader.read(from, length);
    crc = crc32(chunk, crc);
    if (crc !== wanted) throw new DamagedError(path, at, 'the CRC of a chunk is wrong');
    yield chunk;
    at = from + length;
    total += length;
    count++;
  }
  const trailer = await reader.read(at, TRAILER_BYTES);
  if (at + TRAILER_BYTES !== reader.size || !trailer.equals(encodeTrailer(count, total, crc))) {
    throw new DamagedError(path, at, 'the trailer of the snapshot does not match its contents');
  }
}
