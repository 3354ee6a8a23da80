/**
 * One log: a Yjs document that only its owner writes.
 *
 *     getMap('s')   group number → Y.Map of (segment number → Y.Array of records)
 *
 * A record is a `Uint8Array` (see record.ts). In each group the key `!` is a marker, which a transaction sets
 * if it deletes records without adding any.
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
import { assert } from '../assert.ts';
import { MalformedError } from '../../base/bytes.ts';
import { DocChanges, MARKER } from './doc-changes.ts';
import type { SegmentGroup } from './doc-changes.ts';
import type { Garbage } from './garbage.ts';
import { contentOf, existingStructs, pushItems } from './items.ts';
import type { ClockRange, Struct } from './items.ts';
import { LogContents } from './log-contents.ts';
import type { LogUpdate } from './log-update.ts';
import { encodeUpdate, LogWalk } from './log-walk.ts';
import { countWrites } from './record.ts';
import type { StoredRecord } from './record.ts';
import { Retirements } from './retirements.ts';
import { defaultLayout } from './segment.ts';
import type { LogLayout, Segment, SegmentPrefix } from './segment.ts';
import { incarnationOf, logName } from '../types.ts';
import type { LogId } from '../types.ts';

/** Name of the map that contains everything. */
export const ROOT = 's';

const isWholeSegment = ({ segment, count }: SegmentPrefix): boolean => count === segment.records.length;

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
  /** The events of the last remote transaction. */
  #events: Y.YEvent<never>[] = [];
  readonly #layout: LogLayout;
  readonly #retired: Retirements;

  constructor(log: LogId, layout: LogLayout = defaultLayout, retired = new Retirements()) {
    this.log = log;
    this.#layout = layout;
    this.#retired = retired;
    this.#contents = new LogContents(log, layout);
    // The document has a single client, so the incarnation is unique enough.
    this.client = incarnationOf(log);
    this.#root = this.#doc.getMap<SegmentGroup>(ROOT);
    this.#root.observeDeep((events, transaction) => {
      if (!transaction.local) this.#events = events as unknown as Y.YEvent<never>[];
    });
  }

  get segments(): ReadonlyMap<number, Segment> {
    return this.#contents.segments;
  }

  get garbage(): Garbage {
    return this.#contents.garbage;
  }

  /** Copies of other logs' records in this log, by log and Lamport counter. */
  get copies(): ReadonlyMap<LogId, ReadonlyMap<number, StoredRecord>> {
    return this.#contents.copies;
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
   * Appends records and removes segments, or their first records, in one transaction. Afterwards the records'
   * `bytes` are the document's own.
   * @param lamport the highest Lamport counter that the owner has used
   */
  write(records: readonly StoredRecord[], remove: readonly SegmentPrefix[], lamport: number): LogUpdate {
    assert(
      this.#owned && this.#doc.clientID === this.client,
      `only its owner may write to ${logName(this.log)}`,
    );
    assert(
      remove.every(({ segment }) => segment.sealed),
      'records are removed only from sealed segments',
    );
    const fromClock = this.clock;
    const appendedTo: Segment[] = [];
    const { deleteSet } = this.#doc.transact((transaction) => {
      for (let at = 0; at < records.length;) {
        const segment = this.#segmentForAppend();
        const start = segment.records.length;
        while (at < records.length && !segment.full) this.#contents.addRecord(segment, records[at++]!);
        const run = segment.records.slice(start);
        const items = run.map((record) => record.bytes);
        // The records refer to the document's bytes, or each value would be in memory twice.
        const stored = pushItems(segment.array, items, () => this.#structs);
        for (let i = 0; i < run.length; i++) run[i]!.bytes = stored[i]!;
        appendedTo.push(segment);
      }
      if (records.length === 0) this.#groupFor(this.#contents.nextSegment).set(MARKER, fromClock);
      for (const prefix of remove) {
        if (isWholeSegment(prefix)) this.#deleteFromDoc(prefix.segment);
        else prefix.segment.array.delete(0, prefix.count);
      }
      return transaction;
    });
    for (const segment of appendedTo) {
      if (!segment.full) continue;
      this.garbage.seal(segment);
      if (segment === this.#openSegment) this.#openSegment = null;
    }
    for (const prefix of remove) {
      if (isWholeSegment(prefix)) this.#contents.removeSegment(prefix.segment);
      else
        for (const record of prefix.segment.removeFirst(prefix.count)) this.#contents.recordRemoved(record);
    }
    this.#readClock();
    assert(this.clock > fromClock, 'every transaction moves the clock');
    const added = this.#structs.slice(Y.findIndexSS(this.#structs, fromClock));
    const update = encodeUpdate(this.client, fromClock, added, deleteSet.clients.get(this.client) ?? []);
    this.lamport = Math.max(this.lamport, lamport);
    return { log: this.log, fromClock, toClock: this.clock, lamport: this.lamport, update };
  }

  // ---- the other replicas' side

  /**
   * Applies an update by the log's owner. The caller has checked the CRC, and that the update starts at or
   * below `clock`.
   * @throws MalformedError if it cannot be decoded, or does not lead to the clock that it states
   */
  apply({ fromClock, toClock, lamport, update }: LogUpdate): DocChanges {
    assert(!this.#owned, `only its owner may write to ${logName(this.log)}`);
    assert(fromClock <= this.clock, 'updates are applied without gaps');
    this.#events = [];
    try {
      Y.applyUpdate(this.#doc, update);
    } catch (error) {
      throw new MalformedError(`update of ${logName(this.log)}: ${String(error)}`);
    }
    const expected = Math.max(this.clock, toClock);
    this.#readClock();
    if (this.clock !== expected)
      throw new MalformedError(
        `update of ${logName(this.log)} leads to clock ${this.clock}, not ${expected}`,
      );
    const changes = new DocChanges(this.#root, this.#structs, this.#contents, this.#retired);
    changes.read(this.#events);
    this.#events = [];
    this.lamport = Math.max(this.lamport, lamport);
    return changes;
  }

  /**
   * Estimates the work of applying an update, besides its size: the number of existing writes in the
   * ranges that it deletes. Stops counting at `max`.
   */
  countDeletions(ranges: readonly ClockRange[], max: number): number {
    let count = 0;
    for (const struct of existingStructs(this.#structs, ranges)) {
      const record = contentOf(struct);
      count += record === null ? struct.length : countWrites(record);
      if (count >= max) break;
    }
    return count;
  }

  // ---- encoding

  /** Everything that a document with this clock lacks, including deletions. */
  updateSince(clock: number): LogUpdate {
    const update =
      clock === 0
        ? Y.encodeStateAsUpdate(this.#doc)
        : Y.encodeStateAsUpdate(this.#doc, Y.encodeStateVector(new Map([[this.client, clock]])));
    return {
      log: this.log,
      fromClock: Math.min(clock, this.clock),
      toClock: this.clock,
      lamport: this.lamport,
      update,
    };
  }

  /** The same in pieces, while the document continues to change. */
  walk(fromClock: number): LogWalk {
    return new LogWalk(this.#doc, this.client, Math.min(fromClock, this.clock));
  }

  destroy(): void {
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
    assert(
      store.pendingStructs === null && store.pendingDs === null,
      `Yjs must not hold pending structs of ${logName(this.log)}`,
    );
    this.clock = Y.getState(store, this.client);
  }
}
