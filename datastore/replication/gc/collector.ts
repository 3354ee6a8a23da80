/**
 * Decides what the owner of a log drops from it (protocol rules 6 to 8). Segments that contain much garbage
 * (see garbage.ts) are rewritten in pieces: live records are appended at the end of the log with their
 * original stamps, and the old piece is deleted in the same transaction.
 *
 * Garbage is counted by the write, since one key of a transaction may stay long after the others:
 *
 * - A superseded write is dropped at once.
 * - A copy of another log's record is dropped if the log of a lower member has the record, too.
 * - A deletion is dropped if it is stable or its key has never been sent, it is its key's only head, and no
 *   other write of the key is in any log here. No event announces that this has become true, so segments with
 *   deletions are searched in turn.
 */
import { unlessDamaged } from '../../disk/journal/errors.ts';
import type { LogDoc } from '../log/log-doc.ts';
import { encodeSubset, parseRecord } from '../log/record.ts';
import type { LogLayout, Segment, SegmentPrefix } from '../log/segment.ts';
import type { LogId, LogRecord, RecordSink, RecordWrite, Stamp } from '../types.ts';
import type { UnsentKeys } from './unsent-keys.ts';

export interface RewrittenRecord {
  readonly from: LogRecord;
  /** The record as it is appended, perhaps with fewer writes; null if nothing of it must be kept. */
  readonly to: LogRecord | null;
}

/** Pieces of segments to delete, and what becomes of their records. */
export interface Rewrite {
  readonly prefixes: readonly SegmentPrefix[];
  readonly records: readonly RewrittenRecord[];
}

/** Size of the new records in a transaction. */
export interface NewRecords {
  readonly writes: number;
  readonly bytes: number;
}

/**
 * How much garbage collection accompanies new records, at least, since these may have superseded as many. In
 * a log of which a third is garbage, each record that is dropped costs a look at three and a copy of two, so
 * with lower values the collection would fall behind.
 */
const COPIED_PER_NEW = 3;
const LOOKED_AT_PER_NEW = 4;
/** The search for removable deletions looks at this many writes at once. One record may have a thousand. */
const SEARCHED_WRITES = 4_096;

type KeyspaceView = Pick<
  RecordSink,
  'storage' | 'isCurrent' | 'isTombstoneRemovable' | 'currentCopy' | 'moved'
>;

export interface CollectorPorts {
  readonly sink: KeyspaceView;
  readonly isStable: (stamp: Stamp) => boolean;
  readonly unsent: UnsentKeys;
  /** True if a current member writes the log. */
  readonly isMember: (log: LogId) => boolean;
  readonly layout: LogLayout;
  /** True while the disk has no room for copies. Segments of pure garbage are still dropped. */
  readonly tooFullToCopy?: () => boolean;
}

/** A segment that is being searched for removable deletions. */
interface SegmentSearch {
  readonly segment: Segment;
  /** The records before this one have been looked at; */
  at: number;
  /** … this is the cost of what can be dropped from them, */
  removableCost: number;
  /** … and this of the values that would have to be copied. */
  valueCost: number;
}

const isPut = ({ valueLength }: RecordWrite): boolean => valueLength >= 0;

function costOf(record: LogRecord, writes: readonly RecordWrite[]): number {
  const bytes = writes.reduce((sum, write) => sum + write.length, 0);
  return record.costOfSubset(writes.length, bytes);
}

export class Collector {
  readonly #ports: CollectorPorts;
  /** Position of the search for removable deletions. */
  #searched: Iterator<Segment> | null = null;
  #search: SegmentSearch | null = null;
  /** How many segments the writes since the last search would fill. */
  #addedSegments = 0;
  /** Segments of which at least half can be dropped, thanks to removable deletions. */
  readonly #removable = new Set<Segment>();
  /** What the next transaction rewrites, whether or not that pays. */
  #forced: SegmentPrefix | null = null;
  /**
   * Segments whose first record must be kept, but is damaged and cannot be copied. They are not sealed
   * meanwhile.
   */
  readonly #stuck = new Set<Segment>();

  constructor(ports: CollectorPorts) {
    this.#ports = ports;
  }

  /** The replica writes another log from now on. */
  reset(): void {
    this.#searched = null;
    this.#search = null;
    this.#removable.clear();
    this.#forced = null;
    this.#stuck.clear();
  }

