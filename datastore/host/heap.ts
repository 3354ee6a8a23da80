import { setFlagsFromString } from 'node:v8';

/**
 * Keeps the heap close to the size of the live objects, for programs whose latency matters little. By default
 * V8 lets a busy heap grow fourfold, and does not count the native memory of certificates and TLS contexts.
 */
export function collectOften(): void {
  setFlagsFromString('--heap-growing-percent=20');
}
