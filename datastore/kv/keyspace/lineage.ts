/**
 * Tells without the disk that a write only updates an object, which nearly every write does. The others may
 * replace or revive it, and only their values tell.
 */
import { MalformedError } from '../../base/bytes.ts';
import { decodeCreationDot } from '../../merge/merge-metadata.ts';
import { looksTerminating } from '../../merge/terminating.ts';
import type { KeyEntry } from '../../disk/tables/key-entry.ts';
import type { RecordWrite } from '../../disk/tables/records.ts';
import type { ParsedRecord, ParsedWrite } from '../../disk/tables/types.ts';

/** A value that does not merge by field. */
const OPAQUE = 1;

/** A hash of when the object was created. 0 for a deletion, and for an object that may be terminating. */
export function lineageOf(write: ParsedWrite, record: ParsedRecord): number {
  const { valueOffset, valueLength, metadataOffset, metadataLength } = write;
  const part = (from: number, length: number): Uint8Array => record.bytes.subarray(from, from + length);
  if (valueLength < 0 || looksTerminating(part(valueOffset, valueLength)) !== false) return 0;
  if (metadataLength <= 0) return OPAQUE;
  try {
    const created = decodeCreationDot(part(metadataOffset, metadataLength), record);
    if (created === null) return OPAQUE;
    return (Math.imul(created.log ^ (created.log / 2 ** 32), 0x9e3779b1) + created.lamport) | 0;
  } catch (error) {
    if (error instanceof MalformedError) return 0;
    throw error;
  }
}

/** @param old the key's only head before `write` */
export const isPlainUpdate = (entry: KeyEntry, old: RecordWrite, write: RecordWrite): boolean =>
  old.lineage !== 0 && old.lineage === write.lineage && old.record.is(entry.latestRecord);
