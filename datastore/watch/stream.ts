import { IdMap } from '../base/id-map.ts';
import { errCompacted } from '../base/errors.ts';
import { LargeSet } from '../base/large-set.ts';
import type { Random } from '../host/host.ts';
import type { TimeSlices } from '../host/time-slices.ts';
import type { KeyRange } from '../keyspace/types.ts';
import type { CheckRevision } from './source.ts';
import type { WatchCreate, WatchOutput, WatchStream } from './types.ts';
import { rangeBytes, releaseKeys } from './watcher.ts';
import type { EventBatch, HubStream, Watcher } from './watcher.ts';

/** After this many watch IDs that are in use, the search for a free one continues somewhere else. */
const IDS_TRIED_IN_ORDER = 1_024;

/** What a stream needs from the hub. */
export interface StreamHub {
  readonly checkRevision: CheckRevision;
  readonly visibleRevision: number;
  readonly slices: TimeSlices;
  readonly random: Random;
  /** Whether the synced watchers of a stream have received everything visible. */
  isPresent(stream: HubStream): boolean;
  /** Whether all watchers of a stream have received everything visible. If not, `caughtUp` follows. */
  isUpToDate(stream: HubStream): boolean;
  start(watcher: Watcher): void;
  drop(watcher: Watcher): void;
  cancelCompacted(watcher: Watcher, compactRevision: number): void;
  afterProgressInterval(fn: () => void): { cancel(): void };
  forget(stream: HubStream): void;
}

/** etcd's error texts (server/storage/mvcc/watcher.go). */
const EMPTY_RANGE = 'mvcc: watcher range is empty';
const DUPLICATE_ID = 'mvcc: duplicate watch ID provided on the WatchStream';

const WATCHERS_PER_STEP = 256;

/** The watch id of messages that concern the whole stream (etcd: clientv3.InvalidWatchID). */
const WHOLE_STREAM = -1n;

/** One Watch RPC: its watchers by id, and the output that they share. */
export class ServerWatchStream implements WatchStream, HubStream {
  readonly output: WatchOutput;
  readonly watchers = IdMap.large<Watcher>();
  active = 0;
  lagging = 0;
  blocked = false;
  readonly held = new LargeSet<Watcher>();
  blockedAtChange = 0;
  closed = false;
  readonly #hub: StreamHub;
  #nextId = 0n;
  #progressWanted = false;
  /**
   * Watchers that could not start when they were created. A progress request visits only these, and removes
   * those that have started since.
   */
  readonly #unstarted = new LargeSet<Watcher>();
  #progressTimer: { cancel(): void } | null = null;
  /** Whether periodic progress needs another round. New watchers set it, because a round may miss them. */
  #needsNextRound = false;

  constructor(hub: StreamHub, output: WatchOutput) {
    this.#hub = hub;
    this.output = output;
  }

