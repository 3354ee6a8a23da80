/** Opens a data directory: recovers its state, identifies the replica, and starts its store. */
import { InvariantError, rethrowBug } from '../base/assert.ts';
import { limits } from '../base/limits.ts';
import { ConfigError } from '../config/errors.ts';
import type { Host } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import { DamagedError } from '../disk/journal/errors.ts';
import { snapshotPath } from '../disk/journal/folder.ts';
import { openJournal } from '../disk/journal/journal.ts';
import { AUTH_PREFIX } from '../kv/keyspace/system.ts';
import { firstConfiguration } from '../replication/membership/configuration.ts';
import { decodeSaved, type SavedMembership } from '../replication/membership/saved-membership.ts';
import type { Replica } from '../replication/replica.ts';
import { incarnationOf, Space } from '../replication/types.ts';
import { ConflictFile } from './conflict-file.ts';
import { Conflicts } from './conflicts.ts';
import { isReportKey } from './heal-report.ts';
import { StateMachine } from './state-machine.ts';
import { Store } from './store.ts';
import type { StoreOptions } from './types.ts';

/** The data directory is damaged. */
export class DamagedStoreError extends DamagedError {
  /** What the intact part of the directory says about the membership; null: nothing. */
  readonly membership: SavedMembership | null;

  constructor({ file, offset, reason }: DamagedError, membership: SavedMembership | null) {
    super(file, offset, reason);
    this.membership = membership;
  }
}

/**
 * Returns a running store. An empty or missing directory becomes that of a new replica.
 * @throws errors for the administrator: DamagedError, NewerVersionError, LockedError, ConfigError, and those
 *   of the disk
 */
export async function openStore(host: Host, options: StoreOptions, log: Logger): Promise<Store> {
  const onFatal = (error: unknown): void => options.onFatal?.(error);
  const onDamage = (error: DamagedError): void => options.onDamage?.(error);
  const conflicts = new Conflicts(host.clock);
  const conflictFile = new ConflictFile(host, options.dataDir, conflicts, log);
  await conflictFile.load();
  const merging = options.merging ?? null;
  const { logLayout } = options;
  const cacheBytes = options.cacheBytes ?? limits.record_cache_bytes;
  const machine: StateMachine = new StateMachine({
    clock: host.clock,
    files: { disk: host.disk, dir: options.dataDir, cacheBytes, clock: host.clock, onDamage },
    merging,
    keepsUpTo: options.group ? (options.discard?.after ?? Infinity) : undefined,
    ...(logLayout === undefined ? {} : { logLayout }),
    onFatal,
    onConflict(conflict) {
      // kv/auth/facts.ts reports what users and roles have lost.
      if (conflict.space === Space.system && conflict.key.startsWith(AUTH_PREFIX)) return;
      whenSettled(machine.replica, () => {
        if (conflict.space !== Space.system || !isReportKey(conflict.key)) conflicts.add(conflict);
        options.onConflict?.(conflict);
      });
    },
  });
  const savedMembership = (): SavedMembership | null => {
    const saved = machine.notes.get('membership');
    return saved === undefined ? null : decodeSaved(saved);
  };
  const journal = await openJournal(host, options.dataDir, machine, {
    log,
    onFatal,
    ...(options.journalObserver === undefined ? {} : { observer: options.journalObserver }),
    ...(options.journalSizes === undefined ? {} : { sizes: options.journalSizes }),
  }).catch((error: unknown) => {
    machine.close();
    if ((error as Error).cause instanceof ConfigError) throw (error as Error).cause;
    // The journal of a restored backup begins with file 1, too, but has its identity in the first snapshot.
    if (!machine.replica.initialised && (error as Error).cause instanceof InvariantError)
      throw new DamagedStoreError(
        new DamagedError(snapshotPath(options.dataDir, 0), 0, 'the file is missing'),
        savedMembership(),
      );
    throw error instanceof DamagedError ? new DamagedStoreError(error, savedMembership()) : error;
  });
  try {
    const identified = await (options.identify ?? identifyByOptions(options, host))(
      savedMembership(),
      machine.replica.initialised ? machine.replica.log : null,
    );
    const store = new Store({ host, options, identified, log, machine, journal, conflicts });
    await store.run();
    conflictFile.run();
    return store;
  } catch (error) {
    machine.close();
    await journal.close();
    throw error instanceof DamagedError ? new DamagedStoreError(error, savedMembership()) : error;
  }
}

/** A conflict with a write that is discarded later has never happened. */
function whenSettled(replica: Replica, report: () => void): void {
  if (!replica.settlement.isUsed || replica.mode.disk === 'replaying') return report();
  // The record that has caused the conflict is submitted after it is applied.
  Promise.resolve()
    .then(() => replica.writeQueue.whenWhole(() => replica.flushed()))
    .then(() => replica.settlement.after(report), rethrowBug);
}

/** Identifies a replica whose options list all members. What is on its disk takes precedence. */
function identifyByOptions(
  { clusterId, self, members }: StoreOptions,
  { random }: Host,
): NonNullable<StoreOptions['identify']> {
  if (clusterId === undefined || self === undefined || members === undefined)
    throw new Error('a store needs `identify`, or `clusterId`, `self` and `members`');
  return (saved, recovered) =>
    Promise.resolve({
      self,
      membership: saved ?? {
        clusterId: clusterId.toString(16),
        id: self.id,
        configuration: firstConfiguration(members),
        vote: null,
      },
      incarnation: recovered === null ? random.uint32() : incarnationOf(recovered),
    });
}
