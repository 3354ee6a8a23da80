import { slotOf, type LogId } from '../types.ts';
import type { Configuration } from './configuration.ts';

/** What this replica knows of logs and links. */
export interface LogOwnership {
  /** This replica's member id. */
  readonly self: bigint;
  /** Whether this replica has the cluster's data and its own data directory is verified. */
  readonly settled: boolean;
  /** The log that this replica writes now. */
  ownLog(): LogId;
  /** Every log of which this replica holds something. */
  heldLogs(): Iterable<LogId>;
  /** The highest Lamport counter held of a log; 0: nothing is held. */
  lamportOf(log: LogId): number;
  isRetired(log: LogId): boolean;
  /** The log that a member writes; null: it has no link. */
  connectedLog(id: bigint): LogId | null;
}

/**
 * Logs held here that no member writes any more: those of incarnations that never became a member's log, or
 * no longer are. They are to be removed, so that one member adopts them.
 *
 * Caution is needed with a member that is away. It may be writing a log that the configuration does not list,
 * because its data directory could not be verified. If that log were removed, its data directory would have
 * to be quarantined when it returns. So of its slot only logs count that are older than the one that it
 * writes on its link. (The link may be that of a process that has died unnoticed; the log of its successor is
 * newer.)
 *
 * Two cases need no link. If the change gives the member another log, all its other logs are orphaned. And
 * this replica knows which log it writes itself; no other member can tell as long as it has written nothing.
 * @param from the configuration before the change
 * @param made the configuration after it
 */
export function orphanedLogs(view: LogOwnership, from: Configuration, made: Configuration): LogId[] {
  const written = new Set<LogId>([view.ownLog()]);
  for (const { log } of made.members) if (log !== null) written.add(log);
  const unlisted = [...view.heldLogs()].filter((log) => !written.has(log));
  // The usual case. Looking for the link of every member takes long in a large cluster.
  if (unlisted.length === 0) return [];
  for (const { id } of made.members) {
    const connected = view.connectedLog(id);
    if (connected !== null) written.add(connected);
  }
  return unlisted.filter((log) => {
    if (written.has(log) || view.isRetired(log)) return false;
    const member = made.members.find((m) => m.slot === slotOf(log));
    if (member === undefined || member.standing === 'evicted') return true;
    if (member.log === null) return false;
    if (!from.members.some((m) => m.log === member.log)) return true;
    if (member.id === view.self && member.log === view.ownLog() && view.settled) return true;
    const connected = view.connectedLog(member.id);
    return connected !== null && view.lamportOf(log) < view.lamportOf(connected);
  });
}
