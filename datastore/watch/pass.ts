import { limits } from '../base/limits.ts';
import type { TimeSlices } from '../host/time-slices.ts';
import type { VisibleChanges } from '../keyspace/change-feed.ts';
import type { KeyChange } from '../keyspace/types.ts';
import { bytesOfAll, deliver, encodedBytes } from './delivery.ts';
import type { Recipients } from './delivery.ts';
import { WatcherIndex, weightOf } from './watcher-index.ts';
import { contains } from './watcher.ts';
import type { HubStream, WatchedRange, Watcher } from './watcher.ts';

const CHANGES_PER_STEP = 64;
const CHANGES_COMPARED_PER_STEP = 4_096;
/** Changes keep their encoded events for further watchers. A stalled stream may keep this much of them. */
const KEPT_EVENTS_BYTES = 262_144;

/** What a pass needs from the hub. */
export interface PassHub extends Recipients {
  readonly visibleRevision: number;
  readonly compactedRevision: number;
  readonly slices: TimeSlices;
  readHistory(from: number, to: number): Iterable<KeyChange>;
  cancelCompacted(watcher: Watcher, compactRevision: number): void;
  /** Whether nothing can be sent to a stream now. `Pass.resume` is called when that is over. */
  blockIfFull(stream: HubStream): boolean;
}

/**
 * Watchers that get their events together, in order of revision. A pass is normally at the present, and sends
 * changes as they become visible. If there is too much to do for one turn, it continues in time slices, and
 * reads from history what has become visible since. So the work of a turn has a limit, however many watchers
 * there are.
 */
export class Pass {
  readonly index = new WatcherIndex();
  /** The stream that has this pass for itself; null: several streams share it. */
  readonly owner: HubStream | null;
  /** Streams to be told when the pass is at the present. */
  readonly awaited = new Set<HubStream>();
  readonly #hub: PassHub;
  /** The revision that is read next: all watchers have received everything below. */
  #position: number;
  /** The last revision of the changes that are being sent; 0: none are. */
  #sending = 0;
  /** What is left to do in time slices; null: nothing. */
  #rest: Iterator<undefined, void> | null = null;
  /** The compacted revision at the last read of history. */
  #compactedAtRead = 0;
  /** Always the same function, so that it is scheduled once. */
  readonly #job = (): boolean => this.#step();

  constructor(hub: PassHub, position: number, owner: HubStream | null = null) {
    this.#hub = hub;
    this.#position = position;
    this.owner = owner;
  }

  get position(): number {
    return this.#position;
  }

  /** Whether the watchers have received everything visible. */
  get isPresent(): boolean {
    return this.#rest === null && this.#sending === 0 && this.#position > this.#hub.visibleRevision;
  }

