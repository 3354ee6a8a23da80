import type { Storage } from '../../disk/tables/storage.ts';
import { compareStamps, type LogRecord } from '../types.ts';

interface SortedRun {
  readonly ids: readonly number[];
  at: number;
  /** The record at `at`. */
  next: LogRecord;
}

/**
 * Returns records one at a time in the order of their stamps, merging short sorted runs with a heap. Sorting
 * everything at once would block for as long as there are many. It keeps only their ids.
 */
export class StampOrder {
  readonly #storage: Storage;
  /** A binary heap, ordered by the next record of each run. */
  readonly #heap: SortedRun[] = [];

  constructor(storage: Storage) {
    this.#storage = storage;
  }

  /** Adds a run and sorts it, so it should be short. */
  add(records: readonly LogRecord[]): void {
    if (records.length === 0) return;
    const ids = records.toSorted(compareStamps).map(({ id }) => id);
    this.#heap.push({ ids, at: 0, next: this.#storage.record(ids[0]!) });
    let child = this.#heap.length - 1;
    while (child > 0) {
      const parent = (child - 1) >> 1;
      if (!this.#isLess(child, parent)) break;
      this.#swap(child, parent);
      child = parent;
    }
  }

  next(): LogRecord | undefined {
    const top = this.#heap[0];
    if (top === undefined) return undefined;
    const { next } = top;
    if (++top.at < top.ids.length) top.next = this.#storage.record(top.ids[top.at]!);
    else {
      const last = this.#heap.pop()!;
      if (this.#heap.length > 0) this.#heap[0] = last;
    }
    this.#siftDown();
    return next;
  }

  /** All records that have been added, in no particular order. Only valid before `next`. */
  *all(): Generator<LogRecord, void> {
    for (const { ids } of this.#heap) for (const id of ids) yield this.#storage.record(id);
  }

  /** The records that `next` would return, without taking them. */
  *sorted(): Generator<LogRecord, void> {
    const copy = new StampOrder(this.#storage);
    for (const run of this.#heap) copy.#heap.push({ ...run });
    for (let record = copy.next(); record !== undefined; record = copy.next()) yield record;
  }

  #siftDown(): void {
    for (let parent = 0; ;) {
      let least = parent;
      for (let child = 2 * parent + 1; child <= 2 * parent + 2; child++)
        if (child < this.#heap.length && this.#isLess(child, least)) least = child;
      if (least === parent) return;
      this.#swap(parent, least);
      parent = least;
    }
  }

  #isLess(a: number, b: number): boolean {
    return compareStamps(this.#heap[a]!.next, this.#heap[b]!.next) < 0;
  }

  #swap(a: number, b: number): void {
    const x = this.#heap[a]!;
    this.#heap[a] = this.#heap[b]!;
    this.#heap[b] = x;
  }
}
