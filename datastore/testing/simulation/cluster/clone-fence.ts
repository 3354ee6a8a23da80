import type { LogId } from '../../../replication/types.ts';
import type { Store } from '../../../store/store.ts';

/**
 * Ends a clone before it writes to a log of its original. If no other member can reach the original, the
 * cluster cannot notice the clone, and both would continue the same log. This limitation is documented.
 * @param sharedLogs the logs of the original
 * @param end ends the process; must throw
 */
export function fenceClone(store: Store, sharedLogs: ReadonlySet<LogId>, end: () => never): void {
  const { replica } = store;
  const commit = replica.commit.bind(replica);
  replica.commit = (writes) => (sharedLogs.has(replica.log) ? end() : commit(writes));
  // Garbage collection writes to the log, too, as soon as writes are not suspended any more.
  const resume = store.resume.bind(store);
  store.resume = () => (sharedLogs.has(replica.log) ? end() : resume());
}
