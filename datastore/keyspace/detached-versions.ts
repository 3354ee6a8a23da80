/**
 * A version keeps its whole record in memory. If a large record is rewritten each time that it loses a small
 * write, the history would keep all those copies, outside of the quota. So such versions are detached.
 */
import { writeBytes } from '../replica/log/record.ts';
import { compareStamps, Space } from '../replica/types.ts';
import type { LogRecord, RecordWrite } from '../replica/types.ts';
import type { KeyEntry } from './key-entry.ts';
import type { KeyspaceState } from './state.ts';
import { DetachedRecord } from './version.ts';
import type { KeyVersion } from './version.ts';

/** Versions may keep a record of this many times their size, and so many more bytes. */
const KEPT_FACTOR = 4;
const KEPT_BYTES = 1_024;

/** @param writes those that the log has dropped from the record */
export function detachVersions(
  state: KeyspaceState,
  record: LogRecord,
  writes: readonly RecordWrite[],
): void {
  if (writes.length === record.writes.length) return;
  const droppedBytes = writes.reduce((sum, write) => sum + writeBytes(record, write), 0);
  if (record.bytes.length <= KEPT_FACTOR * droppedBytes + KEPT_BYTES) return;
  for (const { space, key } of writes) {
    const entry = space === Space.client ? state.keys.get(key) : undefined;
    const version = entry && versionIn(record, entry);
    if (version?.record === record) detach(state, version);
  }
}

/** For a version that stays in memory after its key's entry has lost it: `detachVersions` cannot find it. */
export function detachIfSmall(state: KeyspaceState, version: KeyVersion): void {
  if (version.record.bytes.length > KEPT_FACTOR * version.bytes + KEPT_BYTES) detach(state, version);
}

function detach(state: KeyspaceState, version: KeyVersion): void {
  const { lamport, log, originRevision } = version.record;
  const { space, key, lease } = version.write;
  const value = version.deleted ? null : new Uint8Array(version.value);
  // The size depends on the merge metadata, which is not copied.
  state.bytes -= version.bytes;
  version.record = new DetachedRecord(lamport, log, originRevision, { space, key, value, lease });
  version.write = version.record.writes[0]!;
  state.bytes += version.bytes;
}

/**
 * The only candidate for the version that a record has made. A key may have a million versions, so this
 * relies on their stamps being ascending, and can miss it after a merge.
 */
function versionIn(record: LogRecord, { latest, older }: KeyEntry): KeyVersion | undefined {
  if (latest?.deleted === true && latest.record === record) return latest;
  if (older === null) return undefined;
  let low = 0;
  for (let high = older.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (compareStamps(older[middle]!.record, record) < 0) low = middle + 1;
    else high = middle;
  }
  return older[low];
}