  create(request: WatchCreate): void {
    if (this.closed) return;
    // The checks have the order of etcd: revision, range, id (v3rpc/watch.go recvLoop, mvcc/watcher.go
    // Watch).
    if (request.startRevision < 0) return this.#refuse(errCompacted().message);
    const { start, end } = bounds(request.range);
    if (end !== undefined && end !== null && start >= end) return this.#refuse(EMPTY_RANGE);
    const id = this.#claimId(request.watchId);
    if (id === null) return this.#refuse(DUPLICATE_ID);

    const check = request.startRevision > 0 ? this.#hub.checkRevision(request.startRevision) : 'ok';
    const next = request.startRevision > 0 ? request.startRevision : this.#hub.visibleRevision + 1;
    const watcher: Watcher = {
      id,
      stream: this,
      start,
      end,
      noPut: request.noPut,
      noDelete: request.noDelete,
      prevKv: request.prevKv,
      fragment: request.fragment,
      progressNotify: request.progressNotify,
      startRevision: request.startRevision,
      next,
      state: 'inactive',
      watchedRange: null,
      hadEvents: false,
    };
    this.watchers.set(id, watcher);
    this.output.holdRange?.(rangeBytes(watcher));
    if (check !== 'ok' || request.startRevision > this.#hub.visibleRevision) this.#unstarted.add(watcher);
    this.output.send({ type: 'created', watchId: id, revision: this.#hub.visibleRevision });
    if (request.progressNotify) this.#startProgressTimer();
    this.#startOrCancel(watcher, check);
  }

  #startOrCancel(watcher: Watcher, check: ReturnType<CheckRevision>): void {
    if (check === 'ok') this.#hub.start(watcher);
    else if ('refused' in check) this.#end(watcher, check.refused);
    else if ('checkAfter' in check)
      this.#later(watcher, check.checkAfter, () =>
        this.#startOrCancel(watcher, this.#hub.checkRevision(watcher.startRevision)),
      );
    else if (check.answerAfter === undefined) this.#hub.cancelCompacted(watcher, check.compacted);
    else this.#later(watcher, check.answerAfter, () => this.#hub.cancelCompacted(watcher, check.compacted));
  }

  cancel(watchId: bigint): void {
    const watcher = this.watchers.get(watchId);
    if (!this.closed && watcher !== undefined) this.#end(watcher, '');
  }

  *cancelWhere(reasonFor: (range: KeyRange) => string | null): Generator<undefined, void> {
    let checked = 0;
    for (const watcher of this.watchers.values()) {
      const { start, end } = watcher;
      const reason = reasonFor({ start, end: end === null ? '\0' : end });
      if (reason !== null) this.#end(watcher, reason);
      if (++checked % WATCHERS_PER_STEP === 0) yield;
    }
  }

  /**
   * Answers when all watchers have received everything visible. If some are behind, the answer comes when
   * they have caught up; etcd then sends none, and clients ask again. As in etcd there is no answer if the
   * stream has no watcher, or has one that starts at a future revision (mvcc/watchable_store.go
   * progressIfSync).
   */
  requestProgress(): void {
    if (this.closed) return;
    this.#progressWanted = true;
    this.#answerProgress();
  }

  caughtUp(): void {
    this.#answerProgress();
  }

  #answerProgress(): void {
    if (this.#answerStep()) this.#hub.slices.add(this.#answerStep);
  }

  /** Answers a progress request if all watchers have started. @returns whether another step is needed */
  readonly #answerStep = (): boolean => {
    if (!this.#progressWanted || this.closed || !this.#hub.isUpToDate(this)) return false;
    const revision = this.#hub.visibleRevision;
    let left = WATCHERS_PER_STEP;
    for (const watcher of this.#unstarted) {
      if (!hasStarted(watcher, revision)) break;
      if (left-- === 0) return true;
      this.#unstarted.delete(watcher);
    }
    this.#progressWanted = false;
    if (this.#unstarted.size === 0 && this.active > 0)
      this.output.send({ type: 'progress', watchId: WHOLE_STREAM, revision });
    return false;
  };

  sendEvents(watcher: Watcher, batches: readonly EventBatch[]): void {
    watcher.hadEvents = true;
    for (const { changes, revision, bytes } of batches) {
      this.output.send({
        type: 'events',
        watchId: watcher.id,
        revision,
        changes,
        bytes,
        prevKv: watcher.prevKv,
        fragment: watcher.fragment,
      });
    }
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.#progressTimer?.cancel();
    this.#hub.forget(this);
    this.watchers.clear();
  }

  #end(watcher: Watcher, reason: string): void {
    this.watchers.delete(watcher.id);
    this.output.holdRange?.(-rangeBytes(watcher));
    this.#unstarted.delete(watcher);
    this.output.send({
      type: 'canceled',
      watchId: watcher.id,
      reason,
      compactRevision: 0,
      revision: this.#hub.visibleRevision,
    });
    this.#hub.drop(watcher);
    releaseKeys(watcher);
  }

  /** Continues with a watcher that has not started, unless it is canceled in the meantime. */
  #later(watcher: Watcher, when: Promise<void>, then: () => void): void {
    when.then(
      () => {
        if (!this.closed && this.watchers.get(watcher.id) === watcher) then();
      },
      // The journal has failed. That ends the process.
      () => undefined,
    );
  }

  #refuse(reason: string): void {
    this.output.send({ type: 'refused', reason, revision: this.#hub.visibleRevision, watchId: WHOLE_STREAM });
  }

  /** The id for a new watcher; null: the requested one is in use. */
  #claimId(wanted: bigint): bigint | null {
    if (wanted !== 0n) return this.watchers.has(wanted) ? null : wanted;
    for (let tried = 1; this.watchers.has(this.#nextId); tried++)
      this.#nextId += tried % IDS_TRIED_IN_ORDER === 0 ? BigInt(this.#hub.random.uint32()) : 1n;
    return this.#nextId++;
  }

  #startProgressTimer(): void {
    this.#needsNextRound = true;
    this.#progressTimer ??= this.#hub.afterProgressInterval(() => {
      const steps = this.#periodicProgress();
      this.#hub.slices.add(() => steps.next().done !== true);
    });
  }

  /** As in etcd, skips a watcher that has received events since the last time (v3rpc/watch.go sendLoop). */
  *#periodicProgress(): Generator<undefined, void> {
    this.#needsNextRound = false;
    let visited = 0;
    for (const watcher of this.watchers.values()) {
      if (watcher.progressNotify) {
        this.#needsNextRound = true;
        if (!watcher.hadEvents) this.#sendProgress(watcher);
        watcher.hadEvents = false;
      }
      if (++visited % 64 === 0) yield;
    }
    this.#progressTimer = null;
    if (this.#needsNextRound && !this.closed) this.#startProgressTimer();
  }

  #sendProgress({ id, state, startRevision }: Watcher): void {
    const revision = this.#hub.visibleRevision;
    if (state === 'synced' && this.#hub.isPresent(this) && startRevision <= revision)
      this.output.send({ type: 'progress', watchId: id, revision });
  }
}

/**
 * An inactive watcher has not started: it may be waiting to be canceled because of its foreign start
 * revision, and progress would tell the client that it is up to date. A compacted one delays no progress.
 */
const hasStarted = ({ state, startRevision }: Watcher, revision: number): boolean =>
  state === 'compacted' || (state !== 'inactive' && startRevision <= revision);

/**
 * The range of a watch, as in etcd: an empty key is the smallest key, and '\0' as end means all keys from the
 * key on.
 */
function bounds(range: KeyRange): { start: string; end: string | null | undefined } {
  const start = range.start === '' ? '\0' : range.start;
  if (range.end === undefined || range.end === '') return { start, end: undefined };
  return { start, end: range.end === '\0' ? null : range.end };
}
