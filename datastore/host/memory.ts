import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

/** The memory that this process may use: that of its container if that is limited, or of the machine. */
export function memoryBytes(): number {
  const constrained = process.constrainedMemory();
  return constrained > 0 ? Math.min(constrained, totalmem()) : totalmem();
}

/** V8's limit includes the young generation, in which nothing stays, and an empty replica needs some, too. */
const UNUSABLE_HEAP_BYTES = 48 * 1_048_576;

/** The most that clients' requests may take. Keys that a list has collected are on the heap. */
export function clientMemoryBytesMax(): number {
  return Math.floor(Math.min(memoryBytes() / 8, getHeapStatistics().heap_size_limit / 4));
}

/**
 * The memory that kept deletions may take: a third of the usable heap. When the member returns, they may be
 * copied once, and the last third is for all else. Half of the memory is left for buffers, such as those of
 * snapshots.
 */
export function deletionBytes(): number {
  const heapBytes = getHeapStatistics().heap_size_limit;
  return Math.min(memoryBytes() / 2, Math.max(heapBytes - UNUSABLE_HEAP_BYTES, heapBytes / 4)) / 3;
}
