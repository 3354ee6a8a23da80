/**
 * Sends every visible change to every watcher of its key, once and in order. As in etcd
 * (mvcc/watchable_store.go), the watchers are in two groups:
 *
 *     synced   gets each change as it becomes visible (`#fanOut`)
 *     behind   reads history until it has reached the present (catch-up.ts)
 *
 * A watcher is behind if it starts in the past, if its client does not read, or if there is too much to send
 * in one turn or to read from a slow disk. Nothing is queued for it: `Watcher.next` says where it continues.
 */
import { EtcdError, errDamaged } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { Host } from '../../host/host.ts';
import { slicesOf } from '../../host/time-slices.ts';
import { DamagedError } from '../../disk/journal/errors.ts';
import type { VisibleChanges } from '../keyspace/change-feed.ts';
import type { KeyChange } from '../keyspace/types.ts';
import { readWithoutWaiting } from '../../disk/tables/read-ahead.ts';
import { Bursts } from './bursts.ts';
import { CatchUp, type CatchUpHub } from './catch-up.ts';
import { bytesOfAll, deliver, valuesOf } from './delivery.ts';
import type { CheckRevision, WatchSource } from './source.ts';
import { ServerWatchStream, type StreamHub } from './stream.ts';
import type { WatchHub, WatchOutput, WatchStream } from './types.ts';
import { WatcherIndex } from './watcher-index.ts';
import type { EventBatch, HubStream, Watcher, WatcherState } from './watcher.ts';

export interface WatchOptions {
  /** As etcd's --watch-progress-notify-interval. Up to a tenth is added at random. */
  readonly progressIntervalMs: number;
  /** The events of one revision must fit into it. Absent: `limits.client_memory_bytes`. */
  readonly clientMemoryBytes?: number;
}
export const defaultWatchOptions: WatchOptions = { progressIntervalMs: 600_000 };

const TOO_LARGE = 'the events of one revision are too large to be sent; list the keys again';

export function createWatchHub(
  host: Pick<Host, 'clock' | 'random'>,
  source: WatchSource,
  checkRevision: CheckRevision,
  options: WatchOptions = defaultWatchOptions,
): WatchHub {
  return new Hub(host, source, checkRevision, options);
}

const isActive = (state: WatcherState): boolean => state === 'synced' || state === 'behind';

/** @returns null if they are so many or so large that watchers should get them in portions, from history */
function ifFew(visible: VisibleChanges): readonly KeyChange[] | null {
  if (visible.length > limits.watch_batch_changes) return null;
  const changes = [...visible];
  return bytesOfAll(changes) > limits.watch_batch_bytes ? null : changes;
}

class Hub implements WatchHub, StreamHub, CatchUpHub {
  readonly checkRevision: CheckRevision;
  readonly #host: Pick<Host, 'clock' | 'random'>;
  readonly #source: WatchSource;
  readonly #options: WatchOptions;
  readonly #streams = new Set<HubStream>();
  readonly #synced = new WatcherIndex();
  readonly #catchUp: CatchUp;
  readonly #bursts: Bursts;
  #eventsSent = 0;
  #changesSeen = 0;
  /** The synced watchers have received everything up to it. */
  #lastRevision: number;
  #closed = false;

