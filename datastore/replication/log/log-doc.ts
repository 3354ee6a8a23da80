/**
 * One log: a Yjs document that only its owner writes.
 *
 *     getMap('s')   group number → Y.Map of (segment number → Y.Array of records)
 *
 * A record is a `Uint8Array` (see record.ts). In each group the key `!` is a marker, which a transaction sets
 * if it deletes records without adding any.
 *
 * The document is hollow: it keeps its structure and the place of each record, but the records themselves are
 * in the storage engine. Each is deleted from the document by the transaction that adds it, and Yjs joins
 * every run of them into one struct. These deletions never leave the process: the segments say which records
 * exist.
 *
 * Segments are grouped because Yjs keeps the map entry of every deleted segment for ever. When a group is
 * deleted, the entries of all its segments shrink to one struct.
 *
 * Two rules keep Yjs fast and the vectors correct:
 *
 * - Updates are applied in order and without gaps. The caller compares clocks before Yjs sees an update, so
 *   Yjs never holds pending structs, which it would merge again with every update that arrives.
 * - Deletions do not move the clock of a Yjs document, so a transaction that deletes also appends something
 *   (protocol rule 7).
 *
 * Only V1 updates are used: a V2 update of 21 bytes can block the event loop for 13 s.
 */
import * as Y from 'yjs';
import { assert } from '../../base/assert.ts';
import { MalformedError, type Reader, type Writer } from '../../base/bytes.ts';
import type { Storage } from '../../disk/tables/storage.ts';
import type { ClockRange } from '../../disk/tables/types.ts';
import { DocChanges, MARKER, type SegmentGroup } from './doc-changes.ts';
import type { Garbage } from './garbage.ts';
import { applyWithViews, contentOf, forEachStruct, mergeRanges, pushItems, type Struct } from './items.ts';
import { LogContents } from './log-contents.ts';
import type { LogUpdate } from './log-update.ts';
import { encodeUpdate, LogWalk } from './log-walk.ts';
import { defaultLayout, isFull, type LogLayout, type Segment, type SegmentPrefix } from './segment.ts';
import { incarnationOf, logName, type LogId, type LogRecord, type Stamp } from '../types.ts';

/** Name of the map that contains everything. */
export const ROOT = 's';

const isWholeSegment = ({ segment, count }: SegmentPrefix): boolean => count === segment.length;

export class LogDoc {
  readonly log: LogId;
  /** The owner's client id in Yjs. */
  readonly client: number;
  /** The Yjs clock of the owner. It says how much of the log this document has seen. */
  clock = 0;
  /** The highest Lamport counter of the owner's records seen, including removed records. */
  lamport = 0;
  readonly #contents: LogContents;
  /** Yjs would draw a random guid, which costs more than the rest of an empty document. Nothing reads it. */
  readonly #doc = new Y.Doc({ gc: true, guid: 'log' });
  readonly #root: Y.Map<SegmentGroup>;
  /** The segment that new records go to. */
  #openSegment: Segment | null = null;
  #owned = false;
  readonly #walks = new Set<LogWalk>();
  readonly #layout: LogLayout;

  constructor(log: LogId, storage: Storage, layout: LogLayout = defaultLayout) {
    this.log = log;
    this.#layout = layout;
    this.#contents = new LogContents(log, storage, layout);
    // The document has a single client, so the incarnation is unique enough.
    this.client = incarnationOf(log);
    this.#root = this.#doc.getMap<SegmentGroup>(ROOT);
  }

  get segments(): ReadonlyMap<number, Segment> {
    return this.#contents.segments;
  }

  get storage(): Storage {
    return this.#contents.storage;
  }

  get garbage(): Garbage {
    return this.#contents.garbage;
  }

  /** This log's copy of another log's record. */
  copyOf({ log, lamport }: Stamp): LogRecord | undefined {
    const id = this.#contents.copies.get(log)?.get(lamport);
    return id === undefined ? undefined : this.#contents.storage.record(id);
  }

