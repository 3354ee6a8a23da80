/** All logs that this replica holds, and the final positions of retired ones. */
import type { Storage } from '../../disk/tables/storage.ts';
import { FrameKind, type Frame } from './frame.ts';
import { inspectUpdate } from './inspect.ts';
import { LogDoc } from './log-doc.ts';
import type { LogUpdate } from './log-update.ts';
import { decodeContext } from './record.ts';
import { Retirements, type Retirement } from './retirements.ts';
import type { LogLayout } from './segment.ts';
import { compareStamps, logName, slotOf, type LogId, type LogRecord } from '../types.ts';
import type { LogPosition, Vector } from './vector.ts';

/**
 * A peer holds more of a log that this disk wrote than the disk itself. So the disk is an old copy, and its
 * data directory must be quarantined (protocol rule 13).
 */
export class StaleDiskError extends Error {
  constructor(log: LogId, why = `a peer holds more of ${logName(log)} than its owner`) {
    super(why);
    this.name = 'StaleDiskError';
  }
}

/**
 * A peer has sent Lamport counters above the speed limit (protocol rule 18). Nothing has been applied. The
 * peer's writes can be accepted later.
 */
export class CounterAheadError extends Error {
  constructor(log: LogId) {
    super(`${logName(log)} has Lamport counters above the speed limit`);
    this.name = 'CounterAheadError';
  }
}

/** A record that is in another place now, with the same stamp. */
export type Move = readonly [from: LogRecord, to: LogRecord];

/** What updates have changed. All lists but `moved` and `removed` are in the order of stamps. */
export interface LogChanges {
  /** Records whose stamps are new here. */
  readonly added: readonly LogRecord[];
  /** Further copies, in other logs, of records that are known. */
  readonly copied: readonly LogRecord[];
  /** Records that have moved to another segment of the same log. */
  readonly moved: readonly Move[];
  readonly removed: readonly LogRecord[];
}

/** Finds a record by its stamp, if a log has it. */
export type FindRecord = (log: LogId, lamport: number) => LogRecord | undefined;

/** The logs as other folders see them. */
export interface ReadonlyLogs {
  readonly docs: ReadonlyMap<LogId, LogDoc>;
  readonly retired: Retirements;
  readonly formerOwn: ReadonlySet<LogId>;
  readonly lamport: number;
  index(): FindRecord;
  covers(held: Vector, mine: Vector): boolean;
  holds(held: Vector): boolean;
}

const stampKey = (record: LogRecord): string => `${record.log}/${record.lamport}`;

const areAscending = (records: readonly LogRecord[]): boolean =>
  records.every((record, i) => i === 0 || compareStamps(records[i - 1]!, record) < 0);

export class Logs implements ReadonlyLogs {
  readonly docs = new Map<LogId, LogDoc>();
  readonly retired = new Retirements();
  /**
   * Logs that this disk wrote before its present one. Nobody else writes to them, so a peer that holds more
   * of one shows that the disk is an old copy. Such a disk lacks not only those records: it also does not
   * know which deletions the other replicas have forgotten since.
   */
  readonly formerOwn = new Set<LogId>();
  /**
   * The highest Lamport counter held of every log that is not retired: the context of the next record that
   * this replica writes. It includes records of this replica that are not in its document yet.
   */
  readonly context = new Map<LogId, number>();
  /** The highest Lamport counter of all logs. */
  lamport = 0;
  /** Whether a Lamport counter from a peer is within the speed limit. */
  acceptsLamport: (lamport: number) => boolean = () => true;
  readonly #layout: LogLayout;
  readonly storage: Storage;

  constructor(storage: Storage, layout: LogLayout) {
    this.storage = storage;
    this.#layout = layout;
    storage.decodeContextsWith((bytes) => decodeContext(bytes, this.retired));
  }

  // ---- what is held

  /** True if nothing was ever held of the log. */
  isNew(log: LogId): boolean {
    return !this.docs.has(log) && !this.retired.has(log);
  }

  /** True if no log but `own` has ever had any content here. */
  holdsOnly(own: LogId): boolean {
    if (this.retired.size > 0) return false;
    for (const { log, clock } of this.docs.values()) if (log !== own && clock > 0) return false;
    return true;
  }

  /** True if this replica holds, or held, a log of that slot. */
  hasSlot(slot: number): boolean {
    for (const log of this.docs.keys()) if (slotOf(log) === slot) return true;
    for (const log of this.retired.keys()) if (slotOf(log) === slot) return true;
    return false;
  }

