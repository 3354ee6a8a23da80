/**
 * The reference model: every record that any replica has committed, noted when its author committed it.
 * Nothing is collected here. The state of a replica must follow from the records that it holds: each key has
 * the write with the highest stamp, deletions included.
 */
import { parseRecord } from '../../../replication/log/record.ts';
import { WriteFlag } from '../../../disk/tables/types.ts';
import { decodeRecord, recordKey } from '../../../replication/log/lease-record.ts';
import {
  compareStamps,
  inContext,
  logName,
  slotOf,
  Space,
  type Context,
  type LogId,
  type LogRecord,
  type Stamp,
} from '../../../replication/types.ts';
import { check } from './violation.ts';
import { Withdrawals } from './withdrawals.ts';

/** The space and the key as one string. */
export type KeyName = string;
export const nameOf = (write: { readonly space: Space; readonly key: string }): KeyName =>
  `${write.space}${write.key}`;

export interface KnownWrite {
  readonly name: KeyName;
  /** null for a deletion. */
  readonly value: Buffer | null;
  readonly lease: bigint;
  readonly mergeMetadata: Buffer | null;
  /** True in a merge record. */
  readonly merged: boolean;
}

export interface KnownRecord extends Stamp {
  readonly context: Context;
  readonly originRevision: number;
  /** Of a merge record: the logs of the members, as its author knew them. */
  memberLogs: readonly (LogId | null)[];
  readonly writes: readonly KnownWrite[];
  /** As they are in the author's document and journal. */
  readonly bytes: Uint8Array;
  /**
   * Whether the author has treated the record as durable, towards a client, a watcher, a peer or itself. Then
   * the record must never be lost.
   */
  durable: boolean;
  /** Whether the author's disk is gone. Then the record may be lost if no other replica holds it. */
  mayBeLost: boolean;
  /**
   * With --write-acks: the disks that held the record when the client received its response. The record may
   * be lost only if all of them are.
   */
  ackedDisks: readonly object[];
  /** Whether a client has received a successful response. */
  acknowledged: boolean;
}

/** A record, and its write of one key. */
export interface KnownVersion {
  readonly record: KnownRecord;
  readonly write: KnownWrite;
}

export const stampName = (stamp: Stamp): string => `${logName(stamp.log)}@${stamp.lamport}`;

export class Registry {
  readonly logs = new Map<LogId, KnownRecord[]>();
  readonly keys = new Map<KeyName, KnownVersion[]>();
  readonly withdrawals = new Withdrawals();
  records = 0;
  /** Slots of the replicas that were evicted, or have quarantined their data directory. */
  readonly awaySlots = new Set<number>();
  /** Whether a record is on the disk of any replica. The cluster sets it. */
  isHeld: (stamp: Stamp) => boolean = () => false;
  /** Logs whose owner runs on an older copy of its disk, and the last Lamport counter on that copy. */
  readonly #restored = new Map<LogId, number>();

