import { IdMap } from '../../base/id-map.ts';
import { errCompacted } from '../../base/errors.ts';
import type { KeyRange } from '../keyspace/types.ts';
import type { CheckRevision } from './source.ts';
import type { WatchCreate, WatchOutput, WatchStream } from './types.ts';
import { rangeBytes, type HubStream, type Watcher } from './watcher.ts';

/** What a stream needs from the hub. */
export interface StreamHub {
  readonly checkRevision: CheckRevision;
  readonly visibleRevision: number;
  readonly compactedRevision: number;
  place(watcher: Watcher): void;
  drop(watcher: Watcher): void;
  cancelCompacted(watcher: Watcher, compactRevision: number): void;
  afterProgressInterval(fn: () => void): { cancel(): void };
  forget(stream: HubStream): void;
}

/** etcd's error texts (server/storage/mvcc/watcher.go). */
const EMPTY_RANGE = 'mvcc: watcher range is empty';
const DUPLICATE_ID = 'mvcc: duplicate watch ID provided on the WatchStream';

/** The watch id of messages that concern the whole stream (etcd: clientv3.InvalidWatchID). */
const WHOLE_STREAM = -1n;

/** One Watch RPC: its watchers by id, and the output that they share. */
export class ServerWatchStream implements WatchStream, HubStream {
  readonly output: WatchOutput;
  readonly watchers = new IdMap<Watcher>();
  active = 0;
  readonly behind = new Set<Watcher>();
  blockedAtChange: number | null = null;
  closed = false;
  readonly #hub: StreamHub;
  #nextId = 0n;
  #progressWanted = false;
  /**
   * Watchers that could not start when they were created. A progress request visits only these, and removes
   * those that have started since.
   */
  readonly #unstarted = new Set<Watcher>();
  #progressTimer: { cancel(): void } | null = null;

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
      resumesAt: request.startRevision || this.#hub.visibleRevision,
      state: 'inactive',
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
    if (check === 'ok') this.#hub.place(watcher);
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

  cancelWhere(reasonFor: (range: KeyRange) => string | null): void {
    for (const watcher of this.watchers.values()) {
      const { start, end } = watcher;
      const reason = reasonFor({ start, end: end === null ? '\0' : end });
      if (reason !== null) this.#end(watcher, reason);
    }
  }

  /**
   * Answers when all watchers have received everything visible. If some are behind, the answer comes when
   * they have caught up; etcd then sends none, and clients ask again. As in etcd there is no answer if the
   * stream has no watcher, or has one that starts at a future revision (mvcc/watchable_store.go
   * progressIfSync).
   */
  requestProgress(): void {
    this.#progressWanted = true;
    this.answerProgress();
  }

  answerProgress(): void {
    if (!this.#progressWanted || this.closed || this.behind.size > 0) return;
    this.#progressWanted = false;
    const revision = this.#hub.visibleRevision;
    for (const watcher of this.#unstarted) {
      if (!hasStarted(watcher, revision)) return;
      this.#unstarted.delete(watcher);
    }
    if (this.active > 0) this.output.send({ type: 'progress', watchId: WHOLE_STREAM, revision });
  }

  prepareMove(): boolean {
    const { visibleRevision: revision, compactedRevision } = this.#hub;
    const quiet = [...this.watchers.values()].filter(
      ({ state, resumesAt }) => state === 'synced' && resumesAt < compactedRevision,
    );
    for (const watcher of quiet) {
      watcher.resumesAt = revision;
      this.output.send({ type: 'progress', watchId: watcher.id, revision });
    }
    return quiet.length > 0;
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
    while (this.watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #startProgressTimer(): void {
    if (!this.closed) this.#progressTimer ??= this.#hub.afterProgressInterval(() => this.#periodicProgress());
  }

  /** As in etcd, skips a watcher that has received events since the last time (v3rpc/watch.go sendLoop). */
  #periodicProgress(): void {
    this.#progressTimer = null;
    const revision = this.#hub.visibleRevision;
    for (const watcher of this.watchers.values()) {
      if (!watcher.progressNotify) continue;
      const isIdle = watcher.state === 'synced' && !watcher.hadEvents && watcher.startRevision <= revision;
      if (isIdle && this.blockedAtChange === null)
        this.output.send({ type: 'progress', watchId: watcher.id, revision });
      watcher.hadEvents = false;
      this.#startProgressTimer();
    }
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
