import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

/** The memory that this process may use: that of its container if that is limited, or of the machine. */
export function memoryBytes(): number {
  const constrained = process.constrainedMemory();
  return constrained > 0 ? Math.min(constrained, totalmem()) : totalmem();
}

/**
 * The memory that deleted keys may take. A snapshot needs as much again, and the last third is for all else.
 * On a large machine, V8 ends the process earlier, at the limit of its heap.
 */
export const deletionBytes = (): number =>
  Math.min(memoryBytes(), 2 * getHeapStatistics().heap_size_limit) / 3;
