/** Writes and reads snapshot files (format.ts) as streams. */
import { crc32 } from 'node:zlib';
import type { Disk } from '../host/host.ts';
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
} from './format.ts';
import type { FileHeader } from './format.ts';
import { WindowedReader } from './windowed-reader.ts';
import { readFileHeader } from './scan.ts';

/**
 * The file is synced each time this many bytes have been written. One long sync at the end would delay
 * commits on the same disk.
 */
const SYNC_BYTES = 8 * 1_048_576;
/** Chunks are written together up to this size: under load, each write waits for a turn of the event loop. */
const WRITE_BYTES = 524_288;

/**
 * Writes a snapshot under its temporary name. Resolves when it is durable. @returns its size in bytes
 * @param beforeChunk called before each chunk: may pause, or throw to abort
 */
export async function writeSnapshot(
  disk: Disk,
  dir: string,
  header: Omit<FileHeader, 'version'>,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  beforeChunk: () => Promise<void> | undefined,
): Promise<number> {
  const path = temporaryPath(snapshotPath(dir, header.number));
  if (await disk.exists(path)) await disk.remove(path);
  const file = await disk.open(path, 'create');
  try {
    await file.write([encodeFileHeader(Magic.snapshot, { ...header, version: SNAPSHOT_VERSION })], 0);
    let at = FILE_HEADER_BYTES;
    let [written, synced] = [at, 0];
    let count = 0;
    let total = 0;
    let crc = header.salt;
    const waiting: Uint8Array[] = [];
    for await (const chunk of chunks) {
      await beforeChunk();
      crc = crc32(chunk, crc);
      const head = Buffer.alloc(CHUNK_HEADER_BYTES);
      head.writeUInt32LE(chunk.length, 0);
      head.writeUInt32LE(crc, 4);
      waiting.push(head, chunk);
      at += CHUNK_HEADER_BYTES + chunk.length;
      total += chunk.length;
      count++;
      if (at - written < WRITE_BYTES) continue;
      await file.write(waiting.splice(0), written);
      written = at;
      if (at - synced < SYNC_BYTES) continue;
      await file.datasync();
      synced = at;
    }
    await file.write([...waiting, encodeTrailer(count, total, crc)], written);
    await file.datasync();
    return at + TRAILER_BYTES;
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
