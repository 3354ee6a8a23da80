/** Compares the logs of a quarantined data directory with those of this replica (protocol rule 16). */
import { limits } from '../../../base/limits.ts';
import type { Pause } from '../../../host/time-slices.ts';
import type { LogDoc } from '../../../replication/log/log-doc.ts';
import type { LogUpdate } from '../../../replication/log/log-update.ts';
import type { Replica } from '../../../replication/replica.ts';

/** The logs that the cluster has retired at a lower clock than the directory holds. */
export function retiredTooEarly(old: Replica, here: Replica): LogDoc[] {
  const { docs, retired } = here.logs;
  return [...old.logs.docs.values()].filter(({ log, clock }) => {
    if (docs.has(log)) return false;
    const retirement = retired.get(log);
    // Of very old retirements nothing is known any more.
    return retirement === undefined ? retired.size >= limits.retired_logs : retirement.clock < clock;
  });
}

/**
 * Whether the directory says that a log is retired which is still in use. This happens if the cluster had
 * split, and the directory belongs to the other part.
 */
export function retiresLiveLogs(old: Replica, { logs, stability }: Replica): boolean {
  return [...old.logs.retired].some(
    ([log, { clock }]) =>
      !logs.retired.has(log) && (stability.isMember(log) || (logs.docs.get(log)?.clock ?? 0) > clock),
  );
}

/** Everything that the directory holds and this replica does not, of all logs. */
export async function missingUpdates(old: Replica, here: Replica, pause: Pause): Promise<LogUpdate[]> {
  const { docs, retired } = here.logs;
  const updates: LogUpdate[] = [];
  for (const doc of old.logs.docs.values()) {
    const { log, clock, lamport } = doc;
    const held = docs.get(log)?.clock ?? 0;
    if (held >= clock || retired.has(log)) continue;
    const walk = doc.walk(held);
    while (!walk.atEnd) {
      const { fromClock, toClock, update } = walk.next(limits.answer_chunk_bytes);
      if (update !== null) updates.push({ log, fromClock, toClock, lamport, update });
      await pause();
    }
    updates.push({ log, fromClock: clock, toClock: clock, lamport, update: walk.deletions() });
    walk.close();
  }
  return updates;
}