  constructor(
    host: Pick<Host, 'clock' | 'random'>,
    source: WatchSource,
    checkRevision: CheckRevision,
    options: WatchOptions,
  ) {
    this.#host = host;
    this.#source = source;
    this.checkRevision = checkRevision;
    this.#options = options;
    this.#lastRevision = source.visibleRevision;
    this.#catchUp = new CatchUp(this, source, host.clock, slicesOf(host.clock));
    this.#bursts = new Bursts(host.clock);
    source.onVisible((changes, revision) => this.#fanOut(changes, revision));
  }

  get visibleRevision(): number {
    return this.#source.visibleRevision;
  }

  get compactedRevision(): number {
    return this.#source.compactedRevision;
  }

  get stats(): WatchHub['stats'] {
    const stats = { watchers: 0, slowWatchers: 0, pendingEvents: 0 };
    for (const { active, behind, blockedAtChange } of this.#streams) {
      stats.watchers += active;
      stats.slowWatchers += behind.size;
      if (blockedAtChange !== null) stats.pendingEvents += this.#changesSeen - blockedAtChange;
    }
    return { ...stats, streams: this.#streams.size, eventsSent: this.#eventsSent };
  }

  open(output: WatchOutput): WatchStream {
    const stream = new ServerWatchStream(this, output);
    this.#streams.add(stream);
    if (this.#closed) this.closeAll();
    return stream;
  }

  closeAll(): void {
    this.#closed = true;
    this.endStreams();
  }

  endStreams(): void {
    for (const stream of this.#streams) {
      stream.close();
      stream.output.end();
    }
  }

  /** Sends changes that have just become visible to the synced watchers. */
  #fanOut(visible: VisibleChanges, revision: number): void {
    if (revision < this.#lastRevision) throw new Error('the visible revision went back');
    const from = this.#lastRevision + 1;
    this.#lastRevision = revision;
    this.#changesSeen += visible.length;
    if (visible.length === 0 || this.#synced.isEmpty) return;
    const changes = ifFew(visible);
    const all = changes === null ? null : this.#synced.group(changes);
    const [groups, waiting] = all === null ? [null, []] : this.#bursts.divide(all);
    this.#catchUp.postpone(waiting);
    let missed: Watcher[];
    if (groups === null) missed = this.#watchers();
    else if (readWithoutWaiting(valuesOf(groups))) missed = deliver(groups, revision, this, this.#host.clock);
    else missed = [...groups].flatMap(([{ watchers }]) => [...watchers]);
    for (const watcher of missed.concat(waiting)) {
      if (watcher.state !== 'synced') continue;
      watcher.next = Math.max(watcher.next, from);
      this.place(watcher);
    }
  }

  #watchers(): Watcher[] {
    return [...this.#streams].flatMap(({ watchers }) => [...watchers.values()]);
  }

  /** Whether the output of a stream is full. If so, the stream is blocked until it has drained. */
  isFull(stream: HubStream): boolean {
    if (stream.blockedAtChange !== null) return true;
    if (stream.output.bufferedBytes <= limits.watch_buffer_bytes) return false;
    stream.blockedAtChange = this.#changesSeen;
    stream.output.onDrain(() => {
      stream.blockedAtChange = null;
      this.#catchUp.add(stream);
    });
    return true;
  }

  send(watcher: Watcher, batches: readonly EventBatch[]): void {
    // Its client would be disconnected, resume at the same revision, and never get past it.
    const bytesMax = this.#options.clientMemoryBytes ?? limits.client_memory_bytes;
    const tooLarge = batches.find(({ bytes }) => bytes > bytesMax);
    if (tooLarge !== undefined)
      return this.cancelCompacted(watcher, tooLarge.changes.at(-1)!.revision + 1, TOO_LARGE);
    const { id: watchId, prevKv, fragment, stream } = watcher;
    watcher.hadEvents = true;
    for (const { changes, revision, bytes } of batches) {
      try {
        stream.output.send({ type: 'events', watchId, revision, changes, bytes, prevKv, fragment });
      } catch (error) {
        // A value is damaged, or has been compacted and removed. The client can only list the keys again.
        const cause = error instanceof DamagedError ? errDamaged() : error;
        if (!(cause instanceof EtcdError)) throw error;
        return this.cancelCompacted(watcher, changes.at(-1)!.revision + 1, cause.message);
      }
      watcher.resumesAt = changes[changes.length - 1]!.revision + 1;
      this.#eventsSent += changes.length;
    }
  }

  /** Puts a watcher into the group that follows from its `next`, or cancels it if that is compacted. */
  place(watcher: Watcher): void {
    const { compactedRevision, visibleRevision } = this.#source;
    if (watcher.next < compactedRevision) this.cancelCompacted(watcher, compactedRevision);
    else this.#setState(watcher, watcher.next > visibleRevision ? 'synced' : 'behind');
  }

  /** Cancels a watcher as etcd does: with compact_revision, and no revision in the header. */
  cancelCompacted(watcher: Watcher, compactRevision: number, reason = ''): void {
    const { id: watchId, stream } = watcher;
    stream.output.send({ type: 'canceled', watchId, reason, compactRevision, revision: 0 });
    this.#setState(watcher, 'compacted');
  }

  /** The client has canceled the watcher. */
  drop(watcher: Watcher): void {
    this.#setState(watcher, 'inactive');
  }

  /** A stream is closed. */
  forget(stream: HubStream): void {
    this.#streams.delete(stream);
    for (const watcher of stream.watchers.values()) this.drop(watcher);
  }

  /** The only place where a watcher joins or leaves a group. */
  #setState(watcher: Watcher, wanted: WatcherState): void {
    const { stream, state: before } = watcher;
    // Any message may end the call.
    const state = stream.closed ? 'inactive' : wanted;
    if (before === 'synced') this.#synced.delete(watcher);
    else if (before === 'behind') stream.behind.delete(watcher);
    watcher.state = state;
    stream.active += Number(isActive(state)) - Number(isActive(before));
    if (state === 'synced') this.#synced.add(watcher);
    else if (state === 'behind') {
      stream.behind.add(watcher);
      this.#catchUp.add(stream);
    }
    if (before === 'behind') stream.answerProgress();
  }

  afterProgressInterval(fn: () => void): { cancel(): void } {
    const interval = this.#options.progressIntervalMs;
    return this.#host.clock.after(interval + (this.#host.random.float() * interval) / 10, fn);
  }
}
