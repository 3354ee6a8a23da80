/**
 * Returns unused memory to the system while the replica has little to do, and after bursts (burst-memory.ts).
 *
 * V8 collects garbage when the heap has grown, so an idle process would keep all garbage that the last load
 * has left. And glibc keeps freed memory for later use: a single value in use at the end of its heap holds
 * everything before it.
 */
import { DatabaseSync } from 'node:sqlite';
import { setFlagsFromString } from 'node:v8';
import { measureMemory } from 'node:vm';
import type { RunningService } from '../base/service.ts';
import { afterAbout } from './timer-grid.ts';
import { BurstMemory } from './burst-memory.ts';
import type { Clock, Timer } from './host.ts';

const PERIOD_MS = 2_000;
/** The replica is idle if it used less than this part of a processor in each of the last IDLE_PERIODS. */
const IDLE_CPU = 0.15;
const IDLE_PERIODS = 3;
/** Above this part, a burst may still be going on. */
const BUSY_CPU = 0.6;
/** V8 begins a collection when buffers have grown by 64 MiB since the last one. */
const COLLECTION_TRIGGER_BYTES = 65 * 2 ** 20;
/** glibc is only asked to return memory when at least this much has become free. */
const FREED_BYTES = 4 * 2 ** 20;

export class IdleMemory implements RunningService {
  readonly #clock: Clock;
  readonly #bursts = new BurstMemory({
    collect: collectSoon,
    trim: returnFreedMemory,
    shrink: () => {
      shrinkHeap();
      optimizeForSize(this.#idle);
    },
  });
  #timer: Timer;
  #cpu = process.cpuUsage();
  #quietPeriods = 0;
  #idle = false;
  /** The memory in use when glibc was last asked, or the most since then. */
  #highBytes = Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#timer = this.#next();
  }

  stop(): void {
    this.#timer.cancel();
  }

  #next(): Timer {
    return afterAbout(this.#clock, PERIOD_MS, () => {
      this.#look();
      this.#timer = this.#next();
    });
  }

  #look(): void {
    const { user, system } = process.cpuUsage(this.#cpu);
    this.#cpu = process.cpuUsage();
    const load = (user + system) / 1_000 / PERIOD_MS;
    this.#quietPeriods = load < IDLE_CPU ? this.#quietPeriods + 1 : 0;
    const idle = this.#quietPeriods >= IDLE_PERIODS;
    if (idle !== this.#idle) optimizeForSize(idle);
    this.#idle = idle;
    const usage = process.memoryUsage();
    this.#bursts.observe(this.#clock.monotonicMs(), usage, load > BUSY_CPU);
    const bytes = usage.heapTotal + usage.external;
    this.#highBytes = Math.max(this.#highBytes, bytes);
    if (!idle || this.#highBytes - bytes < FREED_BYTES) return;
    returnFreedMemory();
    this.#highBytes = bytes;
  }
}

/** To measure memory, V8 begins a collection within 20 s. Unlike `gc()`, it marks in small steps. */
function collectSoon(): void {
  measureMemory().catch(() => undefined);
}

/**
 * Begins a collection that marks in small steps and returns V8's free pages. The memory reducer cannot be
 * relied on for that: once it has run, it waits until the heap has become larger than it was then. Node has
 * no call for such a collection, but with this flag a large buffer causes one. The buffer is never written
 * to, so it takes no memory. It is freed at once, because it would otherwise count as the next burst.
 */
function shrinkHeap(): void {
  optimizeForSize(true);
  try {
    Buffer.allocUnsafeSlow(COLLECTION_TRIGGER_BYTES).buffer.transfer(0);
  } catch {
    // The system does not allow overcommitted memory.
  }
}

/**
 * Lets V8's memory reducer work: it marks garbage in small steps while the process is idle. Without this flag
 * it takes every Node process for a busy one.
 */
function optimizeForSize(enabled: boolean): void {
  setFlagsFromString(enabled ? '--optimize-for-size' : '--no-optimize-for-size');
}

/**
 * Calls glibc's `malloc_trim`, which returns all free pages to the system and takes about 0.15 ms for each
 * MiB. Node cannot call functions of a library, but its SQLite can: `malloc_trim` is given as the function
 * that initializes an extension. Its argument is an address, which it takes for the free bytes to keep at the
 * end of the heap. Other C libraries have no such function, and nothing happens.
 */
export function returnFreedMemory(): void {
  const database = new DatabaseSync(':memory:', { allowExtension: true });
  try {
    database.loadExtension('libc.so.6', 'malloc_trim');
  } catch {
    // The result 1 means that memory was returned. SQLite takes it for an error.
  } finally {
    database.close();
  }
}
