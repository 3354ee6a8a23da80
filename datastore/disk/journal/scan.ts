/**
 * Reads a journal file, and decides whether what follows its last valid record is an unfinished write or
 * damage.
 */
import { crc32 } from 'node:zlib';
import type { Pause } from '../../host/time-slices.ts';
import { DamagedError, NewerVersionError } from './errors.ts';
import {
  ALIGN,
  FILE_HEADER_BYTES,
  Magic,
  RECORD_HEADER_BYTES,
  SNAPSHOT_VERSION,
  VERSION,
  alignUp,
  decodeEntries,
  decodeFileHeader,
  decodeRecordHeader,
  readSequence,
  type FileHeader,
} from './format.ts';
import type { WindowedReader } from './windowed-reader.ts';

export interface ScanResult {
  /** The offset of the next record. */
  readonly end: number;
  /** The sequence number of the next record. */
  readonly sequence: number;
  readonly entries: number;
  /** Set if an unfinished write follows `end`: what is wrong with it. */
  readonly torn: string | undefined;
}

/** @throws DamagedError, NewerVersionError */
export async function readFileHeader(
  reader: WindowedReader,
  path: string,
  magic: Magic,
  number: number,
): Promise<FileHeader> {
  const header = decodeFileHeader(magic, await reader.read(0, FILE_HEADER_BYTES));
  if (header === null) throw new DamagedError(path, 0, 'the file header is not valid');
  const known = magic === Magic.snapshot ? SNAPSHOT_VERSION : VERSION;
  if (header.version > known) throw new NewerVersionError(path, 0, header.version, known);
  if (header.number !== number)
    throw new DamagedError(path, 0, `the file has number ${header.number} in its header: it was renamed`);
  return header;
}

/**
 * Calls `apply` with every entry and its offset, in order.
 * @param isNewest whether the file may end with an unfinished write: an older file was complete before the
 *   next one was begun
 * @throws DamagedError, NewerVersionError
 */
export async function scanFile(
  reader: WindowedReader,
  path: string,
  header: FileHeader,
  isNewest: boolean,
  pause: Pause,
  apply: (entry: Uint8Array, offset: number) => Iterable<void>,
): Promise<ScanResult> {
  let at = FILE_HEADER_BYTES;
  let sequence = header.sequence;
  let entryCount = 0;
  let fault: string;
  for (;;) {
    const bytes = reader.view(at, RECORD_HEADER_BYTES) ?? (await reader.read(at, RECORD_HEADER_BYTES));
    fault = 'the record header is incomplete';
    if (bytes.length < RECORD_HEADER_BYTES) break;
    const record = decodeRecordHeader(bytes, 0, header.salt);
    fault = 'the CRC of the record header is wrong';
    if (record === null) break;
    if (record.version > VERSION) throw new NewerVersionError(path, at, record.version, VERSION);
    if (record.sequence !== sequence)
      throw new DamagedError(path, at, `record ${sequence} expected, ${record.sequence} found`);
    const from = at + RECORD_HEADER_BYTES;
    const payload =
      reader.view(from, record.payloadBytes) ?? (await readPayload(reader, from, record.payloadBytes));
    fault = 'the record is incomplete';
    if (payload === undefined) break;
    fault = "the CRC of the record's payload is wrong";
    if (crc32(payload, header.salt) !== record.payloadCrc) break;
    const entries = decodeEntries(payload, record.entries);
    if (entries === null) throw new DamagedError(path, at, 'the lengths of the entries are wrong');
    for (const entry of entries) {
      try {
        for (const _ of apply(entry, from + entry.byteOffset - payload.byteOffset)) await pause();
      } catch (error) {
        if (error instanceof DamagedError) throw error;
        const message = `${path}: the entry at offset ${at} cannot be applied: ${(error as Error).message}`;
        throw new Error(message, { cause: error });
      }
      await pause();
    }
    entryCount += entries.length;
    sequence++;
    at = from + alignUp(record.payloadBytes);
  }
  const rest = await inspectRest(reader, at, header.salt, sequence, pause);
  if (rest === 'zeros') return { end: at, sequence, entries: entryCount, torn: undefined };
  if (typeof rest === 'number')
    throw new DamagedError(path, at, `${fault}, but a later record follows at offset ${rest}`);
  if (!isNewest) throw new DamagedError(path, at, `${fault}, and a newer file follows`);
  const isMarkedEnd =
    header.isReused && (await reader.read(at, RECORD_HEADER_BYTES)).every((byte) => byte === 0);
  return { end: at, sequence, entries: entryCount, torn: isMarkedEnd ? undefined : fault };
}

/**
 * undefined if the file is too short. Nothing is read then, so that a damaged length does not cost memory.
 */
async function readPayload(
  reader: WindowedReader,
  from: number,
  length: number,
): Promise<Buffer | undefined> {
  return from + length > reader.size ? undefined : await reader.read(from, length);
}

/**
 * Examines the rest of the file from `at` on. It is either all zeros, or an unfinished write, or it has a
 * later record, whose offset is returned. A later record proves damage: it was written only when record
 * number `sequence` was durable.
 */
async function inspectRest(
  reader: WindowedReader,
  at: number,
  salt: number,
  sequence: number,
  pause: Pause,
): Promise<'zeros' | 'torn' | number> {
  const step = 65_536;
  const zeros = Buffer.alloc(step + RECORD_HEADER_BYTES);
  // Among the megabytes of a reused file, a CRC alone would now and then be right by chance.
  const sequenceMax = sequence + reader.size / RECORD_HEADER_BYTES;
  let found: 'zeros' | 'torn' = 'zeros';
  for (let from = at; from < reader.size; from += step) {
    // Windows overlap by the size of a header, so that none is missed at a border.
    const bytes = await reader.read(from, Math.min(step + RECORD_HEADER_BYTES - ALIGN, reader.size - from));
    if (bytes.equals(zeros.subarray(0, bytes.length))) continue;
    found = 'torn';
    for (let i = 0; i + RECORD_HEADER_BYTES <= bytes.length; i += ALIGN) {
      const candidate = readSequence(bytes, i + 8);
      if (candidate > sequence && candidate <= sequenceMax && decodeRecordHeader(bytes, i, salt) !== null)
        return from + i;
    }
    await pause();
  }
  return found;
}
