/**
 * Decides by how much the heap may grow before all garbage is collected. By default V8 lets a busy heap grow
 * fourfold, and hardly counts the native memory that its garbage holds: buffers, certificates and TLS contexts.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** Less saves more memory, but costs processor time. */
const BUSY_PERCENT = 100;
/** V8 chooses less than that for a heap with a lower limit, as in a small container, and under a light load. */
const LARGE_HEAP_BYTES = 2 * 2 ** 30;
const V8_CHOOSES = 0;

let isFixed = false;

const setGrowth = (percent: number): void => setFlagsFromString(`--heap-growing-percent=${percent}`);

/** Sets the growth for good, whatever the load. */
export function limitHeapGrowth(percent: number): void {
  isFixed = true;
  setGrowth(percent);
}

/** Call it when the process has become busy, or no longer is. */
export function adaptHeapGrowth(isBusy: boolean): void {
  if (isFixed || getHeapStatistics().heap_size_limit < LARGE_HEAP_BYTES) return;
  setGrowth(isBusy ? BUSY_PERCENT : V8_CHOOSES);
}
