/** etcd's Maintenance service for one replica: alarms, sizes, hashes, backups and defragmentation. */
import { errMemberNotFound } from '../base/errors.ts';
import { Backups, type Backup } from '../kv/backup/backup.ts';
import type { Clock } from '../host/host.ts';
import type { Journal } from '../disk/journal/types.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import type { Enqueue } from '../replication/commit/write-queue.ts';
import { ALL_MEMBERS, type Alarm, type Alarms } from './alarms.ts';
import { hashKv } from './hash.ts';

export interface MaintenanceParts {
  readonly clock: Clock;
  readonly keyspace: Keyspace;
  readonly journal: Journal;
  readonly alarms: Alarms;
  /** This replica's member id. */
  readonly memberId: bigint;
  readonly isMember: (id: bigint) => boolean;
  readonly isSoleMember: () => boolean;
  readonly isGrouped?: () => boolean;
  readonly quotaBytes: number;
  /** Waits until no sync batch is applied in part. */
  readonly whenWhole: Enqueue;
  /** See `Replica.collectAllGarbage`. */
  readonly collectAllGarbage: () => Promise<void>;
}

export class Maintenance {
  /** Whether records that are still needed are damaged on the disk. server/damage.ts finds out. */
  isDamaged = false;
  readonly #parts: MaintenanceParts;
  readonly #backups: Backups;

  constructor(parts: MaintenanceParts) {
    this.#parts = parts;
    this.#backups = new Backups(parts.clock, parts.keyspace);
  }

  revision(): number {
    return this.#parts.keyspace.visibleRevision;
  }

  appliedRevision(): number {
    return this.#parts.keyspace.appliedRevision;
  }

  /**
   * The alarms of all members, and those about this one's disk: NOSPACE while it is full, and CORRUPT while
   * it is damaged. These are not replicated: they need no space, end by themselves, and do not make the other
   * replicas unhealthy.
   */
  alarms(): readonly Alarm[] {
    const { alarms, journal, memberId, isSoleMember } = this.#parts;
    const ofDisk: Alarm[] = [];
    if (journal.low) ofDisk.push({ memberId, type: 'NOSPACE' });
    if (this.isDamaged) ofDisk.push({ memberId, type: 'CORRUPT', staysReady: isSoleMember() });
    return [...alarms.list(), ...ofDisk.filter((alarm) => !alarms.has(alarm))];
  }

  /** Why this replica cannot take writes that add data; null if it can. */
  diskProblem(): string | null {
    const { shortage } = this.#parts.journal;
    if (shortage === null) return null;
    const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 1_048_576)} MiB`;
    if (shortage.freeBytes > 2 * shortage.neededBytes)
      return (
        `disk is full: ${shortage.path} has ${mebibytes(shortage.freeBytes)} free, but takes no more data. ` +
        'Raise the quota that the file system has for this user or directory'
      );
    return (
      `disk is full: ${shortage.path} has ${mebibytes(shortage.freeBytes)} free and needs ` +
      `${mebibytes(shortage.neededBytes)}. Delete keys and compact, or enlarge the disk`
    );
  }

  /** Rejects an alarm of an unknown member, so that their number stays small. */
  async activate(alarm: Alarm): Promise<Alarm | null> {
    if (alarm.memberId !== ALL_MEMBERS && !this.#parts.isMember(alarm.memberId)) throw errMemberNotFound();
    return this.#parts.alarms.activate(alarm);
  }
  deactivate(alarm: Alarm): Promise<Alarm | null> {
    return this.#parts.alarms.deactivate(alarm);
  }

  status(): { dbSize: number; dbSizeInUse: number; dbSizeQuota: number } {
    const { keyspace, journal, quotaBytes } = this.#parts;
    return {
      dbSize: Math.max(journal.stats.diskBytes, keyspace.usedBytes),
      dbSizeInUse: keyspace.usedBytes,
      dbSizeQuota: quotaBytes,
    };
  }

  /**
   * Copies what is needed out of all files, and removes them. A compacted value is then in no file, unless
   * the log of another replica still has it.
   * @returns how many files could not be rewritten
   */
  async defragment(): Promise<number> {
    const { keyspace, journal, collectAllGarbage } = this.#parts;
    await keyspace.compactor.whenFreed(keyspace.compactedRevision);
    await collectAllGarbage();
    return journal.defragment();
  }

  /** After this, a start replays nothing that has been written so far. */
  checkpoint(): Promise<void> {
    return this.#parts.journal.checkpoint();
  }

  /** Begins a backup of the visible state. See `Backups.begin`. */
  snapshot(onStalled?: () => void): Promise<Backup> {
    // Users and roles have no history, and a part of a batch may even disable authentication.
    return this.#parts.whenWhole(() => this.#backups.begin(onStalled));
  }

  async hash(): Promise<{ hash: number; revision: number }> {
    const { clock, keyspace } = this.#parts;
    const revision = keyspace.visibleRevision;
    return { hash: await hashKv(clock, keyspace, revision), revision };
  }

  /** @throws errCompacted, errFutureRev, as etcd's HashByRev */
  async hashKv(revision: number): Promise<{ hash: number; compactRevision: number; hashRevision: number }> {
    const { clock, keyspace } = this.#parts;
    const at = revision > 0 ? revision : keyspace.visibleRevision;
    keyspace.checkReadable(at);
    // As in etcd, which has computed the hash at that revision during the compaction. But the members of a
    // group must agree, and one that has copied the history knows of no earlier compaction.
    const { compactedRevision, earlierCompactedRevision } = keyspace.state;
    const isEarlier = revision === compactedRevision && this.#parts.isGrouped?.() !== true;
    const compactRevision = isEarlier ? earlierCompactedRevision : compactedRevision;
    return { hash: await hashKv(clock, keyspace, at), compactRevision, hashRevision: at };
  }
}
