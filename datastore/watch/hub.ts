import { limits } from '../base/limits.ts';
import type { Host, Random } from '../host/host.ts';
import { runAtOnce, TimeSlices } from '../host/time-slices.ts';
import type { VisibleChanges } from '../keyspace/change-feed.ts';
import type { KeyChange } from '../keyspace/types.ts';
import { CatchUp } from './catch-up.ts';
import type { CatchUpHub } from './catch-up.ts';
import { encodedBytes, eventBatches } from './delivery.ts';
import { Pass } from './pass.ts';
import type { CheckRevision, WatchSource } from './source.ts';
import { ServerWatchStream } from './stream.ts';
import type { StreamHub } from './stream.ts';
import type { WatchHub, WatchOutput, WatchStream } from './types.ts';
import { covers } from './watcher.ts';
import type { EventBatch, HubStream, Watcher, WatcherState } from './watcher.ts';

export interface WatchOptions {
  /** As etcd's --watch-progress-notify-interval. Up to a tenth is added at random. */
  readonly progressIntervalMs: number;
  /** Absent: `limits.watch_crowd`. */
  readonly crowd?: number;
  /** The events of one revision must fit into it. Absent: `limits.client_memory_bytes`. */
  readonly clientMemoryBytes?: number;
}
export const defaultWatchOptions: WatchOptions = { progressIntervalMs: 600_000 };

const TOO_LARGE = 'the events of one revision are too large to be sent; list the keys again';

const isLagging = (state: WatcherState): boolean =>
  state === 'catching' || state === 'waiting' || state === 'blocked';

export function createWatchHub(
  host: Pick<Host, 'clock' | 'random'>,
  source: WatchSource,
  checkRevision: CheckRevision,
  options: WatchOptions = defaultWatchOptions,
): WatchHub {
  return new Hub(host, source, checkRevision, options);
}

/**
 * Sends every visible change to every watcher of its key, once and in order.
 *
 * A watcher that keeps up is `synced`: it gets each change as it becomes visible, in a `Pass`. The streams
 * share one, except those with very many watchers. A watcher that is behind reads history (`CatchUp`) until
 * it has reached the present. See `WatcherState` for all states. Whenever a watcher changes its state,
 * `Watcher.next` is brought up to date, so that it neither misses nor repeats an event.
 */
export class Hub implements WatchHub, StreamHub, CatchUpHub {
  readonly checkRevision: CheckRevision;
  readonly slices: TimeSlices;
  readonly random: Random;
  readonly #host: Pick<Host, 'clock' | 'random'>;
  readonly #source: WatchSource;
  readonly #options: WatchOptions;
  /** The pass that the streams share. */
  readonly #shared: Pass;
  /** The passes of streams with very many watchers. */
  readonly #separate = new Map<HubStream, Pass>();
  readonly #catchUp: CatchUp;
  readonly #streams = new Set<HubStream>();
  /** Watchers of closed streams that may still be in the shared pass. */
  readonly #leftovers: Watcher[] = [];
  #watchers = 0;
  #lagging = 0;
  #eventsSent = 0;
  #changesSeen = 0;
  #lastRevision: number;
  #closed = false;

