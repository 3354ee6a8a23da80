/** Compares the heads of a key, or the outcome of their merge, with what the key shows. */
import type { MergeResult } from '../../merge/heads.ts';
import type { RecordWrite } from '../../replication/types.ts';
import type { KeyEntry } from '../../disk/tables/key-entry.ts';
import type { SiblingIndex } from './sibling-index.ts';

/**
 * Whether readers see a local write instead of what the heads say. A local deletion is recognized by the
 * heads: its version is freed in the background, so a replay could not rely on it.
 */
export function showsLocalWrite({ key, live, write }: KeyEntry, index: SiblingIndex | null): boolean {
  if (live !== null) return live.isLocal;
  const merged = index?.get(key)?.merged(index.merger);
  return merged === undefined ? write !== null && write.valueLength >= 0 : merged.value !== null;
}

/** True if the merged value or its lease is not what the key shows now. */
export function differs({ live }: KeyEntry, lease: bigint, { value }: MergeResult): boolean {
  if (live === null || value === null) return live !== null || value !== null;
  return live.lease !== lease || Buffer.compare(live.value, value) !== 0;
}

/**
 * A merge record normally holds what the key shows already: then the latest version refers to the record's
 * bytes from now on, and nothing changes for readers. @returns false if the record holds something else
 */
export function sharesBytes(entry: KeyEntry, write: RecordWrite): boolean {
  const { live } = entry;
  if (write.valueLength < 0) return live === null;
  if (live === null || live.lease !== write.lease || Buffer.compare(live.value, write.value) !== 0)
    return false;
  entry.moveLatest(write);
  return true;
}
