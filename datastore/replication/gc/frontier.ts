/**
 * Measures the age of the oldest write of this replica that is not stable (protocol rule 9). While all
 * members are connected that is about one round trip. While a member is away it grows, and no deletion can be
 * forgotten.
 */
import type { Clock, Timer } from '../../host/host.ts';
import { afterAbout } from '../../host/timer-grid.ts';
import type { LogId, Stamp } from '../types.ts';

/** Interval between samples of the log's position. */
const STEP_MS = 1_000;
/** Above this number every second sample is dropped, so that they reach back a month. */
const SAMPLES_MAX = 1_024;

export interface FrontierPort {
  readonly log: LogId;
  /** The highest durable Lamport counter of this replica's log. */
  readonly lamport: number;
  isStable(stamp: Stamp): boolean;
}

export class Frontier {
  readonly #clock: Clock;
  readonly #port: FrontierPort;
  #log: LogId;
  /** When this replica's log reached which Lamport counter, oldest first. */
  #samples: { lamport: number; atMs: number }[] = [];
  /** The counter at the last sample. Asking for its stability again takes long in a large cluster. */
  #lamport = 0;
  #timer: Timer | null = null;

  constructor(clock: Clock, port: FrontierPort) {
    this.#clock = clock;
    this.#port = port;
    this.#log = port.log;
  }

  run(): void {
    this.#sample();
    this.#timer = afterAbout(this.#clock, STEP_MS, () => this.run());
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Writes from before the start of the process count from the start. */
  get ageMs(): number {
    this.#dropStable();
    const [first] = this.#samples;
    return first === undefined ? 0 : this.#clock.monotonicMs() - first.atMs;
  }

  #sample(): void {
    const { log, lamport } = this.#port;
    // A new incarnation has begun. Writes of the previous one are not counted.
    if (log !== this.#log) {
      this.#log = log;
      this.#samples = [];
      this.#lamport = 0;
    }
    this.#dropStable();
    if (lamport === this.#lamport) return;
    this.#lamport = lamport;
    if (this.#samples.length === 0 && this.#port.isStable({ log, lamport })) return;
    this.#samples.push({ lamport, atMs: this.#clock.monotonicMs() });
    // Each pair becomes one sample with the later counter and the earlier time, so the age is never
    // understated.
    if (this.#samples.length > SAMPLES_MAX)
      this.#samples = this.#samples.flatMap((sample, i, all) =>
        i % 2 === 0 ? [{ lamport: all[i + 1]?.lamport ?? sample.lamport, atMs: sample.atMs }] : [],
      );
  }

  #dropStable(): void {
    const { log } = this.#port;
    let stable = 0;
    while (
      stable < this.#samples.length &&
      this.#port.isStable({ log, lamport: this.#samples[stable]!.lamport })
    )
      stable++;
    if (stable > 0) this.#samples.splice(0, stable);
  }
}
