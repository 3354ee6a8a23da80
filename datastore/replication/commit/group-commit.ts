/**
 * Group commit: while a journal write is in progress, everything that is applied waits, and then goes to the
 * journal in one write. When that is on stable storage, first the group and then the callers are told, and
 * the next write starts.
 */
import { markReported } from '../../base/assert.ts';
import type { Clock, Timer } from '../../host/host.ts';
import { DiskFullError, type Address, type Journal } from '../../disk/journal/types.ts';

/** Delays the next write until the returned function is called, but at most `maxMs`. */
export type Pause = (maxMs: number) => () => void;

/** The content of one journal write. */
export interface CommitGroup {
  readonly entries: readonly Uint8Array[];
  /** Called when the entries are on stable storage, before the callers are told. */
  durable(addresses: readonly Address[]): void;
  /** Called after the callers have been told. */
  committed(pause: Pause): void;
}

type Completion = PromiseWithResolvers<void>;

function newCompletion(): Completion {
  const completion = Promise.withResolvers<void>();
  completion.promise.catch(() => {}); // a rejection need not be handled
  return completion;
}

/** Pause before a write to a full disk is tried again. */
const RETRY_MS = 250;

export class GroupCommit {
  readonly #clock: Clock;
  readonly #prepare: () => CommitGroup | null;
  readonly #onFatal: (error: unknown) => void;
  readonly #onDiskFull: () => void;
  #journal: Journal | null = null;
  /** Callers whose entries are in the next group. */
  #next: Completion | null = null;
  /** Callers whose entries are being written. */
  #writing: Completion | null = null;
  #scheduled = false;
  #diskFull = false;
  /** Callers of `untilDiskFull`. */
  readonly #untilFull = new Set<() => void>();
  #retry: Timer | null = null;
  #pauseTimer: Timer | null = null;
  #failure: unknown = null;
  #stopped = false;

  /** @param prepare takes everything that waits and returns it as a group, or null if there is nothing */
  constructor(
    clock: Clock,
    prepare: () => CommitGroup | null,
    onFatal: (error: unknown) => void,
    onDiskFull: () => void = () => {},
  ) {
    this.#clock = clock;
    this.#prepare = prepare;
    this.#onFatal = onFatal;
    this.#onDiskFull = onDiskFull;
  }

  start(journal: Journal): void {
    this.#journal = journal;
    if (this.#next !== null) this.#schedule();
  }

  /**
   * False while the disk is full, nearly full or broken. Callers must then refuse new client writes; writes
   * that have been applied are kept and written later.
   */
  get writable(): boolean {
    return this.#journal !== null && !this.#diskFull && this.#failure === null && !this.#journal.low;
  }

  /** See `Journal`. */
  get tooFullToCopy(): boolean {
    return this.#journal?.tooFullToCopy ?? false;
  }

  /** Requests a commit. The promise, shared by the whole group, resolves when the group is durable. */
  request(): Promise<void> {
    if (this.#failure !== null) return this.#rejected();
    this.#next ??= newCompletion();
    this.#schedule();
    return this.#next.promise;
  }

  /** True if the last write found no space and is being retried. */
  get diskFull(): boolean {
    return this.#diskFull;
  }

  /** @throws unless a commit that is requested now will be written soon */
  checkRunning(): void {
    if (this.#diskFull) throw new DiskFullError();
    if (this.#failure !== null || this.#stopped) throw new Error('the replica has stopped');
  }

  /** True if nothing waits for stable storage. */
  get idle(): boolean {
    return this.#next === null && this.#writing === null;
  }

  /** Resolves when everything requested so far is durable. */
  flushed(): Promise<void> {
    if (this.#failure !== null) return this.#rejected();
    return (this.#next ?? this.#writing)?.promise ?? Promise.resolve();
  }

  /** Waits for `work`, but only until a write waits for space on a full disk. */
  untilDiskFull(work: Promise<void>): Promise<void> {
    // Not a race with one promise for all callers, which would keep them in memory.
    return new Promise((resolve, reject) => {
      if (this.#diskFull) resolve();
      else this.#untilFull.add(resolve);
      void work.then(resolve, reject).then(() => this.#untilFull.delete(resolve));
    });
  }

  /** Stops all writing because of an error, which the callers and `onFatal` receive. */
  fail(error: unknown): void {
    markReported(error);
    if (this.#failure !== null) return;
    this.#failure = error;
    this.#writing?.reject(error);
    this.#next?.reject(error);
    this.#writing = this.#next = null;
    this.#onFatal(error);
  }

  /** The journal is about to be closed. Whatever still waits is not written. */
  stop(): void {
    this.#stopped = true;
    this.#retry?.cancel();
    this.#pauseTimer?.cancel();
  }

  readonly #pause: Pause = (maxMs) => {
    const resume = (): void => {
      if (this.#pauseTimer !== timer) return;
      timer.cancel();
      this.#pauseTimer = null;
      if (this.#next !== null) this.#schedule();
    };
    const timer = (this.#pauseTimer = this.#clock.after(maxMs, resume));
    return resume;
  };

  get #mustWait(): boolean {
    return this.#writing !== null || this.#pauseTimer !== null;
  }

  #rejected(): Promise<void> {
    const rejected = Promise.reject(this.#failure);
    rejected.catch(() => {}); // the rejection need not be handled
    return rejected;
  }

  #schedule(): void {
    if (this.#scheduled || this.#mustWait || this.#journal === null) return;
    this.#scheduled = true;
    // Not at once, so that requests which arrived together form one group.
    this.#clock.soon(() => {
      this.#scheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#mustWait || this.#failure !== null || this.#stopped) return;
    let group: CommitGroup | null;
    const callers = this.#next ?? newCompletion();
    this.#next = null;
    try {
      group = this.#prepare();
    } catch (error) {
      this.#next = callers;
      return this.fail(error);
    }
    if (group === null) return callers.resolve();
    this.#writing = callers;
    this.#write(group);
  }

  #write(group: CommitGroup): void {
    this.#journal!.append(group.entries).then(
      (addresses) => {
        this.#diskFull = false;
        try {
          this.#written(group, addresses);
        } catch (error) {
          this.fail(error);
        }
      },
      (error: unknown) => {
        if (!(error instanceof DiskFullError)) return this.fail(error);
        this.#diskFull = true;
        for (const resolve of this.#untilFull) resolve();
        this.#onDiskFull();
        this.#retry = this.#clock.after(RETRY_MS, () => this.#write(group));
      },
    );
  }

  #written(group: CommitGroup, addresses: readonly Address[]): void {
    if (this.#failure !== null) return;
    const callers = this.#writing!;
    this.#writing = null;
    group.durable(addresses);
    callers.resolve();
    group.committed(this.#pause);
    if (this.#next !== null && !this.#scheduled) this.#flush();
  }
}
