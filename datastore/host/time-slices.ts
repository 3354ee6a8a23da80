/**
 * Runs long jobs in steps between other work. All jobs of one `TimeSlices` together take at most
 * `limits.slice_ms` of each turn of the event loop. They take turns, so that a short job ends soon.
 */
import { limits } from '../base/limits.ts';
import type { Clock } from './host.ts';

/**
 * One step of a job, of less than a millisecond. It must not throw.
 * @returns whether the job continues; if it waits for something, it is added again later
 */
export type Step = () => boolean;

export class TimeSlices {
  readonly #clock: Pick<Clock, 'soon' | 'monotonicMs'>;
  readonly #jobs = new Set<Step>();
  #scheduled = false;

  constructor(clock: Pick<Clock, 'soon' | 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Starts a job in a later turn. */
  add(step: Step): void {
    this.#jobs.add(step);
    this.#schedule();
  }

  /** Runs a generator to its end. Each `yield` ends a step. */
  run<T>(steps: Iterator<undefined, T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.add(() => {
        try {
          const next = steps.next();
          if (next.done === true) resolve(next.value);
          return next.done !== true;
        } catch (error) {
          reject(error as Error);
          return false;
        }
      });
    });
  }

  /** Calls `job` as one step in a later turn. */
  later<T>(job: () => T): Promise<T> {
    return this.run({ next: () => ({ done: true, value: job() }) });
  }

  /** As `run`, but the first step is done at once. What ends with it needs no promise. */
  begin<T>(steps: Iterator<undefined, T>): T | Promise<T> {
    const first = steps.next();
    return first.done === true ? first.value : this.run(steps);
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#clock.soon(() => {
      this.#scheduled = false;
      this.#slice();
      if (this.#jobs.size > 0) this.#schedule();
    });
  }

  #slice(): void {
    const endMs = this.#clock.monotonicMs() + limits.slice_ms;
    // A job that continues is added at the end of the set, and the loop comes to it again.
    for (const step of this.#jobs) {
      this.#jobs.delete(step);
      if (step()) this.#jobs.add(step);
      if (this.#clock.monotonicMs() >= endMs) return;
    }
  }
}

/** Runs a generator to its end at once, for jobs that are known to be short. */
export function runAtOnce<T>(steps: Iterator<undefined, T>): T {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}

/** Runs steps that may fail, and reports the outcome. */
export function* attemptSteps<R>(
  steps: Iterator<undefined, R>,
  succeeded: (result: R) => void,
  failed: (error: Error) => void,
): Generator<undefined, void> {
  try {
    for (;;) {
      const next = steps.next();
      if (next.done === true) return succeeded(next.value);
      yield;
    }
  } catch (error) {
    failed(error as Error);
  }
}