  constructor(
    host: Pick<Host, 'clock' | 'random'>,
    source: WatchSource,
    checkRevision: CheckRevision,
    options: WatchOptions,
  ) {
    this.#host = host;
    this.random = host.random;
    this.#source = source;
    this.checkRevision = checkRevision;
    this.#options = options;
    this.slices = new TimeSlices(host.clock);
    this.#lastRevision = source.visibleRevision;
    this.#shared = new Pass(this, source.visibleRevision + 1);
    this.#catchUp = new CatchUp(this);
    source.onVisible((changes, revision) => this.#fanOut(changes, revision));
  }

  get visibleRevision(): number {
    return this.#source.visibleRevision;
  }
  get compactedRevision(): number {
    return this.#source.compactedRevision;
  }

  get stats(): WatchHub['stats'] {
    let pendingEvents = 0;
    let slowWatchers = this.#lagging;
    for (const stream of this.#streams) {
      if (stream.blocked) pendingEvents += this.#changesSeen - stream.blockedAtChange;
      // Counted by stream, because the shared pass may still have watchers of closed ones.
      if (!this.isPresent(stream)) slowWatchers += stream.active - stream.lagging;
    }
    return {
      watchers: this.#watchers,
      slowWatchers,
      streams: this.#streams.size,
      pendingEvents,
      eventsSent: this.#eventsSent,
    };
  }

  open(output: WatchOutput): WatchStream {
    const stream = new ServerWatchStream(this, output);
    this.#streams.add(stream);
    if (this.#closed) this.#end(stream);
    return stream;
  }

  closeAll(): void {
    this.#closed = true;
    for (const stream of [...this.#streams]) this.#end(stream);
  }

  #end(stream: HubStream): void {
    stream.close();
    stream.output.end();
  }

  /** Starts a watcher whose client has been told its id. A short history is sent at once. */
  start(watcher: Watcher): void {
    const { stream } = watcher;
    // So that they cannot pile up faster than the slices remove them.
    this.#removeLeftover();
    this.#count(stream, 1);
    if (!this.#separate.has(stream) && stream.active > (this.#options.crowd ?? limits.watch_crowd))
      this.#separateStream(stream);
    watcher.state = 'synced';
    if (
      watcher.next <= this.visibleRevision &&
      watcher.next >= this.compactedRevision &&
      !stream.blocked &&
      !this.blockIfFull(stream)
    )
      this.#sendShortHistory(watcher);
    this.place(watcher);
  }

  /** Gives a stream a pass of its own. */
  #separateStream(stream: HubStream): void {
    const pass = new Pass(this, this.#shared.position, stream);
    for (const watcher of stream.watchers.values()) {
      if (watcher.watchedRange === null || watcher.state !== 'synced') continue;
      this.#shared.delete(watcher);
      pass.add(watcher);
    }
    this.#separate.set(stream, pass);
    pass.resume();
  }

  /** The pass that the synced watchers of a stream are in. */
  #passOf(stream: HubStream): Pass {
    return this.#separate.get(stream) ?? this.#shared;
  }

  /** Gives a watcher that is in no pass the state that follows from its stream and its position. */
  place(watcher: Watcher): void {
    const { blocked } = watcher.stream;
    const pass = this.#passOf(watcher.stream);
    if (blocked && pass === this.#shared) this.setState(watcher, 'blocked');
    else if (watcher.next < this.compactedRevision) this.cancelCompacted(watcher, this.compactedRevision);
    else if (pass.accepts(watcher.next)) {
      pass.add(watcher);
      this.setState(watcher, 'synced');
    } else if (blocked) this.setState(watcher, 'blocked');
    else this.#catchUp.add(watcher);
  }

  /** Removes a watcher from the pass that it is in, and updates its `next`. */
  #remove(watcher: Watcher): void {
    if (watcher.state === 'synced') {
      if (watcher.watchedRange !== null) this.#passOf(watcher.stream).delete(watcher);
    } else if (watcher.state === 'catching' || watcher.state === 'waiting') this.#catchUp.remove(watcher);
  }

  /** The client has canceled the watcher. */
  drop(watcher: Watcher): void {
    this.#remove(watcher);
    // An inactive watcher was not counted, a compacted one is no longer counted.
    if (watcher.state !== 'compacted' && watcher.state !== 'inactive') this.#count(watcher.stream, -1);
    this.setState(watcher, 'inactive');
  }

  /** Cancels a watcher as etcd does: with compact_revision, and no revision in the header. */
  cancelCompacted(watcher: Watcher, compactRevision: number, reason = ''): void {
    this.#remove(watcher);
    if (watcher.stream.closed) return;
    // A watcher with a foreign start revision was never started, so it was not counted.
    if (watcher.state !== 'inactive') this.#count(watcher.stream, -1);
    watcher.stream.output.send({
      type: 'canceled',
      watchId: watcher.id,
      reason,
      compactRevision,
      revision: 0,
    });
    this.setState(watcher, 'compacted');
  }

  #count(stream: HubStream, by: number): void {
    stream.active += by;
    this.#watchers += by;
  }

  setState(watcher: Watcher, state: WatcherState): void {
    const { stream } = watcher;
    const was = isLagging(watcher.state);
    const is = isLagging(state);
    if (watcher.state === 'blocked') stream.held.delete(watcher);
    if (state === 'blocked') stream.held.add(watcher);
    watcher.state = state;
    if (was === is) return;
    this.#lagging += is ? 1 : -1;
    stream.lagging += is ? 1 : -1;
    if (stream.lagging === 0) stream.caughtUp();
  }

  isPresent(stream: HubStream): boolean {
    return this.#passOf(stream).isPresent;
  }

  /** Whether all watchers of a stream have received everything visible. If not, it is told when they have. */
  isUpToDate(stream: HubStream): boolean {
    if (stream.lagging > 0) return false;
    const pass = this.#passOf(stream);
    if (!pass.isPresent) pass.awaited.add(stream);
    return pass.isPresent;
  }

  admit(watcher: Watcher): boolean {
    const { stream } = watcher;
    if (stream.closed) return false;
    // Its pass has checked the output.
    if (watcher.state === 'synced' && this.#separate.has(stream)) return true;
    if (!this.blockIfFull(stream)) return true;
    if (watcher.state !== 'blocked') this.#block(watcher);
    return false;
  }

  #block(watcher: Watcher): void {
    this.#remove(watcher);
    this.setState(watcher, 'blocked');
  }

  /** Blocks a stream until its output has drained, if that is full. @returns whether it is blocked */
  blockIfFull(stream: HubStream): boolean {
    if (stream.blocked) return true;
    if (stream.output.bufferedBytes <= limits.watch_buffer_bytes) return false;
    stream.blocked = true;
    stream.blockedAtChange = this.#changesSeen;
    if (!this.#separate.has(stream))
      for (const watcher of stream.watchers.values())
        if (watcher.state !== 'compacted' && watcher.state !== 'inactive') this.#block(watcher);
    stream.output.onDrain(() => this.#unblock(stream));
    return true;
  }

  #unblock(stream: HubStream): void {
    if (stream.closed) return;
    stream.blocked = false;
    this.#separate.get(stream)?.resume();
    const steps = this.#placeHeld(stream);
    if (steps.next().done !== true) this.slices.add(() => steps.next().done !== true);
  }

  *#placeHeld(stream: HubStream): Generator<undefined, void> {
    let placed = 0;
    for (const watcher of stream.held) {
      this.place(watcher);
      if (++placed % 64 !== 0) continue;
      yield;
      if (stream.blocked || stream.closed) return;
    }
  }

  /** Sends changes that have just become visible to the synced watchers. */
  #fanOut(changes: VisibleChanges, revision: number): void {
    if (revision < this.#lastRevision) throw new Error('the visible revision went back');
    this.#lastRevision = revision;
    this.#changesSeen += changes.length;
    if (this.#closed) return;
    const { clock } = this.#host;
    const endMs = clock.monotonicMs() + limits.watch_fan_out_ms;
    const isOver = (): boolean => clock.monotonicMs() > endMs;
    this.#shared.follow(changes, revision, isOver);
    for (const pass of this.#separate.values()) pass.follow(changes, revision, isOver);
  }

  send(watcher: Watcher, batches: readonly EventBatch[]): void {
    // Its client would be disconnected, resume at the same revision, and never get past it.
    const bytesMax = this.#options.clientMemoryBytes ?? limits.client_memory_bytes;
    const tooLarge = batches.find(({ bytes }) => bytes > bytesMax);
    if (tooLarge !== undefined)
      return this.cancelCompacted(watcher, tooLarge.changes.at(-1)!.revision + 1, TOO_LARGE);
    for (const batch of batches) this.#eventsSent += batch.changes.length;
    watcher.stream.sendEvents(watcher, batches);
  }

  /**
   * Sends a new watcher its past events at once if history since its start is short. Most clients resume from
   * a recent revision.
   */
  #sendShortHistory(watcher: Watcher): void {
    const { visibleRevision } = this;
    const found: KeyChange[] = [];
    let seen = 0;
    let bytes = 0;
    for (const change of this.#source.changes(watcher.next, visibleRevision)) {
      if (++seen > limits.watch_short_history) return;
      if (!covers(watcher, change.kv.key)) continue;
      bytes += encodedBytes(change, watcher.prevKv);
      if (bytes > limits.watch_batch_bytes) return;
      found.push(change);
    }
    const batches = runAtOnce(eventBatches(found, watcher, visibleRevision, limits.watch_message_bytes));
    watcher.next = visibleRevision + 1;
    if (batches.length > 0) this.send(watcher, batches);
  }

  readHistory(from: number, to: number): Iterable<KeyChange> {
    return this.#source.changes(from, to);
  }

  /** A stream is closed. Watchers that are behind are dropped when it is their turn (`CatchUp`). */
  forget(stream: HubStream): void {
    this.#streams.delete(stream);
    this.#watchers -= stream.active;
    this.#lagging -= stream.lagging;
    if (this.#separate.delete(stream) || this.#closed) return;
    // In slices, because a client that ends may close a hundred streams in one turn.
    for (const watcher of stream.watchers.values())
      if (watcher.state === 'synced') this.#leftovers.push(watcher);
    if (this.#leftovers.length > 0) this.slices.add(this.#removeLeftover);
  }

  /** @returns whether there are more */
  readonly #removeLeftover = (): boolean => {
    const watcher = this.#leftovers.pop();
    if (watcher !== undefined) this.#remove(watcher);
    return this.#leftovers.length > 0;
  };

  afterProgressInterval(fn: () => void): { cancel(): void } {
    const interval = this.#options.progressIntervalMs;
    return this.#host.clock.after(interval + (this.#host.random.float() * interval) / 10, fn);
  }
}
