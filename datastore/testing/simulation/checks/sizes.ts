/** Compares the size of a replica, and the decisions of its quota, with what its clients have seen. */
import { versionBytes } from '../../../disk/tables/version-table.ts';
import type { Store } from '../../../store/store.ts';
import type { Counters } from '../counters.ts';
import type { History } from './history.ts';
import { check } from './violation.ts';

const sizeOf = (key: string, value: Buffer | null): number => versionBytes(key.length, value?.length ?? 0);

/** The keys at the compacted revision, and all changes since. */
function expectedBytes(history: History, compacted: number): number {
  let bytes = 0;
  for (const key of history.keysIn({ start: '', end: '\0' }, compacted))
    bytes += sizeOf(key, history.at(key, compacted)!.value);
  for (const { key, after } of history.changes.slice(history.position(compacted + 1)))
    bytes += sizeOf(key, after.value);
  return bytes;
}

/** Checks nothing if the replica is in the middle of a write or of another compaction. */
export async function checkSize(
  { keyspace, self }: Store,
  history: History,
  counters: Counters,
): Promise<void> {
  const compacted = keyspace.compactedRevision;
  await keyspace.compactor.whenFreed(compacted);
  if (keyspace.compactedRevision !== compacted || keyspace.appliedRevision !== history.visible) return;
  const expected = expectedBytes(history, compacted);
  check(
    keyspace.bytes === expected,
    () => `${self.name} reports a size of ${keyspace.bytes} bytes; expected from its history: ${expected}`,
  );
  counters.add('check size');
}

/** Checks from now on that no write is admitted for which the quota has no room. */
export function observeQuota({ quota, keyspace, self }: Store, history: History, counters: Counters): void {
  if (quota.bytes < 0) return;
  const admit = quota.check.bind(quota);
  quota.check = (bytes) => {
    admit(bytes);
    if (bytes === 0) return;
    const used = expectedBytes(history, keyspace.compactedRevision);
    check(
      used + bytes < quota.bytes,
      () => `${self.name} admitted ${bytes} bytes, though ${used} of its quota of ${quota.bytes} are used`,
    );
    counters.add('check quota');
  };
}
