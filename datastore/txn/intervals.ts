import type { KeyInterval, KeyRange } from '../keyspace/types.ts';
import type { Key } from '../replica/types.ts';

/** A set of keys, as intervals. It compares as few keys as it can, because they may be very long. */
export class IntervalSet {
  /** Sorted; no two overlap or touch. */
  #intervals: KeyInterval[] = [];

  add(range: KeyRange): void {
    const end = range.end === undefined ? range.start + '\0' : range.end === '\0' ? null : range.end;
    if (end === null || range.start < end) this.#insert({ start: range.start, end });
  }

  /** Takes the intervals of the other set, which is empty afterwards. */
  moveFrom(other: IntervalSet): void {
    let fewer = other.#intervals;
    other.#intervals = [];
    if (fewer.length > this.#intervals.length) [fewer, this.#intervals] = [this.#intervals, fewer];
    for (const interval of fewer) this.#insert(interval);
  }

  has(key: Key): boolean {
    const interval = this.#intervals[this.#startingUpTo(key) - 1];
    return interval !== undefined && (interval.end === null || key < interval.end);
  }

  #insert({ start, end }: KeyInterval): void {
    const intervals = this.#intervals;
    let from = this.#startingUpTo(start);
    const before = intervals[from - 1];
    if (before !== undefined && (before.end === null || start <= before.end)) {
      start = before.start;
      from--;
    }
    const to = end === null ? intervals.length : this.#startingUpTo(end);
    const lastEnd = to > from ? intervals[to - 1]!.end : end;
    if (end !== null && (lastEnd === null || lastEnd > end)) end = lastEnd;
    intervals.splice(from, to - from, { start, end });
  }

  /** The number of intervals that start at the key or before it. */
  #startingUpTo(key: Key): number {
    let low = 0;
    let high = this.#intervals.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#intervals[middle]!.start <= key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