  /** Whether a watcher can join that needs this revision next: the pass has not read it yet. */
  accepts(next: number): boolean {
    return next >= Math.max(this.#position, this.#sending + 1);
  }

  add(watcher: Watcher): void {
    this.index.add(watcher);
  }

  /** Removes a watcher and updates its `next`. */
  delete(watcher: Watcher): void {
    this.index.delete(watcher);
    watcher.next = Math.max(watcher.next, this.#position);
  }

  /**
   * Sends changes that have just become visible.
   * @param isOver whether the time for this turn is over
   */
  follow(changes: VisibleChanges, revision: number, isOver: () => boolean): void {
    // It will read them from history.
    if (this.#rest !== null) return this.#dropCompacted();
    if (changes.length === 0 || this.index.size === 0) this.#position = revision + 1;
    else if (changes.length > limits.watch_batch_changes) this.#continue(this.toPresent());
    else if (this.owner !== null) {
      // Otherwise every put would be read from history once for each such stream.
      if (isOver() || this.index.watchesAny(changes)) this.#continue(this.toPresent());
      else this.#position = revision + 1;
    } else {
      const all = Array.isArray(changes) ? (changes as KeyChange[]) : [...changes];
      // History is read in portions, and a client whose buffer is full gets no further one.
      if (bytesOfAll(all) > limits.watch_batch_bytes) return this.#continue(this.toPresent());
      const steps = this.#send(all, revision);
      while (steps.next().done !== true) if (isOver()) return this.#continue(steps);
    }
    this.#tellStreams();
  }

  /**
   * A client that does not read stops its pass for any length of time, and the changes that were read keep
   * their values in memory. Once those are compacted, the quota no longer counts them.
   */
  #dropCompacted(): void {
    const compacted = this.#hub.compactedRevision;
    if (this.owner?.blocked !== true || compacted < this.#position || compacted === this.#compactedAtRead)
      return;
    this.#rest?.return?.();
    // Watchers that have received the changes skip them, by their `next`.
    this.#rest = this.toPresent();
    this.#sending = 0;
    this.#reportHeld(0, 0);
  }

  /** Tells the owner how many changes have been read for it. @param bytes the size of their events */
  #reportHeld(count: number, bytes: number): void {
    this.owner?.output.holdChanges?.(count);
    this.owner?.output.keepEvents?.(bytes <= KEPT_EVENTS_BYTES);
  }

  /** Continues to send, if something is left. */
  resume(): void {
    if (this.#rest !== null) this.#hub.slices.add(this.#job);
    else if (this.#position <= this.#hub.visibleRevision) this.#continue(this.toPresent());
  }

  #continue(steps: Iterator<undefined, void>): void {
    this.#rest = steps;
    this.#hub.slices.add(this.#job);
  }

  #step(): boolean {
    const { owner } = this;
    if (this.#rest === null) return false;
    if (owner !== null && (owner.closed || this.#hub.blockIfFull(owner))) return false;
    if (this.#rest.next().done !== true) return true;
    if (this.#position <= this.#hub.visibleRevision) {
      this.#rest = this.toPresent();
      return true;
    }
    this.#rest = null;
    this.#tellStreams();
    return false;
  }

  #tellStreams(): void {
    if (this.awaited.size === 0 || !this.isPresent) return;
    const streams = [...this.awaited];
    this.awaited.clear();
    for (const stream of streams) stream.caughtUp();
  }

  /** Sends everything up to the present, in steps. Watchers may come and go between them. */
  *toPresent(): Generator<undefined, void> {
    const hub = this.#hub;
    while (this.#position <= hub.visibleRevision) {
      if (this.index.size === 0) this.#position = hub.visibleRevision + 1;
      else if (this.#position < hub.compactedRevision) yield* this.#cancelCompacted(hub.compactedRevision);
      else {
        const read = yield* this.#read();
        if (read !== null) yield* this.#send(read.changes, read.end);
        this.#reportHeld(0, 0);
      }
    }
  }

  /**
   * Cancels the watchers whose next changes are compacted. Those at the compacted revision can still be read.
   */
  *#cancelCompacted(compacted: number): Generator<undefined, void> {
    let visited = 0;
    for (const watcher of this.index.watchers()) {
      if (Math.max(watcher.next, this.#position) < compacted) this.#hub.cancelCompacted(watcher, compacted);
      if (++visited % CHANGES_PER_STEP === 0) yield;
    }
    this.#position = compacted;
  }

  /**
   * Reads whole revisions from history. `end` is the last revision they cover.
   * @returns null if they have been compacted meanwhile
   */
  *#read(): Generator<undefined, { changes: KeyChange[]; end: number } | null> {
    const hub = this.#hub;
    let end = hub.visibleRevision;
    this.#compactedAtRead = hub.compactedRevision;
    const changes: KeyChange[] = [];
    let bytes = 0;
    let last = 0;
    for (const change of hub.readHistory(this.#position, end)) {
      const isFull = changes.length >= limits.watch_slice_changes || bytes >= limits.watch_buffer_bytes;
      if (isFull && change.revision !== last) {
        end = last;
        break;
      }
      last = change.revision;
      changes.push(change);
      bytes += encodedBytes(change, true);
      if (changes.length % CHANGES_PER_STEP !== 0) continue;
      this.#reportHeld(changes.length, bytes);
      yield;
      if (hub.compactedRevision > this.#position) return null;
    }
    this.#reportHeld(changes.length, bytes);
    return { changes, end };
  }

  /** @param revision the last that the changes cover */
  *#send(changes: readonly KeyChange[], revision: number): Generator<undefined, void> {
    this.#sending = revision;
    const visited = { watchers: 0 };
    const send = (range: WatchedRange, own: readonly KeyChange[]) =>
      deliver(range, own, revision, limits.watch_message_bytes, this.#hub, visited);
    const changed: WatchedRange[] = [];
    let isGrouped: boolean;
    try {
      isGrouped = yield* this.index.group(changes, changed);
      if (isGrouped) for (const range of changed) yield* send(range, range.changes!);
    } finally {
      // The steps may be dropped before their end.
      for (const range of changed) range.changes = null;
    }
    if (!isGrouped) {
      // There are very many ranges, and memory for the changes of all of them could be without bound.
      for (const range of this.index.ranges) {
        const own: KeyChange[] = [];
        let compared = 0;
        for (const change of changes) {
          const { key } = change.kv;
          if (contains(range, key)) own.push(change);
          if ((compared += weightOf(key)) < CHANGES_COMPARED_PER_STEP) continue;
          compared = 0;
          yield;
        }
        if (own.length > 0) yield* send(range, own);
        yield;
      }
    }
    this.#position = revision + 1;
    this.#sending = 0;
  }
}
