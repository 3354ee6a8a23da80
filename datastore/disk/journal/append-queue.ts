/** The appends that wait for the next write to the journal. */
import { recordBytes } from './format.ts';
import type { Address } from './types.ts';

export interface PendingAppend {
  readonly entries: readonly Uint8Array[];
  readonly bytes: number;
  readonly sinceMs: number;
  readonly resolve: (addresses: readonly Address[]) => void;
  readonly reject: (error: Error) => void;
}

export class AppendQueue {
  readonly #batchBytes: number;
  #appends: PendingAppend[] = [];

  /** @param batchBytes the size of a batch, unless a single append is larger */
  constructor(batchBytes: number) {
    this.#batchBytes = batchBytes;
  }

  /** Resolves when the entries have been written. */
  add(entries: readonly Uint8Array[], sinceMs: number): Promise<readonly Address[]> {
    return new Promise((resolve, reject) => {
      this.#appends.push({ entries, bytes: recordBytes(entries), sinceMs, resolve, reject });
    });
  }

  /** Removes the appends that are written together next. */
  takeBatch(): PendingAppend[] {
    let bytes = 0;
    let count = 0;
    for (const append of this.#appends) {
      bytes += append.bytes;
      if (count > 0 && bytes > this.#batchBytes) break;
      count++;
    }
    if (count < this.#appends.length) return this.#appends.splice(0, count);
    const all = this.#appends;
    this.#appends = [];
    return all;
  }

  rejectAll(error: Error): void {
    for (const { reject } of this.#appends.splice(0)) reject(error);
  }
}
