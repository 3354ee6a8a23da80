import { whenComplete } from '../base/when-complete.ts';
import type { Replica } from '../replication/replica.ts';

/**
 * Reads state that has no revisions, such as leases and alarms, and resolves when what was read is
 * durable. Otherwise a client could learn that a lease has ended and still find its keys, or find the
 * lease again after a crash. Does not wait for space on a full disk, where the alarms must stay readable.
 */
export async function readDurable<T>(replica: Replica, read: () => T | Promise<T>): Promise<T> {
  const partlyApplied = (): Promise<void> | null => {
    const change = replica.writeQueue.partlyApplied;
    return change === null || replica.blocked ? null : replica.untilBlocked(change);
  };
  const result = await whenComplete(partlyApplied, read);
  // A read in slices may have seen a part of a change that began meanwhile.
  await whenComplete(partlyApplied, () => replica.untilBlocked(replica.flushed()));
  return result;
}
