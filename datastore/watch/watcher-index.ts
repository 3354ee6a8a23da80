import { LargeSet } from '../base/large-set.ts';
import { isLongKey, KeyMap } from '../keyspace/key-map.ts';
import type { KeyChange } from '../keyspace/types.ts';
import type { Key } from '../replica/types.ts';
import { IntervalTree } from './interval-tree.ts';
import { releaseKeys } from './watcher.ts';
import type { WatchedRange, Watcher } from './watcher.ts';

/** `group` finds at most this many pairs of a change and a range: it takes a few milliseconds. */
const PAIRS_MAX = 32_768;
/** The search for the ranges of a key costs as much as this many pairs. */
const PAIRS_PER_SEARCH = 32;

/** Comparing this key with a range may take as long as comparing so many short keys. */
export const weightOf = (key: Key): number => 1 + (key.length >> 7);

/**
 * Watchers by what they watch: single keys in a map, ranges in an interval tree, and watchers of the same
 * range in one entry. So the cost of a change depends on the number of different ranges that contain its key,
 * not on the number of watchers.
 */
export class WatcherIndex {
  readonly #keys = KeyMap.large<WatchedRange>();
  readonly #intervals = new IntervalTree<WatchedRange>();
  /** All of both. */
  readonly ranges = new LargeSet<WatchedRange>();
  size = 0;

  add(watcher: Watcher): void {
    const range =
      watcher.end === undefined ? this.#ofKey(watcher.start) : this.#ofRange(watcher.start, watcher.end);
    range.watchers.add(watcher);
    watcher.watchedRange = range;
    this.size++;
  }

  delete(watcher: Watcher): void {
    const range = watcher.watchedRange;
    if (range === null || !range.watchers.delete(watcher)) throw new Error('watcher is not in this index');
    watcher.watchedRange = null;
    this.size--;
    if (range.watchers.size > 0) return;
    this.ranges.delete(range);
    if (range.singleKey) this.#keys.delete(range.start);
    else this.#intervals.delete(range);
    releaseKeys(range);
  }

  /** All watchers. They may come and go meanwhile. */
  *watchers(): IterableIterator<Watcher> {
    for (const range of this.ranges) yield* range.watchers;
  }

  /** Whether any of the changes is in a watched range, or if it would take too long to find out now. */
  watchesAny(changes: Iterable<KeyChange>): boolean {
    let found = false;
    const stop = (): boolean => (found = true);
    let work = 0;
    for (const { kv } of changes) {
      if (isLongKey(kv.key) || (work += PAIRS_PER_SEARCH * weightOf(kv.key)) > PAIRS_MAX) return true;
      this.#intervals.visitContaining(kv.key, stop);
      if (found || this.#keys.get(kv.key) !== undefined) return true;
    }
    return false;
  }

  /**
   * Groups changes by watched range, in order and in steps. A range that is added meanwhile may miss
   * changes, but its watchers start after them.
   * @param changed receives the ranges that have any. The caller must set their `changes` back to null
   * @returns false if it gave up, because there are too many pairs of a change and a range
   */
  *group(changes: Iterable<KeyChange>, changed: WatchedRange[]): Generator<undefined, boolean> {
    let pairsLeft = PAIRS_MAX;
    let work = 0;
    for (const change of changes) {
      const { key } = change.kv;
      const weight = weightOf(key);
      // The ranges of one key are found in one step.
      const tooMany = Math.min(pairsLeft, 1 + PAIRS_MAX / weight);
      const pairs = this.#addToRanges(change, changed, tooMany);
      pairsLeft -= pairs;
      work += (PAIRS_PER_SEARCH + pairs) * weight;
      if (work >= PAIRS_MAX || isLongKey(key)) {
        work = 0;
        yield;
      }
      if (pairs >= tooMany) return false;
    }
    return true;
  }

  /** Adds a change to the ranges that contain its key, and stops at `max`. @returns their number */
  #addToRanges(change: KeyChange, changed: WatchedRange[], max: number): number {
    let count = 0;
    const add = (range: WatchedRange): boolean => {
      if (range.changes === null) {
        range.changes = [change];
        changed.push(range);
      } else range.changes.push(change);
      return ++count >= max;
    };
    const single = this.#keys.get(change.kv.key);
    if (single !== undefined) add(single);
    this.#intervals.visitContaining(change.kv.key, add);
    return count;
  }

  #ofKey(key: Key): WatchedRange {
    let range = this.#keys.get(key);
    if (range === undefined) {
      range = { start: key, end: null, singleKey: true, watchers: new LargeSet(), changes: null };
      this.#keys.set(key, range);
      this.ranges.add(range);
    }
    return range;
  }

  #ofRange(start: Key, end: Key | null): WatchedRange {
    let range = this.#intervals.get(start, end);
    if (range === undefined) {
      range = { start, end, singleKey: false, watchers: new LargeSet(), changes: null };
      this.#intervals.add(range);
      this.ranges.add(range);
    }
    return range;
  }
}
