/**
 * Runs a change of the logs and the keyspace in time slices, with other work in between. Nothing else may
 * change them until it is complete. So client writes wait for `pending`, and a caller that cannot wait
 * completes the change at once.
 */
import type { Clock } from '../../host/host.ts';
import { slicesOf } from '../../host/time-slices.ts';
import type { HasTime, TimeSlices } from '../../host/time-slices.ts';
import { assert } from '../assert.ts';

interface ChangeInProgress {
  readonly steps: Iterator<void, unknown>;
  readonly completed: () => void;
  readonly done: PromiseWithResolvers<void>;
  readonly onlyReads: boolean;
}

export class SlicedChange {
  readonly #slices: TimeSlices;
  readonly #failed: (error: unknown) => void;
  #current: ChangeInProgress | null = null;

  /** @param failed called if a step throws. The change cannot be rolled back, so the process must stop */
  constructor(clock: Clock, failed: (error: unknown) => void) {
    this.#slices = slicesOf(clock);
    this.#failed = failed;
  }

  /** Resolves when the change in progress is complete; null if there is none. */
  get pending(): Promise<void> | null {
    return this.#current?.done.promise ?? null;
  }

  /** Whether the logs or the keyspace may hold a part of a change. Then no garbage may be collected. */
  get isPartlyApplied(): boolean {
    return this.#current !== null && !this.#current.onlyReads;
  }

  /** Like `pending`, but null for a change that only reads. */
  get partlyApplied(): Promise<void> | null {
    return this.isPartlyApplied ? this.pending : null;
  }

  /** Begins a change; the first step is done when this returns. Resolves when the change is complete. */
  run(steps: Iterator<void, void>): Promise<void> {
    return this.#begin({ steps, completed: () => {}, done: Promise.withResolvers(), onlyReads: false });
  }

  /**
   * Like `run`, for steps that only read what a write depends on. Garbage is collected meanwhile, which
   * changes no key: such steps may follow each other for as long as clients write. Here, too, an error in a
   * step ends the process; `attemptSteps` prevents that.
   * @param completed called in the turn of the last step, before anybody else can change anything. It may
   *   begin another change
   */
  prepare(steps: Iterator<void, unknown>, completed: () => void): void {
    void this.#begin({ steps, completed, done: Promise.withResolvers(), onlyReads: true });
  }

  #begin(change: ChangeInProgress): Promise<void> {
    assert(this.#current === null, 'there is one change at a time');
    change.done.promise.catch(() => {}); // a rejection need not be handled
    this.#current = change;
    const runSlice = (hasTime: HasTime): void => {
      if (this.#current !== change) return;
      this.#advance(hasTime);
      if (this.#current === change) this.#slices.next(runSlice);
    };
    runSlice(this.#slices.now());
    return change.done.promise;
  }

  /** Completes the change in progress synchronously. */
  finishNow(): void {
    while (this.#current !== null) this.#advance(() => true);
  }

  #advance(hasTime: HasTime): void {
    const { steps, completed, done } = this.#current!;
    try {
      do {
        if (steps.next().done !== true) continue;
        this.#current = null;
        completed();
        return done.resolve();
      } while (hasTime());
    } catch (error) {
      this.#current = null;
      done.reject(error);
      this.#failed(error);
    }
  }
}
