/**
 * Brings the watchers that are behind up to the present, in time slices. The streams take turns. A step reads
 * one portion of history for the watcher that has waited longest, and sends it also to others that need it.
 */
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import type { TimeSlices } from '../../host/time-slices.ts';
import type { KeyChange } from '../keyspace/types.ts';
import { readAhead } from '../../disk/tables/read-ahead.ts';
import { deliver, encodedBytes, valuesOf, type Recipients } from './delivery.ts';
import type { WatchSource } from './source.ts';
import { WatcherIndex, type ChangesByRange } from './watcher-index.ts';
import { covers, wants, type HubStream, type Watcher } from './watcher.ts';

/** What `CatchUp` needs from the hub. */
export interface CatchUpHub extends Recipients {
  place(watcher: Watcher): void;
}

export class CatchUp {
  readonly #hub: CatchUpHub;
  readonly #source: WatchSource;
  readonly #clock: Clock;
  readonly #slices: TimeSlices;
  /** Streams that may have watchers behind, in the order of their turns. */
  readonly #streams = new Set<HubStream>();
  /** Streams whose portion waits for the disk, or for more events. The others go on meanwhile. */
  readonly #waiting = new Set<HubStream>();

  constructor(hub: CatchUpHub, source: WatchSource, clock: Clock, slices: TimeSlices) {
    this.#hub = hub;
    this.#source = source;
    this.#clock = clock;
    this.#slices = slices;
  }

  /** A watcher of this stream has fallen behind, or its output has drained. */
  add(stream: HubStream): void {
    this.#streams.add(stream);
    this.#slices.add(this.#step);
  }

  /** These watchers are about to fall behind, and should stay there for a moment (bursts.ts). */
  postpone(watchers: readonly Watcher[]): void {
    if (watchers.length === 0) return;
    // Others on a stream that have to catch up must not be held back.
    const streams = [...new Set(watchers.map(({ stream }) => stream))].filter(
      (stream) => stream.behind.size === 0 && !this.#waiting.has(stream),
    );
    for (const stream of streams) this.#waiting.add(stream);
    this.#clock.after(limits.watch_burst_ms, () => {
      for (const stream of streams) {
        this.#waiting.delete(stream);
        this.add(stream);
      }
    });
  }

  readonly #step = (): boolean => {
    const [stream] = this.#streams;
    if (stream === undefined) return false;
    this.#streams.delete(stream);
    const [first] = stream.behind;
    if (first === undefined || this.#waiting.has(stream) || this.#hub.isFull(stream)) return true;
    this.#streams.add(stream);
    if (first.next < this.#source.compactedRevision) this.#hub.place(first);
    else this.#sendPortion(first);
    return true;
  };

  #sendPortion(first: Watcher): void {
    const { changes, end } = this.#read(first);
    let watchers = this.#withOthers(first, end);
    let groups = new WatcherIndex(watchers).group(changes);
    if (groups === null) {
      watchers = [first];
      groups = new WatcherIndex(watchers).group(changes)!;
    }
    const reading = readAhead(valuesOf(groups));
    if (reading === undefined) return this.#deliver(watchers, groups, end);
    const { stream } = first;
    this.#waiting.add(stream);
    void reading.then(() => {
      this.#waiting.delete(stream);
      this.add(stream);
      // Some may have been canceled, or served with the portion of another stream.
      const left = watchers.filter(({ state, next }) => state === 'behind' && next <= end);
      this.#deliver(left, new WatcherIndex(left).group(changes)!, end);
    });
  }

  #deliver(watchers: readonly Watcher[], groups: ChangesByRange, end: number): void {
    const missed = new Set(deliver(groups, end, this.#hub, this.#clock));
    for (const watcher of watchers) {
      if (watcher.state !== 'behind' || missed.has(watcher)) continue;
      watcher.next = end + 1;
      this.#hub.place(watcher);
    }
  }

  /**
   * Reads whole revisions from history, until they fill the watcher's buffer or are too much for others.
   * `end` is the last revision that they cover.
   */
  #read(watcher: Watcher): { changes: KeyChange[]; end: number } {
    const { visibleRevision } = this.#source;
    const changes: KeyChange[] = [];
    let bytes = 0;
    let ownBytes = 0;
    let last = 0;
    for (const change of this.#source.changes(watcher.next, visibleRevision)) {
      const isFull =
        changes.length >= limits.watch_slice_changes ||
        ownBytes >= limits.watch_buffer_bytes ||
        bytes >= limits.watch_batch_bytes;
      if (isFull && change.revision !== last) return { changes, end: last };
      last = change.revision;
      changes.push(change);
      bytes += encodedBytes(change, true);
      if (covers(watcher, change.kv.key) && wants(watcher, change))
        ownBytes += encodedBytes(change, watcher.prevKv);
    }
    return { changes, end: visibleRevision };
  }

  /** A watcher, and others that continue between its next revision and `end`. */
  #withOthers(first: Watcher, end: number): Watcher[] {
    const watchers = [first];
    for (const stream of this.#streams) {
      if (stream.blockedAtChange !== null || this.#waiting.has(stream)) continue;
      for (const watcher of stream.behind) {
        if (watchers.length >= limits.watch_slice_watchers) return watchers;
        if (watcher !== first && watcher.next >= first.next && watcher.next <= end) watchers.push(watcher);
      }
    }
    return watchers;
  }
}