  /** Notes a record that its author has committed. Returns the known one if there is one. */
  add(record: LogRecord): KnownRecord {
    const restoredTo = this.#restored.get(record.log);
    if (restoredTo !== undefined) {
      this.#restored.delete(record.log);
      for (const overwritten of this.#cut(record.log, restoredTo))
        check(
          !this.isHeld(overwritten),
          () => `a restored disk overwrites ${stampName(overwritten)}, which another replica holds`,
        );
    }
    const known = this.find(record);
    if (known !== undefined) return known;
    const list = this.logs.get(record.log) ?? [];
    this.logs.set(record.log, list);
    const added: KnownRecord = {
      lamport: record.lamport,
      log: record.log,
      context: record.context(),
      originRevision: record.originRevision,
      memberLogs: [],
      // From the bytes, because the records of earlier releases have other classes.
      writes: parseRecord(record.bytes).writes.map((write) => ({
        name: nameOf(write),
        value:
          write.valueLength < 0
            ? null
            : Buffer.from(record.bytes.slice(write.valueOffset, write.valueOffset + write.valueLength)),
        lease: write.lease,
        mergeMetadata: copyOf(
          write.flags & WriteFlag.mergeMetadata
            ? record.bytes.subarray(write.metadataOffset, write.metadataOffset + write.metadataLength)
            : null,
        ),
        merged: (write.flags & WriteFlag.merged) !== 0,
      })),
      bytes: record.bytes.slice(),
      durable: false,
      mayBeLost: false,
      ackedDisks: [],
      acknowledged: false,
    };
    const last = list.at(-1);
    check(
      last === undefined || last.lamport < record.lamport,
      () => `stamps of ${logName(record.log)} must increase: ${record.lamport} follows ${last!.lamport}`,
    );
    list.push(added);
    this.records++;
    for (const write of added.writes) {
      const versions = this.keys.get(write.name) ?? [];
      this.keys.set(write.name, versions);
      versions.push({ record: added, write });
    }
    return added;
  }

  /**
   * The slot of the keeper that a lease had for the author of a record; null: the author knew no such lease.
   */
  keeperOf(lease: bigint, { log, lamport, context }: KnownRecord): number | null {
    let newest: KnownVersion | null = null;
    for (const version of this.keys.get(`${Space.system}${recordKey(lease)}`) ?? []) {
      const { record } = version;
      const isKnown = record.log === log ? record.lamport < lamport : inContext(context, record);
      if (isKnown && (newest === null || compareStamps(record, newest.record) > 0)) newest = version;
    }
    return newest === null || newest.write.value === null ? null : decodeRecord(newest.write.value).keeper;
  }

  find({ log, lamport }: Stamp): KnownRecord | undefined {
    const list = this.logs.get(log);
    if (list === undefined) return undefined;
    const index = lowerBound(list, lamport);
    return list[index]?.lamport === lamport ? list[index] : undefined;
  }

  /** The records of a log with `after < lamport <= to`. */
  between(log: LogId, after: number, to: number): KnownRecord[] {
    const list = this.logs.get(log);
    return list === undefined ? [] : list.slice(lowerBound(list, after + 1), lowerBound(list, to + 1));
  }

  /**
   * The owner of a log has restarted after a crash with the records up to `held`. None of the missing ones
   * may have been reported as durable.
   * @returns the number of missing records
   */
  removeUnwritten(log: LogId, held: number): number {
    const lost = this.#cut(log, held, (record) => !record.mayBeLost);
    for (const record of lost)
      check(
        !record.durable,
        () =>
          `${stampName(record)} was ${record.acknowledged ? 'acknowledged' : 'reported as durable'}, ` +
          'but is not on the disk after a restart',
      );
    return lost.length;
  }

  /**
   * The owner of a log runs on an older copy of its disk, which has the records up to `held`. Later records
   * may be lost if no other replica holds them. If the owner continues this log, they must be gone
   * everywhere: a replica that still held one would hold a record that is not registered any more.
   */
  diskRestored(log: LogId, held: number): void {
    for (const record of this.between(log, held, Infinity)) record.mayBeLost = true;
    this.#restored.set(log, held);
  }

  /** The disk with these logs is gone. Records that no other replica holds may be lost. */
  diskLost(logs: Iterable<LogId>): void {
    for (const log of logs) for (const record of this.logs.get(log) ?? []) record.mayBeLost = true;
  }

  /** Removes the records after a Lamport counter that `which` selects. */
  #cut(log: LogId, after: number, which: (record: KnownRecord) => boolean = () => true): KnownRecord[] {
    const list = this.logs.get(log);
    if (list === undefined) return [];
    const from = lowerBound(list, after + 1);
    const removed = list.slice(from).filter(which);
    if (removed.length === 0) return removed;
    list.splice(from, list.length, ...list.slice(from).filter((record) => !removed.includes(record)));
    for (const record of removed) {
      for (const { name } of record.writes) {
        const versions = this.keys.get(name)!;
        versions.splice(
          versions.findIndex((version) => version.record === record),
          1,
        );
      }
    }
    this.records -= removed.length;
    return removed;
  }

  /**
   * What a key may show although the write with the highest stamp is a deletion: a write of a replica that
   * was away, which the deletion did not know, if the deletion had been forgotten when that replica returned.
   */
  survivor(
    versions: readonly KnownVersion[],
    held: ReadonlyMap<LogId, number>,
    deletion: KnownRecord,
  ): KnownVersion | null {
    const candidates = versions.filter(
      ({ record }) =>
        this.awaySlots.has(slotOf(record.log)) &&
        (held.get(record.log) ?? 0) >= record.lamport &&
        !inContext(deletion.context, record),
    );
    return candidates.reduce<KnownVersion | null>(
      (best, version) => (best === null || compareStamps(version.record, best.record) > 0 ? version : best),
      null,
    );
  }

  /** The version with the highest stamp among the records up to these Lamport counters. */
  winner(versions: readonly KnownVersion[], held: ReadonlyMap<LogId, number>): KnownVersion | null {
    let best: KnownVersion | null = null;
    for (const version of versions) {
      if ((held.get(version.record.log) ?? 0) < version.record.lamport) continue;
      if (best === null || compareStamps(version.record, best.record) > 0) best = version;
    }
    return best;
  }
}

const copyOf = (bytes: Uint8Array | null): Buffer | null => (bytes === null ? null : Buffer.from(bytes));

/** The index of the first record with at least this Lamport counter. */
function lowerBound(list: readonly KnownRecord[], lamport: number): number {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (list[middle]!.lamport < lamport) low = middle + 1;
    else high = middle;
  }
  return low;
}
