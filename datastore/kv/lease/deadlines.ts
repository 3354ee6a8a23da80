import type { Lease } from './lease-table.ts';

/**
 * When to check which lease next, as a binary heap by `scheduledAt`. A renewal does not change the heap: when
 * the lease comes up, the caller finds the new deadline and schedules it again.
 */
export class Deadlines {
  readonly #heap: Lease[] = [];

  /** The earliest time; Infinity: no lease is scheduled. */
  get earliest(): number {
    return this.#heap[0]?.scheduledAt ?? Infinity;
  }

  /** Adds a lease, or moves it. */
  schedule(lease: Lease, at: number): void {
    lease.scheduledAt = at;
    this.#place(lease, lease.heapIndex >= 0 ? lease.heapIndex : this.#heap.push(lease) - 1);
  }

  /** Removes the earliest lease; there must be one. */
  pop(): Lease {
    const first = this.#heap[0]!;
    this.remove(first);
    return first;
  }

  remove(lease: Lease): void {
    const { heapIndex } = lease;
    if (heapIndex < 0) return;
    lease.heapIndex = -1;
    const last = this.#heap.pop()!;
    if (last !== lease) this.#place(last, heapIndex);
  }

  /** Moves a lease up or down from position `i` to where it belongs. */
  #place(lease: Lease, i: number): void {
    const heap = this.#heap;
    const takeFrom = (from: number): void => {
      (heap[i] = heap[from]!).heapIndex = i;
      i = from;
    };
    while (i > 0 && heap[(i - 1) >> 1]!.scheduledAt > lease.scheduledAt) takeFrom((i - 1) >> 1);
    for (let child = 2 * i + 1; child < heap.length; child = 2 * i + 1) {
      if (child + 1 < heap.length && heap[child + 1]!.scheduledAt < heap[child]!.scheduledAt) child++;
      if (heap[child]!.scheduledAt >= lease.scheduledAt) break;
      takeFrom(child);
    }
    (heap[i] = lease).heapIndex = i;
  }
}
