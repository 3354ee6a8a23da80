/**
 * SQLite reads a write-ahead log up to the first frame with a wrong checksum, and silently ignores the rest.
 * This finds out whether transactions are lost that way. The formats: https://sqlite.org/walformat.html
 */
import { closeSync, existsSync, openSync, readSync, statSync } from 'node:fs';

/** Sizes and offsets in the header of the log, in that of a frame, and in that of the log's index. */
const LOG = { bytes: 32, salt: 16 };
const FRAME = { bytes: 24, commit: 4, salt: 8 };
const INDEX = { bytes: 100, frames: 16, salt: 32, checkpointedFrames: 96 };

/** Zeros follow the end of the file. */
function read(path: string, position: number, bytes: number): Buffer {
  const buffer = Buffer.alloc(bytes);
  const file = openSync(path, 'r');
  try {
    readSync(file, buffer, 0, bytes, position);
  } finally {
    closeSync(file);
  }
  return buffer;
}

/** The salt changes whenever the log begins anew. */
const saltAt = (header: Buffer, at: number): bigint => header.readBigUInt64BE(at);

/**
 * @param database has a log beside it
 * @param validFrames how many frames SQLite has accepted
 */
export function hasLostWrites(database: string, pageBytes: number, validFrames: number): boolean {
  const log = `${database}-wal`;
  const { size } = statSync(log);
  const salt = saltAt(read(log, 0, LOG.bytes), LOG.salt);
  if (existsSync(`${database}-shm`)) {
    // It has the byte order of the machine.
    const index = read(`${database}-shm`, 0, INDEX.bytes);
    const readable = Math.max(validFrames, index.readUInt32LE(INDEX.checkpointedFrames));
    const isOfThisLog = size < LOG.bytes || saltAt(index, INDEX.salt) === salt;
    if (isOfThisLog && index.readUInt32LE(INDEX.frames) > readable) return true;
  }
  // The header itself may be damaged, so its salt says nothing.
  if (validFrames <= 0) return size !== 0 && size !== LOG.bytes;
  const frameBytes = FRAME.bytes + pageBytes;
  if ((size - LOG.bytes) % frameBytes !== 0) return true;
  for (let at = LOG.bytes + validFrames * frameBytes; at < size; at += frameBytes) {
    const frame = read(log, at, FRAME.bytes);
    const endsTransaction = frame.readUInt32BE(FRAME.commit) !== 0;
    if (endsTransaction && saltAt(frame, FRAME.salt) === salt) return true;
  }
  return false;
}
