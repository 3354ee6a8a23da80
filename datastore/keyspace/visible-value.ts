/** Compares the outcome of a merge with what its key shows already. */
import type { MergeResult } from '../merge/heads.ts';
import type { LogRecord, RecordWrite } from '../replica/types.ts';
import type { KeyEntry } from './key-entry.ts';
import { valueOf } from './version.ts';

/** True if the merged value or its lease is not what the key shows now. */
export function differs({ live }: KeyEntry, lease: bigint, { value }: MergeResult): boolean {
  if (live === null || value === null) return live !== null || value !== null;
  return live.lease !== lease || Buffer.compare(live.value, value) !== 0;
}

/**
 * A merge record normally holds what the key shows already: then the latest version refers to the record's
 * bytes from now on, and nothing changes for readers. @returns false if the record holds something else
 */
export function sharesBytes(entry: KeyEntry, record: LogRecord, write: RecordWrite): boolean {
  const { latest, live } = entry;
  if (write.valueLength < 0) return live === null;
  if (
    live === null ||
    latest === null ||
    live.lease !== write.lease ||
    Buffer.compare(live.value, valueOf(record, write)) !== 0
  )
    return false;
  latest.record = record;
  latest.write = write;
  return true;
}