  /** True if there is enough garbage for a transaction without new records. */
  hasWork(log: LogDoc): boolean {
    return this.#removable.size > 0 || log.garbage.due;
  }

  /**
   * Chooses what to rewrite in the next transaction; null if there is not enough garbage. The amount is
   * limited, so that no transaction takes long, here or at the peers.
   */
  nextRewrite(log: LogDoc, added: NewRecords): Rewrite | null {
    const { pieceBytes, pieceRecords, segmentBytes, segmentRecords } = this.#ports.layout;
    this.#addedSegments += Math.max(added.writes / segmentRecords, added.bytes / segmentBytes);
    if (this.#addedSegments >= 1) this.findRemovableTombstones(log, 2 * Math.floor(this.#addedSegments));
    const writes = Math.max(pieceRecords, added.writes * LOOKED_AT_PER_NEW);
    // Bounded by the size of a segment, because the transaction must fit into a frame.
    const bytes = Math.max(pieceBytes, Math.min(added.bytes * COPIED_PER_NEW, segmentBytes));
    const mayCopy = this.#mayCopy;
    const due = this.#forced === null ? log.garbage.take(bytes, writes) : [this.#forced];
    const prefixes = due.filter(({ segment }) => mayCopy || segment.liveCost === 0);
    this.#forced = null;
    if (prefixes.length === 0 && mayCopy) prefixes.push(...this.#takeRemovable(writes));
    if (prefixes.length === 0) return null;
    return this.#rewriteUpToDamage(log, prefixes);
  }

  /**
   * Lets the next transaction rewrite a piece of the segment. @returns false if no garbage in it can be
   * dropped
   */
  force(log: LogDoc, segment: Segment): boolean {
    this.#retryStuck(log);
    const { segmentBytes, segmentRecords } = this.#ports.layout;
    const records = segment.records;
    const end = records.findLastIndex(({ currentWrites, writeCount }) => currentWrites < writeCount) + 1;
    if (end === 0 || this.#stuck.has(segment) || (segment.liveCost > 0 && !this.#mayCopy)) return false;
    let count = 0;
    for (
      let writes = 0, bytes = 0;
      count < end && writes < segmentRecords && bytes < segmentBytes / 2;
      count++
    ) {
      writes += records[count]!.writeCount;
      bytes += records[count]!.liveCost;
    }
    log.seal(segment);
    this.#forced = { segment, count };
    return true;
  }

  get #mayCopy(): boolean {
    return this.#ports.tooFullToCopy?.() !== true;
  }

  #rewriteUpToDamage(log: LogDoc, wanted: readonly SegmentPrefix[]): Rewrite | null {
    const prefixes: SegmentPrefix[] = [];
    const records: RewrittenRecord[] = [];
    for (const { segment, count } of wanted) {
      const before = records.length;
      for (const record of segment.first(count)) {
        const rewritten = unlessDamaged(() => this.rewrite(record), null);
        if (rewritten === null) break;
        records.push(rewritten);
      }
      if (records.length > before || count === 0) prefixes.push({ segment, count: records.length - before });
      else {
        log.garbage.remove(segment);
        this.#stuck.add(segment);
      }
    }
    return prefixes.length === 0 ? null : { prefixes, records };
  }

  #retryStuck(log: LogDoc): void {
    for (const segment of this.#stuck) {
      const first = segment.at(0);
      if (this.#ports.sink.storage.isDamaged(first) && first.writes.some((write) => this.mustKeep(write)))
        continue;
      this.#stuck.delete(segment);
      log.garbage.seal(segment);
    }
  }

  #takeRemovable(writes: number): SegmentPrefix[] {
    for (const segment of this.#removable) {
      let count = 0;
      if (segment.sealed)
        for (let left = writes; left > 0 && count < segment.length; count++)
          left -= segment.at(count).writeCount;
      if (count === segment.length || count === 0) this.#removable.delete(segment);
      if (count > 0) return [{ segment, count }];
    }
    return [];
  }

