/** The course of one simulated run: its time, random numbers and trace, and the failure that ends it. */
import { SimClock } from '../../sim-clock.ts';
import { SimRandom } from '../../sim-random.ts';
import { Violation } from '../checks/violation.ts';
import type { Counters } from '../counters.ts';
import { Trace } from './trace.ts';

export class Timeline {
  readonly random: SimRandom;
  readonly clock = new SimClock(Date.UTC(2027, 0), true);
  readonly counters: Counters;
  readonly trace: Trace;
  /** The error that ended the run; null if there is none. */
  failure: unknown = null;
  readonly #expectedErrors = new WeakSet<Error>();

  /** @param print takes each line of the trace */
  constructor(seed: number, counters: Counters, print: ((line: string) => void) | null) {
    this.random = new SimRandom(seed);
    this.counters = counters;
    this.trace = new Trace(() => this.clock.monotonicMs(), print);
  }

  /** A process has ended with this error, as it should. Everything that waited for it fails with the same. */
  expectError(error: unknown): void {
    if (error instanceof Error) this.#expectedErrors.add(error);
  }

  /** Ends the run with this error, unless the error is expected. */
  fail(error: unknown): void {
    if (error instanceof Error && this.#expectedErrors.has(error)) return;
    // ECRASHED comes from calls of a process that has been killed.
    if (this.failure !== null || (error as { code?: unknown } | null)?.code === 'ECRASHED') return;
    this.failure = error;
    this.trace.add('!', error instanceof Error ? error.message : String(error));
  }

  /** Runs a task in the background. If it rejects, the run fails. */
  background(task: () => Promise<void>): void {
    task().catch((error: unknown) => this.fail(error));
  }

  /** Runs a synchronous task. If it throws, the run fails. */
  guard(task: () => void): void {
    try {
      task();
    } catch (error) {
      this.fail(error);
    }
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.after(ms, resolve));
  }

  /** Lets time pass. Throws as soon as the run fails. */
  async advance(ms: number): Promise<void> {
    const end = this.clock.monotonicMs() + ms;
    while (this.clock.monotonicMs() < end && this.failure === null)
      await this.#step(Math.min(100, end - this.clock.monotonicMs()));
    if (this.failure !== null) throw this.failure;
  }

  /**
   * Lets time pass until `done()` holds.
   * @param problem describes what is wrong if it does not
   * @throws Violation if it does not hold within `withinMs`
   */
  async waitUntil(done: () => boolean, withinMs: number, problem: () => string): Promise<void> {
    const end = this.clock.monotonicMs() + withinMs;
    while (!done()) {
      if (this.clock.monotonicMs() >= end) throw new Violation(`after ${withinMs} ms ${problem()}`);
      await this.advance(100);
    }
  }

  async #step(ms: number): Promise<void> {
    try {
      await this.clock.run(ms);
    } catch (error) {
      this.fail(error);
    }
  }
}
