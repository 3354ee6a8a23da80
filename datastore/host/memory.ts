import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

/** The memory that this process may use: that of its container if that is limited, or of the machine. */
export function memoryBytes(): number {
  const constrained = process.constrainedMemory();
  return constrained > 0 ? Math.min(constrained, totalmem()) : totalmem();
}

/**
 * The memory that kept deletions may take: a third of the heap. When the member returns, they may be copied
 * once, and the last third is for all else. Half of the memory is left for buffers, such as those of
 * snapshots.
 */
export const deletionBytes = (): number =>
  Math.min(memoryBytes() / 2, getHeapStatistics().heap_size_limit) / 3;
