/**
 * The one scheduler for long work. Each turn of the event loop has one slice of `limits.slice_ms`, and those
 * who wait get it in the order in which they asked.
 */
import { limits } from '../base/limits.ts';
import type { Clock } from './host.ts';

type SliceClock = Pick<Clock, 'soon' | 'monotonicMs'>;

/** Whether the slice has time left. */
export type HasTime = () => boolean;

/** Called between the steps of an async job. Returns a promise if the job must wait for a slice. */
export type Pause = () => Promise<void> | undefined;

/**
 * One step of a job, usually of less than a millisecond. It must not throw.
 * @returns whether the job continues; if it waits for something, it is added again later
 */
export type Step = () => boolean;

const schedulers = new WeakMap<SliceClock, TimeSlices>();

/** The scheduler of a host. It belongs to the clock, which stands for the event loop. */
export function slicesOf(clock: SliceClock): TimeSlices {
  let slices = schedulers.get(clock);
  if (slices === undefined) schedulers.set(clock, (slices = new TimeSlices(clock)));
  return slices;
}

export type { TimeSlices };

class TimeSlices {
  readonly #clock: SliceClock;
  readonly #waiting: ((hasTime: HasTime) => void)[] = [];
  #isTurnScheduled = false;
  /** Jobs in steps share a slice and alternate, so that a short one ends soon, however many there are. */
  readonly #jobs = new Set<Step>();
  #areJobsQueued = false;

  constructor(clock: SliceClock) {
    this.#clock = clock;
  }

  /** Begins a slice in this turn, for work that a request or a timer has just caused. */
  now(): HasTime {
    const endMs = this.#clock.monotonicMs() + limits.slice_ms;
    return () => this.#clock.monotonicMs() < endMs;
  }

  /** Gives `work` the slice of a later turn. */
  next(work: (hasTime: HasTime) => void): void {
    this.#waiting.push(work);
    this.#scheduleTurn();
  }

  /** For an async job, whose first slice begins now. */
  pauses(): Pause {
    let hasTime = this.now();
    return () => {
      if (hasTime()) return undefined;
      return new Promise((resolve) =>
        this.next((slice) => {
          hasTime = slice;
          resolve();
        }),
      );
    };
  }

  /** Starts a job in steps, in a later turn. */
  add(step: Step): void {
    this.#jobs.add(step);
    this.#queueJobs();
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

  #scheduleTurn(): void {
    if (this.#isTurnScheduled || this.#waiting.length === 0) return;
    this.#isTurnScheduled = true;
    this.#clock.soon(() => {
      const work = this.#waiting.shift()!;
      this.#isTurnScheduled = false;
      try {
        work(this.now());
      } finally {
        this.#scheduleTurn();
      }
    });
  }

  #queueJobs(): void {
    if (this.#areJobsQueued || this.#jobs.size === 0) return;
    this.#areJobsQueued = true;
    this.next((hasTime) => {
      // A job that continues is added at the end of the set, and the loop comes to it again.
      for (const step of this.#jobs) {
        this.#jobs.delete(step);
        if (step()) this.#jobs.add(step);
        if (!hasTime()) break;
      }
      this.#areJobsQueued = false;
      this.#queueJobs();
    });
  }
}

/** Runs a generator to its end at once, for jobs that are known to be short. */
export function runAtOnce<T>(steps: Iterator<unknown, T>): T {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}
