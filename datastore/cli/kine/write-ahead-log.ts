/**
 * SQLite reads a write-ahead log up to the first frame with a wrong checksum, and silently ignores the rest.
 * This finds out whether the rest has transactions. The format: https://sqlite.org/fileformat2.html#walformat
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';

const HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;
const SALT = { inHeader: 16, inFrame: 8, bytes: 8 };
/** Not 0 in the last frame of a transaction. */
const COMMIT_OFFSET = 4;

/** @param validFrames how many frames SQLite has accepted */
export function hasIgnoredWrites(path: string, pageBytes: number, validFrames: number): boolean {
  const file = openSync(path, 'r');
  try {
    const read = (position: number, bytes: number): Buffer => {
      const buffer = Buffer.alloc(bytes);
      readSync(file, buffer, 0, bytes, position);
      return buffer;
    };
    const { size } = fstatSync(file);
    // The header itself may be damaged, so its salt says nothing.
    if (validFrames <= 0) return size !== 0 && size !== HEADER_BYTES;
    const salt = read(SALT.inHeader, SALT.bytes);
    const frameBytes = FRAME_HEADER_BYTES + pageBytes;
    if ((size - HEADER_BYTES) % frameBytes !== 0) return true;
    for (let at = HEADER_BYTES + validFrames * frameBytes; at < size; at += frameBytes) {
      const frame = read(at, FRAME_HEADER_BYTES);
      // Frames with another salt are left from before a checkpoint.
      const isCurrent = frame.subarray(SALT.inFrame, SALT.inFrame + SALT.bytes).equals(salt);
      if (isCurrent && frame.readUInt32BE(COMMIT_OFFSET) !== 0) return true;
    }
    return false;
  } finally {
    closeSync(file);
  }
}
