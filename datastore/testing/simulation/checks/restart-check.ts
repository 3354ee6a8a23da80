/** Checks what a process has read from its disk against the registry and the replica's history. */
import { compareStamps, logName, type LogId, type LogRecord } from '../../../replication/types.ts';
import type { Store } from '../../../store/store.ts';
import type { Counters } from '../counters.ts';
import type { History } from './history.ts';
import { stampName, type Registry } from './registry.ts';
import { check } from './violation.ts';

/**
 * What a process finds on its disk. `current`: everything that was durable. `restored`: an older copy.
 * `cloned`: a copy of the disk of another machine. `upgraded`: everything that was durable, but the earlier
 * merge table is unknown, so conflicts may have other outcomes.
 */
export type DiskContent = 'current' | 'restored' | 'cloned' | 'upgraded';

export interface RestartCheckOptions {
  /** The name of the replica. */
  readonly name: string;
  readonly registry: Registry;
  readonly history: History;
  readonly counters: Counters;
  readonly log: (message: string) => void;
}

/** @param ownLogs the logs that this machine has written on the present disk */
export function checkRestart(
  store: Store,
  options: RestartCheckOptions,
  ownLogs: Iterable<LogId>,
  content: DiskContent,
): void {
  const { registry, history, counters, log } = options;
  const { replica, keyspace } = store;
  for (const own of ownLogs) {
    if (content === 'cloned') continue;
    const held = heldOf(store, own);
    if (content === 'restored') {
      registry.diskRestored(own, held);
      continue;
    }
    const lost = registry.removeUnwritten(own, held);
    if (lost > 0) log(`${lost} records of ${logName(own)} that were not durable yet are lost`);
  }
  checkRecords(store, options);
  for (const [from, lamport] of replica.durable.lamports())
    for (const record of registry.between(from, 0, lamport)) record.durable = true;
  const first = Math.max(0, keyspace.compactedRevision + 1);
  if (content !== 'current')
    history.begin(
      first === 0
        ? []
        : keyspace.range({ range: { start: '\0', end: '\0' }, limit: 0, countOnly: false }, first - 1).kvs,
    );
  history.checkRestart(keyspace.changes(first, keyspace.visibleRevision), first, keyspace.visibleRevision);
  counters.add('check restart');
}

/** The highest Lamport counter of a log that the replica holds; 0 if it holds none of it. */
export function heldOf({ replica }: Store, log: LogId): number {
  return replica.logs.docs.get(log)?.lamport ?? replica.logs.retired.get(log)?.lamport ?? 0;
}

/**
 * Each record in the loaded documents must be as its author committed it. Only the replica's own log may have
 * unregistered records, which were written just before a crash.
 */
function checkRecords({ replica }: Store, { registry, name }: RestartCheckOptions): void {
  const unknown: LogRecord[] = [];
  for (const doc of replica.logs.docs.values()) {
    for (const segment of doc.segments.values()) {
      for (const record of segment.records) {
        const known = registry.find(record);
        if (known === undefined) unknown.push(record);
        else
          check(
            record.writes.length < known.writes.length || Buffer.from(known.bytes).equals(record.bytes),
            () => `${name} holds ${stampName(record)}, but not as its author committed it`,
          );
      }
    }
  }
  for (const record of unknown.sort(compareStamps)) {
    check(
      record.log === replica.log,
      () => `${name} holds ${stampName(record)}, which no replica has committed`,
    );
    registry.add(record);
  }
}