  clock(log: LogId): number {
    return this.docs.get(log)?.clock ?? this.retired.get(log)?.clock ?? 0;
  }

  vector(): Map<LogId, LogPosition> {
    const vector = new Map<LogId, LogPosition>();
    for (const { log, clock, lamport } of this.docs.values()) vector.set(log, { clock, lamport });
    return vector;
  }

  digests(): Map<LogId, number> {
    const digests = new Map<LogId, number>();
    for (const { log, digest } of this.docs.values()) digests.set(log, digest);
    return digests;
  }

  /** True if `mine` contains everything in `held`, except for retired logs. */
  covers(held: Vector, mine: Vector): boolean {
    for (const [log, { clock }] of held)
      if (!this.retired.has(log) && (mine.get(log)?.clock ?? 0) < clock) return false;
    return true;
  }

  /** True if the documents contain everything in `held`, durable or not, except for retired logs. */
  holds(held: Vector): boolean {
    for (const [log, { clock }] of held) if (!this.retired.has(log) && this.clock(log) < clock) return false;
    return true;
  }

  /** A record with this stamp has been written here or received. */
  noteLamport(log: LogId, lamport: number): void {
    this.context.set(log, Math.max(this.context.get(log) ?? 0, lamport));
    this.lamport = Math.max(this.lamport, lamport);
  }

  // ---- updates

  /** The document of a log. Creates it if necessary. */
  open(log: LogId): LogDoc {
    let doc = this.docs.get(log);
    if (doc === undefined) this.docs.set(log, (doc = this.createDetached(log)));
    return doc;
  }

  /**
   * Decides whether a frame can be applied now (protocol rule 5). Applies nothing.
   * @param inspected the updates have been validated already
   * @returns the updates that contain something new; or `gap` if an update starts above what is held; or
   *   `waiting` if the frame depends on something that is neither held nor part of it
   * @throws MalformedError, StaleDiskError, CounterAheadError
   */
  admit(frame: Frame, own: LogDoc, inspected = false): LogUpdate[] | 'gap' | 'waiting' {
    this.#checkOwnLogs(frame, own);
    const clocks = new Map<LogId, number>();
    const clockOf = (log: LogId): number => clocks.get(log) ?? this.clock(log);
    const updates: LogUpdate[] = [];
    let gap = false;
    for (const update of frame.updates) {
      if (update.log === own.log || this.retired.has(update.log) || frame.retired.has(update.log)) continue;
      const clock = clockOf(update.log);
      // Compared with the clock before the frame, not after its earlier updates: the last update of a log may
      // contain only deletions, which do not move the clock.
      if (update.toClock <= this.clock(update.log) && frame.kind !== FrameKind.repair) continue;
      gap ||= update.fromClock > clock;
      clocks.set(update.log, Math.max(clock, update.toClock));
      updates.push(update);
    }
    if (gap) return 'gap';
    for (const [log, { clock }] of frame.dependencies)
      if (!this.retired.has(log) && !frame.retired.has(log) && clockOf(log) < clock) return 'waiting';
    for (const [log, { at }] of frame.retired) if (!this.acceptsLamport(at)) throw new CounterAheadError(log);
    if (!inspected) for (const update of updates) this.inspect(update);
    return updates;
  }

  /**
   * Validates an update from a peer.
   * @param isRepair the copy of the log here may be damaged, so the update is not compared with it
   * @throws MalformedError, CounterAheadError
   */
  inspect(update: LogUpdate, isRepair = false): void {
    const doc = isRepair ? undefined : this.docs.get(update.log);
    if (!this.acceptsLamport(inspectUpdate(update, doc))) throw new CounterAheadError(update.log);
  }

