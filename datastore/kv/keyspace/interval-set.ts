import type { Key } from '../../replication/types.ts';
import type { KeyInterval, KeyRange } from './types.ts';

/** The first key after a range; null if it is open. */
const endOf = ({ start, end }: KeyRange): Key | null =>
  end === undefined ? `${start}\0` : end === '\0' ? null : end;

/** A set of keys, as intervals. It compares as few keys as it can, because they may be very long. */
export class IntervalSet {
  /** Sorted; no two overlap or touch. */
  #intervals: KeyInterval[] = [];

  static of(ranges: readonly KeyRange[]): IntervalSet {
    const set = new IntervalSet();
    const intervals = set.#intervals;
    // In this order, a range can only touch the last interval.
    for (const range of ranges.toSorted((a, b) => (a.start < b.start ? -1 : 1))) {
      const { start } = range;
      const end = endOf(range);
      if (end !== null && start >= end) continue;
      const last = intervals.at(-1);
      if (last?.end === null) break;
      if (last === undefined || last.end < start) intervals.push({ start, end });
      else if (end === null || last.end < end) intervals[intervals.length - 1] = { start: last.start, end };
    }
    return set;
  }

  add(range: KeyRange): void {
    const end = endOf(range);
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

  /** Whether the set has every key of a range. An empty range counts only if the set has its start. */
  covers(range: KeyRange): boolean {
    const interval = this.#intervals[this.#startingUpTo(range.start) - 1];
    if (interval === undefined) return false;
    if (interval.end === null) return true;
    const end = endOf(range);
    return end !== null && end <= interval.end && range.start < interval.end;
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
