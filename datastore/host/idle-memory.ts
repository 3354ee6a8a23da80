/**
 * Returns unused memory to the system (docs/decisions/0005-storage-engine.md). glibc keeps freed memory for
 * later use: a single buffer in use at the end of its heap holds everything before it.
 */
import { performance } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';
import type { RunningService } from '../base/service.ts';
import { adaptHeapGrowth } from './heap.ts';
import { optionalLibcFunction } from './libc.ts';
import { afterAbout } from './timer-grid.ts';
import type { Clock, Timer } from './host.ts';

const PERIOD_MS = 2_000;
/**
 * The replica is idle if it used less than this part of a processor in each of the last IDLE_PERIODS, and its
 * event loop mostly had nothing to do. One that is throttled uses little, too, and V8 would take much of that.
 */
const IDLE_CPU = 0.08;
const IDLE_UTILIZATION = 0.5;
const IDLE_PERIODS = 3;
/** glibc is only asked to return memory when at least this much has become free. */
const IDLE_FREED_BYTES = 2 * 2 ** 20;
const BUSY_FREED_BYTES = 12 * 2 ** 20;

/** Without this flag, V8 takes every Node process for a busy one, and keeps the garbage of the last load. */
const optimizeForSize = (isOn: boolean): void =>
  setFlagsFromString(isOn ? '--optimize-for-size' : '--no-optimize-for-size');

export class IdleMemory implements RunningService {
  readonly #clock: Clock;
  readonly #staysSmall: boolean;
  #timer: Timer;
  #cpu = process.cpuUsage();
  #loop = performance.eventLoopUtilization();
  #quietPeriods = 0;
  #wasBusy = false;
  /** Since glibc was last asked. */
  #leastUnusedBytes = Infinity;

  /** @param staysSmall keeps the heap small under load, too, which costs processor time */
  constructor(clock: Clock, { staysSmall = false } = {}) {
    this.#clock = clock;
    this.#staysSmall = staysSmall;
    if (staysSmall) optimizeForSize(true);
    this.#timer = this.#next();
  }

  stop(): void {
    this.#timer.cancel();
  }

  #next(): Timer {
    return afterAbout(this.#clock, PERIOD_MS, () => {
      try {
        this.#look();
      } catch (error) {
        // Node opens a file in /proc for the size of the process, which fails while no descriptor is free.
        if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
      }
      this.#timer = this.#next();
    });
  }

  #look(): void {
    const { user, system } = process.cpuUsage(this.#cpu);
    this.#cpu = process.cpuUsage();
    const wasIdle = this.#quietPeriods >= IDLE_PERIODS;
    const { utilization } = performance.eventLoopUtilization(this.#loop);
    this.#loop = performance.eventLoopUtilization();
    const isBusy = utilization >= IDLE_UTILIZATION;
    if (isBusy !== this.#wasBusy) adaptHeapGrowth(isBusy);
    this.#wasBusy = isBusy;
    const isQuiet = (user + system) / 1_000 / PERIOD_MS < IDLE_CPU && !isBusy;
    this.#quietPeriods = isQuiet ? this.#quietPeriods + 1 : 0;
    const isIdle = this.#quietPeriods >= IDLE_PERIODS;
    if (isIdle !== wasIdle && !this.#staysSmall) optimizeForSize(isIdle);
    const unused = unusedBytes();
    this.#leastUnusedBytes = Math.min(this.#leastUnusedBytes, unused);
    if (unused - this.#leastUnusedBytes < (isIdle ? IDLE_FREED_BYTES : BUSY_FREED_BYTES)) return;
    returnFreedMemory();
    this.#leastUnusedBytes = unusedBytes();
  }
}

/** The resident memory that V8 does not account for. What glibc keeps is the part of it that changes. */
function unusedBytes(): number {
  const { rss, heapTotal, external } = process.memoryUsage();
  return rss - heapTotal - external;
}

/**
 * Calls glibc's `malloc_trim`, which returns all free pages to the system and takes about 0.15 ms for each
 * MiB. Other C libraries have no such function, and nothing happens.
 */
export function returnFreedMemory(): void {
  optionalLibcFunction('int malloc_trim(size_t)')?.(0);
}