  /** @throws StaleDiskError if the frame shows that this disk once held more than it does now */
  #checkOwnLogs(frame: Frame, own: LogDoc): void {
    if ((frame.dependencies.get(own.log)?.clock ?? 0) > own.clock) throw new StaleDiskError(own.log);
    for (const [log, { clock }] of frame.retired) {
      if (log === own.log || (this.docs.get(log)?.clock ?? 0) > clock)
        throw new StaleDiskError(log, `${logName(log)} was retired at a lower clock than this disk holds`);
    }
    for (const { log, toClock } of frame.updates) {
      if ((log === own.log || this.formerOwn.has(log)) && toClock > this.clock(log))
        throw new StaleDiskError(log);
    }
  }

  /** Applies admitted updates to the documents, and tells new records from known ones by their stamps. */
  applyToDocs(updates: readonly LogUpdate[]): LogChanges {
    // Only the entries that will change are saved, because the whole context grows with the cluster.
    const contextBefore = new Map<LogId, number | undefined>();
    for (const { log } of updates) contextBefore.set(log, this.context.get(log));
    const isKnown = ({ log, lamport }: LogRecord): boolean => {
      const context = contextBefore.has(log) ? contextBefore : this.context;
      return lamport <= (context.get(log) ?? this.retired.get(log)?.lamport ?? 0);
    };
    const added = new Map<string, LogRecord>();
    const copied = new Map<number, LogRecord>();
    const moved: Move[] = [];
    const removed: LogRecord[] = [];
    for (const update of updates) {
      const doc = this.open(update.log);
      const changes = doc.apply(update);
      this.noteLamport(doc.log, doc.lamport);
      // Nearly every frame. It needs no look-ups by stamp, which would take a tenth of its time.
      if (updates.length === 1 && areAscending(changes.added) && !changes.added.some(isKnown))
        return { added: changes.added, copied: [], moved: [], removed: changes.removed };
      const left = new Map<string, LogRecord>();
      for (const record of changes.removed) {
        if (record.is(added.get(stampKey(record)))) added.delete(stampKey(record));
        else if (!copied.delete(record.id)) left.set(stampKey(record), record);
      }
      for (const record of changes.added) {
        const stamp = stampKey(record);
        const from = left.get(stamp);
        if (from !== undefined) {
          moved.push([from, record]);
          left.delete(stamp);
        } else if (!isKnown(record) && !added.has(stamp)) added.set(stamp, record);
        else copied.set(record.id, record);
      }
      for (const record of left.values()) removed.push(record);
    }
    // A new record may have arrived in two logs, and its first place may be gone again. Then the other is
    // new.
    for (const record of copied.values()) {
      if (isKnown(record) || added.has(stampKey(record))) continue;
      added.set(stampKey(record), record);
      copied.delete(record.id);
    }
    return {
      added: [...added.values()].sort(compareStamps),
      copied: [...copied.values()].sort(compareStamps),
      moved,
      removed,
    };
  }

  // ---- whole documents

  /** An empty document for a log, which is not among `docs`. */
  createDetached(log: LogId): LogDoc {
    return new LogDoc(log, this.storage, this.#layout);
  }

  /** Replaces the document of a log. @returns the old one, which the caller must destroy */
  replace(doc: LogDoc): LogDoc | undefined {
    const before = this.docs.get(doc.log);
    this.docs.set(doc.log, doc);
    return before;
  }

  /** Drops the document of a log and remembers its final position. The sink has been told already. */
  retire(log: LogId, retirement: Retirement): void {
    this.docs.get(log)?.destroy();
    this.docs.delete(log);
    this.context.delete(log);
    this.retired.add(log, retirement);
    this.lamport = Math.max(this.lamport, retirement.at);
    this.retired.trim((one) => this.#hasRecordsOf(one));
  }

  #hasRecordsOf(log: LogId): boolean {
    for (const doc of this.docs.values()) if (doc.log === log || doc.hasCopiesOf(log)) return true;
    return false;
  }

  // ---- records

  /**
   * Another copy of a record, from the lowest log that has one.
   * @param ending logs that are about to be retired, whose copies do not count
   */
  findCopy(
    record: LogRecord,
    ending: { has(log: LogId): boolean } = new Set<LogId>(),
  ): LogRecord | undefined {
    let found: LogRecord | undefined;
    for (const doc of this.docs.values()) {
      const copy = doc.copyOf(record);
      if (copy === undefined || copy.is(record) || ending.has(doc.log)) continue;
      if (found === undefined || doc.log < found.container!.log) found = copy;
    }
    return found;
  }

  /**
   * Indexes all records, to find one by its stamp. For loading the snapshots of earlier releases, and valid
   * until the logs change.
   */
  index(): FindRecord {
    const index = new Map<LogId, Map<number, number>>();
    const find: FindRecord = (log, lamport) => {
      const id = index.get(log)?.get(lamport);
      return id === undefined ? undefined : this.storage.record(id);
    };
    for (const doc of this.docs.values())
      for (const { records } of doc.segments.values())
        for (const { log, lamport, id, writeCount } of records) {
          if (!index.has(log)) index.set(log, new Map());
          // Of several copies take the one with the most writes: every copy has the current writes, but not
          // necessarily the superseded ones that history still needs.
          if ((find(log, lamport)?.writeCount ?? -1) < writeCount) index.get(log)!.set(lamport, id);
        }
    return find;
  }
}