  hasCopiesOf(log: LogId): boolean {
    return this.#contents.copies.has(log);
  }

  /** Number of records. */
  get records(): number {
    return this.#contents.records;
  }

  get bytes(): number {
    return this.#contents.bytes;
  }

  /** The content as one number. Equal contents have equal digests, whatever the order of arrival. */
  get digest(): number {
    return this.#contents.digest;
  }

  // ---- the owner's side

  /**
   * Makes this replica the writer of the document. Everything must have been loaded before: Yjs changes the
   * client id of a document when it loads changes by that client.
   */
  takeOwnership(): void {
    this.#doc.clientID = this.client;
    this.#owned = true;
    for (const segment of this.segments.values()) {
      if (segment.number === this.#contents.nextSegment - 1 && !segment.full) this.#openSegment = segment;
      else this.garbage.seal(segment);
    }
  }

  /** This replica writes to another log from now on. Updates that only peers hold may still arrive. */
  releaseOwnership(): void {
    this.#owned = false;
    this.#openSegment = null;
    // Any other id will do, since nothing is written here. Yjs complains about remote changes by its own
    // client.
    this.#doc.clientID = this.client === 0 ? 1 : 0;
  }

  /**
   * Appends records and removes segments, or their first records, in one transaction.
   * @param lamport the highest Lamport counter that the owner has used
   */
  write(records: readonly LogRecord[], remove: readonly SegmentPrefix[], lamport: number): LogUpdate {
    assert(this.#owned && this.#doc.clientID === this.client, 'only its owner may write to a log');
    assert(
      remove.every(({ segment }) => segment.sealed),
      'records are removed only from sealed segments',
    );
    const fromClock = this.clock;
    const appendedTo: Segment[] = [];
    const update = this.#doc.transact((transaction) => {
      for (let at = 0; at < records.length;) {
        const segment = this.#segmentForAppend();
        at = this.#append(transaction, segment, records, at);
        appendedTo.push(segment);
      }
      if (records.length === 0) this.#groupFor(this.#contents.nextSegment).set(MARKER, fromClock);
      const removed = remove.flatMap((prefix) => this.#remove(prefix));
      const deleted = this.#reportDeletions(transaction, removed);
      return this.#encodeAndHollow(transaction, fromClock, records, deleted);
    });
    for (const segment of appendedTo) if (segment.full) this.seal(segment);
    this.#readClock();
    assert(this.clock > fromClock, 'every transaction moves the clock');
    this.lamport = Math.max(this.lamport, lamport);
    return { log: this.log, fromClock, toClock: this.clock, lamport: this.lamport, update };
  }

  /** Nothing more is appended to the segment, so that its garbage can be collected. */
  seal(segment: Segment): void {
    if (segment === this.#openSegment) this.#openSegment = null;
    this.garbage.seal(segment);
  }

  // ---- the other replicas' side

  /**
   * Applies an update by the log's owner. The caller has checked the CRC, and that the update starts at or
   * below `clock`.
   * @throws MalformedError if it cannot be decoded, or does not lead to the clock that it states
   */
  apply({ fromClock, toClock, lamport, update }: LogUpdate): Pick<DocChanges, 'added' | 'removed'> {
    assert(!this.#owned, 'only its owner may write to a log');
    assert(fromClock <= this.clock, 'updates are applied without gaps');
    const changes = this.#doc.transact((transaction) => this.#applyAndHollow(transaction, update));
    const expected = Math.max(this.clock, toClock);
    this.#readClock();
    if (this.clock !== expected)
      throw new MalformedError(
        `update of ${logName(this.log)} leads to clock ${this.clock}, not ${expected}`,
      );
    this.lamport = Math.max(this.lamport, lamport);
    return changes;
  }

  /**
   * Estimates the work of applying an update, besides its size: the number of existing writes in the
   * ranges that it deletes. Stops counting at `max`.
   */
  countDeletions(ranges: readonly ClockRange[], max: number): number {
    let count = 0;
    for (const range of ranges)
      forEachStruct(this.#structs, range, (struct) => {
        const segment = count < max ? this.#contents.segmentWith(struct) : undefined;
        if (segment === undefined) return void (count += struct.deleted ? 0 : struct.length);
        const clock = Math.max(range.clock, struct.id.clock);
        const len = Math.min(range.clock + range.len, struct.id.clock + struct.length) - clock;
        for (let [at, end] = segment.indexesOf({ clock, len }); at < end; at++)
          count += segment.at(at).writeCount;
      });
    return count;
  }

  // ---- encoding

  /** Everything that a document with this clock lacks, in pieces, while this one continues to change. */
  walk(fromClock: number): LogWalk {
    const log = {
      client: this.client,
      contents: this.#contents,
      structs: () => this.#structs,
      walks: this.#walks,
    };
    return new LogWalk(log, Math.min(fromClock, this.clock));
  }

  /**
   * For a checkpoint only: a peer would take the hollow document for the deletion of all records.
   * @returns a function that writes the log as it is now
   */
  capture(): (w: Writer) => void {
    const { nextSegment } = this.#contents;
    const hollow = Y.encodeStateAsUpdate(this.#doc);
    const lists = [...this.segments.values()].map((segment) => [segment, segment.capture()] as const);
    return (w) => {
      w.bytes(hollow).varuint(nextSegment).varuint(lists.length);
      for (const [{ group, number }, writeList] of lists) writeList(w.varuint(group).varuint(number));
    };
  }

  /** Reads what `capture` has written into this empty document. */
  load(r: Reader, lamport: number): void {
    const contents = this.#contents;
    Y.applyUpdate(this.#doc, r.bytes());
    contents.nextSegment = r.varuint();
    for (let left = r.count(3); left > 0; left--) {
      const [group, number] = [r.varuint(), r.varuint()];
      const array = this.#root.get(String(group))!.get(String(number)) as Y.Array<Uint8Array>;
      const segment = contents.addSegment(group, number, array);
      for (const record of contents.storage.readList(r)) contents.addRecord(segment, record, record.clock);
    }
    this.#readClock();
    this.lamport = lamport;
  }

  /** For a salvage only: walks treat the record as deleted. */
  forget({ clock }: LogRecord): void {
    const segment = this.#contents.segmentWith(this.structAt(clock)!)!;
    this.#contents.removeRecords(segment, ...segment.indexesOf({ clock, len: 1 }));
  }

  /** null if it has been collected. @param clock below `this.clock` */
  recordAt(clock: number): LogRecord | null {
    return this.#contents.segmentWith(this.structAt(clock)!)?.recordAt(clock) ?? null;
  }

  /** Releases the records. */
  destroy(): void {
    for (const segment of [...this.segments.values()]) this.#contents.removeSegment(segment);
    this.#doc.destroy();
  }

  /** The struct at a clock; undefined: the document does not reach it yet. */
  structAt(clock: number): Struct | undefined {
    return clock < this.clock ? this.#structs[Y.findIndexSS(this.#structs, clock)] : undefined;
  }

  /** Number of structs in Yjs. It must not grow with the log's history. */
  get structs(): number {
    return this.#structs.length;
  }

  // ---- inside

  get #structs(): Struct[] {
    return (this.#doc.store.clients.get(this.client) ?? []) as Struct[];
  }

  /** Appends records until the segment is full. @returns the index of the first that is left */
  #append(transaction: Y.Transaction, segment: Segment, records: readonly LogRecord[], from: number): number {
    let to = from;
    for (let { length, bytes } = segment; to < records.length && !isFull(this.#layout, length++, bytes);)
      bytes += records[to++]!.length;
    const run = records.slice(from, to);
    const items = pushItems(
      transaction,
      segment.array,
      run.map(({ bytes }) => bytes),
    );
    for (const [i, record] of run.entries()) this.#contents.addRecord(segment, record, items[i]!.id.clock);
    return to;
  }

  #remove(prefix: SegmentPrefix): LogRecord[] {
    if (!isWholeSegment(prefix)) return this.#contents.removeRecords(prefix.segment, 0, prefix.count);
    this.#deleteFromDoc(prefix.segment);
    return this.#contents.removeSegment(prefix.segment);
  }

  /** Tells the walks what a transaction has really deleted, before it hollows its records. @returns that */
  #reportDeletions({ deleteSet }: Y.Transaction, removed: readonly LogRecord[]): ClockRange[] {
    const structure = deleteSet.clients.get(this.client) ?? [];
    const deleted = mergeRanges([...structure, ...removed.map(({ clock }) => ({ clock, len: 1 }))]);
    for (const walk of this.#walks) for (const range of deleted) walk.noteDeleted(range);
    return deleted;
  }

  #encodeAndHollow(
    transaction: Y.Transaction,
    fromClock: number,
    records: readonly LogRecord[],
    deleted: readonly ClockRange[],
  ): Uint8Array {
    const added = this.#structs.slice(Y.findIndexSS(this.#structs, fromClock));
    const ends: number[] = [];
    const update = encodeUpdate(this.client, fromClock, added, deleted, ends);
    let next = 0;
    for (const [i, struct] of added.entries()) {
      if (contentOf(struct) === null) continue;
      const record = records[next++]!;
      this.#contents.storage.expectIn(update, ends[i]! - record.length, record);
      (struct as Y.Item).delete(transaction);
    }
    return update;
  }

  #applyAndHollow(transaction: Y.Transaction, update: Uint8Array): DocChanges {
    let stated: readonly ClockRange[];
    try {
      stated = applyWithViews(this.#doc, update);
    } catch (error) {
      throw new MalformedError(`update of ${logName(this.log)}: ${String(error)}`);
    }
    const changes = new DocChanges(this.#structs, this.#contents);
    changes.readDeletions(stated, transaction.deleteSet.clients.get(this.client) ?? []);
    changes.readAdditions(this.clock, update);
    if (this.#walks.size > 0) this.#reportDeletions(transaction, changes.removed);
    for (const item of changes.items) item.delete(transaction);
    return changes;
  }

  #segmentForAppend(): Segment {
    if (this.#openSegment !== null && !this.#openSegment.full) return this.#openSegment;
    const number = this.#contents.nextSegment;
    const array = new Y.Array<Uint8Array>();
    this.#groupFor(number).set(String(number), array);
    return (this.#openSegment = this.#contents.addSegment(this.#groupNumber(number), number, array));
  }

  /** The group that a segment belongs to. Creates it if necessary. */
  #groupFor(segment: number): SegmentGroup {
    const name = String(this.#groupNumber(segment));
    let group = this.#root.get(name);
    if (group === undefined) this.#root.set(name, (group = new Y.Map() as SegmentGroup));
    return group;
  }

  #groupNumber(segment: number): number {
    return Math.floor(segment / this.#layout.groupSegments);
  }

  /** Deletes a segment, or its whole group if this was the last segment that the group will ever have. */
  #deleteFromDoc(segment: Segment): void {
    const left = this.#contents.leaveGroup(segment);
    const groupIsComplete = (segment.group + 1) * this.#layout.groupSegments <= this.#contents.nextSegment;
    if (left === 0 && groupIsComplete) this.#root.delete(String(segment.group));
    else this.#root.get(String(segment.group))!.delete(String(segment.number));
  }

  #readClock(): void {
    const { store } = this.#doc;
    assert(store.pendingStructs === null && store.pendingDs === null, 'Yjs must not hold pending structs');
    this.clock = Y.getState(store, this.client);
  }
}