  /** Continues the search for deletions that can be dropped, through at most this many segments. */
  findRemovableTombstones(log: LogDoc, segments = 2): void {
    this.#addedSegments = 0;
    this.#retryStuck(log);
    let writesLeft = SEARCHED_WRITES;
    for (let left = segments; left > 0; left--) {
      this.#search ??= this.#nextSearch(log);
      if (this.#search === null) return;
      const { segment } = this.#search;
      if (segment.sealed && segment.tombstones > 0) {
        writesLeft = this.#continueSearch(this.#search, writesLeft);
        if (writesLeft <= 0) return;
        // Expired leases leave deletions in nearly every segment, and a shrinking log must copy few values.
        // Deletions do not count: they may be waiting for the garbage beside them to be dropped.
        const { removableCost, valueCost } = this.#search;
        const mustWait = log.garbage.isShrinking && valueCost > segment.cost / 8;
        if (removableCost >= segment.cost / 2 && !mustWait) this.#removable.add(segment);
      }
      this.#search = null;
    }
  }

  #nextSearch(log: LogDoc): SegmentSearch | null {
    this.#searched ??= log.segments.values();
    const next = this.#searched.next();
    if (next.done !== true) return { segment: next.value, at: 0, removableCost: 0, valueCost: 0 };
    this.#searched = null;
    return null;
  }

  /** @returns how many of the writes are left; 0 or less: the segment has not been searched to its end */
  #continueSearch(search: SegmentSearch, writes: number): number {
    const { segment } = search;
    let left = writes;
    while (search.at < segment.length) {
      if (left <= 0) return left;
      const record = segment.at(search.at++);
      const writes = record.currentWrites === 0 ? [] : record.writes;
      left -= writes.length;
      const kept = writes.filter((write) => this.mustKeep(write));
      search.removableCost += record.cost - costOf(record, kept);
      search.valueCost += costOf(record, kept.filter(isPut));
    }
    return Math.max(1, left);
  }

  mustKeep(write: RecordWrite): boolean {
    const { sink, isStable, unsent } = this.#ports;
    if (!sink.isCurrent(write) && !this.#becomesCurrentCopy(write)) return false;
    if (write.valueLength >= 0) return true;
    return !(isStable(write.record) || unsent.has(write)) || !sink.isTombstoneRemovable(write);
  }

  /**
   * For a copy that is not the current one: decides whether it must become the current one, so that the other
   * can be dropped. The copy in the lowest member's log is kept (protocol rule 6). A copy in a removed
   * member's log yields to any member's copy, otherwise the removed log would never become empty. If both
   * copies are in the same log, either will do.
   */
  #becomesCurrentCopy(write: RecordWrite): boolean {
    const { sink, isMember } = this.#ports;
    const { record } = write;
    const own = record.container?.log;
    if (own === undefined || record.log === own) return false;
    const current = sink.currentCopy(write);
    const other = current?.container?.log;
    if (
      current === null ||
      other === own ||
      (other !== undefined && isMember(other) && (other < own || !isMember(own)))
    )
      return false;
    sink.moved(current, record);
    return sink.isCurrent(write);
  }

  /** What must be kept of a record, as a new record to append. */
  rewrite(from: LogRecord): RewrittenRecord {
    const { sink, unsent } = this.#ports;
    const kept: RecordWrite[] = [];
    // Most records have been superseded in the log of their author.
    if (from.currentWrites === 0 && from.log === from.container?.log) return { from, to: null };
    for (const write of from.writes) {
      if (this.mustKeep(write)) kept.push(write);
      else if (write.valueLength < 0 && sink.isCurrent(write)) unsent.forget(write);
    }
    return { from, to: kept.length === 0 ? null : this.#withWrites(from, kept) };
  }

  /**
   * A record of a removed log, as a new record to append; null if nothing of it must be kept. A copy has all
   * current writes, even deletions that could be dropped: the original stays, and may be copied again when
   * they are not stable. New members read only one copy of a record.
   */
  copy(from: LogRecord): LogRecord | null {
    if (!from.writes.some((write) => this.mustKeep(write))) return null;
    const current = from.writes.filter((write) => this.#ports.sink.currentCopy(write) !== null);
    // A log with a damaged record that must be kept is not retired.
    return unlessDamaged(() => this.#withWrites(from, current), null);
  }

  #withWrites(from: LogRecord, writes: readonly RecordWrite[]): LogRecord {
    const bytes = writes.length === from.writes.length ? from.bytes : encodeSubset(from, writes);
    return this.#ports.sink.storage.addRecord(parseRecord(bytes));
  }
}
