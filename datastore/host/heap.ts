import { setFlagsFromString } from 'node:v8';

/**
 * Collects all garbage once the heap has grown by so much. By default V8 lets a busy heap grow fourfold, and
 * hardly counts the native memory that its garbage holds: buffers, certificates and TLS contexts.
 */
export function limitHeapGrowth(percent: number): void {
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}
