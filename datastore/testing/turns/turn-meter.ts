/** Measures how long the turns of this process's event loop are, in milliseconds of processor time. */
import { PerformanceObserver } from 'node:perf_hooks';
import { nodeClock } from '../../host/node-clock.ts';

export const soon = (): Promise<void> => new Promise((resolve) => nodeClock.soon(resolve));

interface Turn {
  readonly from: number;
  readonly to: number;
  readonly ms: number;
}

/** Records the turns of the event loop while something runs. */
export class TurnMeter {
  #turns: Turn[] = [];
  #running = false;
  #collections: { readonly startTime: number; readonly duration: number }[] = [];

  constructor() {
    new PerformanceObserver((list) => void this.#collections.push(...list.getEntries())).observe({
      entryTypes: ['gc'],
    });
  }

  /** @returns the longest turn without its garbage collections, and the longest with them */
  async measure(run: () => Promise<void>): Promise<{ ms: number; withGcMs: number }> {
    this.#turns = [];
    this.#collections = [];
    this.#running = true;
    this.#look(process.threadCpuUsage(), performance.now());
    await soon();
    await run();
    // What the request has caused may go on after the response.
    for (const end = performance.now() + 300; performance.now() < end;) await soon();
    this.#running = false;
    // Node reports a collection a moment after it has ended.
    await new Promise<void>((resolve) => nodeClock.after(50, resolve));
    let longest = 0;
    let longestWithGc = 0;
    for (const { from, to, ms } of this.#turns) {
      let gcMs = 0;
      for (const { startTime, duration } of this.#collections)
        if (startTime >= from && startTime < to) gcMs += duration;
      // Collections are reported in wall time, which on a busy machine includes waiting for a processor.
      longest = Math.max(longest, ms * Math.max(0, 1 - gcMs / (to - from)));
      longestWithGc = Math.max(longestWithGc, ms);
    }
    return { ms: longest, withGcMs: longestWithGc };
  }

  #look(before: NodeJS.CpuUsage, from: number): void {
    nodeClock.soon(() => {
      const now = process.threadCpuUsage();
      const to = performance.now();
      const ms = (now.user - before.user + now.system - before.system) / 1_000;
      if (ms > 1) this.#turns.push({ from, to, ms });
      if (this.#running) this.#look(now, to);
    });
  }
}
