/**
 * The format of the files in a data directory. Integers are little endian; offsets and lengths are in bytes.
 *
 * All files begin with a header of 64 bytes, whose size and CRC are the same in all versions:
 *
 *      0  8  magic: "EDGEJRNL" for a journal file, "EDGERECS" for a record file, "EDGESNAP" for a snapshot
 *      8  4  format version
 *     12  4  salt: random, the initial value of every CRC in the file. So neither bytes stored by a client
 *            nor the former contents of the disk blocks are taken for a record
 *     16  8  number of the file; of a snapshot: the last journal file that it covers
 *     24  8  sequence number of the first record; of a snapshot: of the first record after it
 *     32  1  1 if the journal file has been used before, under another number and salt
 *     33 27  zero
 *     60  4  CRC32 of the 60 bytes before
 *
 * In a journal file, records follow, each at a multiple of 8. There is one for each write to the disk, with
 * consecutive sequence numbers across all files:
 *
 *      0  4  CRC32 (from the salt) of the 28 bytes that follow; the same in all versions
 *      4  4  length of the payload
 *      8  8  sequence number
 *     16  2  format version
 *     18  2  zero
 *     20  4  number of entries
 *     24  4  CRC32 (from the salt) of the payload
 *     28  4  zero
 *     32     payload: for each entry its length (4) and its bytes; then zeros up to a multiple of 8
 *
 * The rest of the file is zeros, allocated ahead. A record is written only when the one before it is durable.
 * So bytes after the last valid record are an unfinished write, which was never acknowledged, unless a record
 * header with a higher sequence number follows them: then they are damage. In a reused file, each write ends
 * with 32 zeros, and the former contents follow. They are cut off before the next file is begun.
 *
 * In a record file, records of the logs follow each other without anything between them. Only a checkpoint
 * knows where they begin, and their CRCs. Salt and sequence number are zero.
 *
 * A snapshot file of version 2 has a checkpoint (disk/tables/README.md). One of version 1 has the whole store.
 * Both have the same kind of name, so that an earlier release finds the version and refuses to start.
 *
 * In a snapshot, chunks follow: length (4), CRC32 (4), bytes. Each CRC continues from the one before it, the
 * first from the salt, so the CRCs also cover order and completeness. The trailer is a chunk with length
 * 0xffffffff and 16 bytes: the number of chunks (8) and the sum of their lengths (8).
 */
import { crc32 } from 'node:zlib';
import type { Random } from '../../host/host.ts';

export const VERSION = 1;
export const SNAPSHOT_VERSION = 2;
export const FILE_HEADER_BYTES = 64;
export const RECORD_HEADER_BYTES = 32;
/** Stands in a reused file where the next record will begin. */
export const END_MARK = new Uint8Array(RECORD_HEADER_BYTES);
export const CHUNK_HEADER_BYTES = 8;
export const TRAILER_BYTES = CHUNK_HEADER_BYTES + 16;
export const TRAILER_LENGTH = 0xffff_ffff;
/** Records begin at multiples of this, so that no length field crosses a sector boundary. */
export const ALIGN = 8;

export const Magic = { journal: 'EDGEJRNL', records: 'EDGERECS', snapshot: 'EDGESNAP' } as const;
export type Magic = (typeof Magic)[keyof typeof Magic];

export interface FileHeader {
  readonly version: number;
  readonly salt: number;
  readonly number: number;
  readonly sequence: number;
  readonly isReused?: boolean;
}

export interface RecordHeader {
  readonly payloadBytes: number;
  readonly sequence: number;
  readonly version: number;
  readonly entries: number;
  readonly payloadCrc: number;
}

export const alignUp = (bytes: number): number => Math.ceil(bytes / ALIGN) * ALIGN;

/**
 * Draws the salt of a new file. With one of the 2^32 salts, zeros would be a valid record header; that one is
 * not used, because unwritten space is zeros.
 */
export function drawSalt(random: Random): number {
  for (;;) {
    const salt = random.uint32();
    if (decodeRecordHeader(Buffer.alloc(RECORD_HEADER_BYTES), 0, salt) === null) return salt;
  }
}

/** The length of a record with these entries. */
export function recordBytes(entries: readonly Uint8Array[]): number {
  let payload = 0;
  for (const entry of entries) payload += 4 + entry.length;
  return RECORD_HEADER_BYTES + alignUp(payload);
}

