/**
 * Returns the memory that a burst of requests leaves, also if the replica is never idle afterwards
 * (docs/decisions/0005-returning-memory.md).
 *
 * Large values become garbage minutes after they were written, when they are compacted. V8 cannot know that.
 * It waits until the heap has doubled, which takes long under a light load. And what V8 has freed, glibc
 * keeps.
 */
const MIB = 2 ** 20;
/** Growth that counts as a burst. */
const BURST_BYTES = 32 * MIB;
/** Kubernetes compacts a revision within ten minutes. */
const AFTER_BURST_MS = 15 * 60_000;
/** All take as long as the heap is large, so they are rarer with a large heap. */
const COLLECT_INTERVAL_MIN_MS = 30_000;
const TRIM_INTERVAL_MIN_MS = 10_000;
const INTERVAL_MS_PER_MIB = 250;

export interface MemoryActions {
  /** Has V8 collect garbage. */
  readonly collect: () => void;
  /** Has the C library return its free pages. */
  readonly trim: () => void;
  /** Has V8 collect garbage and return its free pages, which takes longer than `collect`. */
  readonly shrink: () => void;
}

export class BurstMemory {
  readonly #used: Burst;
  readonly #unused: Burst;
  readonly #spare: Burst;
  #lowestSpareBytes = Infinity;

  constructor({ collect, trim, shrink }: MemoryActions) {
    this.#used = new Burst(collect, COLLECT_INTERVAL_MIN_MS);
    this.#unused = new Burst(trim, TRIM_INTERVAL_MIN_MS);
    this.#spare = new Burst(shrink, COLLECT_INTERVAL_MIN_MS);
  }

  /**
   * Call it every few seconds.
   * @param isBusy whether the load is still high, so that V8 would soon need its free pages again
   */
  observe(nowMs: number, usage: Omit<NodeJS.MemoryUsage, 'arrayBuffers'>, isBusy: boolean): void {
    const { rss, heapTotal, heapUsed, external } = usage;
    const intervalMs = (heapUsed / MIB) * INTERVAL_MS_PER_MIB;
    this.#used.observe(nowMs, heapUsed + external, intervalMs);
    // glibc's free memory is the part of the resident memory that V8 does not account for. That also shows
    // buffers which came and went between two calls.
    this.#unused.observe(nowMs, rss - heapTotal - external, intervalMs);
    const spareBytes = rss - heapUsed - external;
    this.#lowestSpareBytes = Math.min(this.#lowestSpareBytes, spareBytes);
    // The heap needs room to double until its next collection. More than that is mostly pages that V8 keeps
    // for later: an ordinary collection does not return them.
    const isOversized = spareBytes - this.#lowestSpareBytes > Math.max(heapUsed, 2 * BURST_BYTES);
    // A burst counts from the end of its load, however long that takes.
    if (!(isOversized && isBusy)) this.#spare.observe(nowMs, spareBytes, intervalMs, isOversized);
  }
}

/** Repeats an action after an amount of memory has grown, until it is back or has proven to be needed. */
class Burst {
  readonly #action: () => void;
  readonly #intervalMinMs: number;
  /** The lowest amount: ever, and since the last burst. */
  #lowestBytes = Infinity;
  #recentBytes = Infinity;
  #burstMs = -Infinity;
  #actedMs = -Infinity;

  constructor(action: () => void, intervalMinMs: number) {
    this.#action = action;
    this.#intervalMinMs = intervalMinMs;
  }

  observe(nowMs: number, bytes: number, intervalMs: number, mayAct = true): void {
    this.#lowestBytes = Math.min(this.#lowestBytes, bytes);
    this.#recentBytes = Math.min(this.#recentBytes, bytes);
    if (bytes - this.#recentBytes >= BURST_BYTES) {
      this.#recentBytes = bytes;
      this.#burstMs = nowMs;
    }
    if (bytes - this.#lowestBytes < BURST_BYTES || nowMs - this.#burstMs > AFTER_BURST_MS) return;
    if (!mayAct || nowMs - this.#actedMs < Math.max(this.#intervalMinMs, intervalMs)) return;
    this.#actedMs = nowMs;
    this.#action();
  }
}