export function encodeFileHeader(magic: Magic, header: FileHeader): Uint8Array {
  const bytes = Buffer.alloc(FILE_HEADER_BYTES);
  bytes.write(magic, 0, 'latin1');
  bytes.writeUInt32LE(header.version, 8);
  bytes.writeUInt32LE(header.salt, 12);
  bytes.writeBigUInt64LE(BigInt(header.number), 16);
  bytes.writeBigUInt64LE(BigInt(header.sequence), 24);
  if (header.isReused) bytes[32] = 1;
  bytes.writeUInt32LE(crc32(bytes.subarray(0, 60)), 60);
  return bytes;
}

/** @returns null if there is no valid header. The caller checks the version. */
export function decodeFileHeader(magic: Magic, data: Uint8Array): FileHeader | null {
  if (data.length < FILE_HEADER_BYTES) return null;
  const bytes = asBuffer(data);
  if (bytes.toString('latin1', 0, 8) !== magic) return null;
  if (crc32(bytes.subarray(0, 60)) !== bytes.readUInt32LE(60)) return null;
  return {
    version: bytes.readUInt32LE(8),
    salt: bytes.readUInt32LE(12),
    number: Number(bytes.readBigUInt64LE(16)),
    sequence: Number(bytes.readBigUInt64LE(24)),
    ...(bytes[32] === 1 && { isReused: true }),
  };
}

/**
 * Writes a record with these entries to the beginning of `into`. @returns its length, equal to `recordBytes`
 */
export function encodeRecord(
  into: Buffer,
  entries: readonly Uint8Array[],
  sequence: number,
  salt: number,
): number {
  let end = RECORD_HEADER_BYTES;
  for (const entry of entries) {
    into.writeUInt32LE(entry.length, end);
    into.set(entry, end + 4);
    end += 4 + entry.length;
  }
  const payloadCrc = crc32(into.subarray(RECORD_HEADER_BYTES, end), salt);
  const payloadBytes = end - RECORD_HEADER_BYTES;
  const padded = RECORD_HEADER_BYTES + alignUp(payloadBytes);
  into.fill(0, end, padded);
  into.writeUInt32LE(payloadBytes, 4);
  writeSequence(into, sequence, 8);
  into.writeUInt16LE(VERSION, 16);
  into.writeUInt16LE(0, 18);
  into.writeUInt32LE(entries.length, 20);
  into.writeUInt32LE(payloadCrc, 24);
  into.writeUInt32LE(0, 28);
  into.writeUInt32LE(crc32(into.subarray(4, RECORD_HEADER_BYTES), salt), 0);
  return padded;
}

/** @returns null if there is no valid record header at `offset` */
export function decodeRecordHeader(bytes: Buffer, offset: number, salt: number): RecordHeader | null {
  if (bytes.readUInt32LE(offset) !== crc32(bytes.subarray(offset + 4, offset + RECORD_HEADER_BYTES), salt))
    return null;
  return {
    payloadBytes: bytes.readUInt32LE(offset + 4),
    sequence: readSequence(bytes, offset + 8),
    version: bytes.readUInt16LE(offset + 16),
    entries: bytes.readUInt32LE(offset + 20),
    payloadCrc: bytes.readUInt32LE(offset + 24),
  };
}

/** The entries of a payload, as views into it; null if their lengths are wrong. */
export function decodeEntries(payload: Buffer, count: number): Uint8Array[] | null {
  const entries: Uint8Array[] = [];
  let at = 0;
  for (let i = 0; i < count; i++) {
    if (at + 4 > payload.length) return null;
    const end = at + 4 + payload.readUInt32LE(at);
    if (end > payload.length) return null;
    entries.push(payload.subarray(at + 4, end));
    at = end;
  }
  return at === payload.length ? entries : null;
}

export function encodeTrailer(chunks: number, bytes: number, crc: number): Uint8Array {
  const trailer = Buffer.alloc(TRAILER_BYTES);
  trailer.writeUInt32LE(TRAILER_LENGTH, 0);
  trailer.writeBigUInt64LE(BigInt(chunks), 8);
  trailer.writeBigUInt64LE(BigInt(bytes), 16);
  trailer.writeUInt32LE(crc32(trailer.subarray(CHUNK_HEADER_BYTES), crc), 4);
  return trailer;
}

/** Writes a sequence number without a BigInt: every commit needs it. */
function writeSequence(into: Buffer, sequence: number, offset: number): void {
  into.writeUInt32LE(sequence >>> 0, offset);
  into.writeUInt32LE(Math.floor(sequence / 4_294_967_296), offset + 4);
}

export function readSequence(bytes: Buffer, offset: number): number {
  return bytes.readUInt32LE(offset + 4) * 4_294_967_296 + bytes.readUInt32LE(offset);
}

export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
