import { limits } from '../../base/limits.ts';
import { KeyMap } from '../keyspace/key-map.ts';
import type { KeyChange } from '../keyspace/types.ts';
import type { Key } from '../../replication/types.ts';
import { IntervalTree } from './interval-tree.ts';
import type { Watcher } from './watcher.ts';

/** All watchers of the same key or range. */
interface WatchedRange {
  readonly start: Key;
  readonly end: Key | null;
  readonly watchers: Set<Watcher>;
}

/** The ranges that have changed, each with its changes in order. */
export type ChangesByRange = ReadonlyMap<WatchedRange, readonly KeyChange[]>;

/**
 * Watchers by what they watch: single keys in a map, ranges in an interval tree, and watchers of the same
 * range in one entry. So the cost of a change depends on the number of different ranges that contain its key,
 * not on the number of watchers.
 */
export class WatcherIndex {
  readonly #keys = new KeyMap<WatchedRange>();
  readonly #intervals = new IntervalTree<WatchedRange>();

  constructor(watchers: readonly Watcher[] = []) {
    for (const watcher of watchers) this.add(watcher);
  }

  get isEmpty(): boolean {
    return this.#rangeCount === 0;
  }

  get #rangeCount(): number {
    return this.#keys.size + this.#intervals.size;
  }

  add(watcher: Watcher): void {
    const { start, end } = watcher;
    let range = this.#rangeOf(watcher);
    if (range === undefined) {
      range = { start, end: end ?? null, watchers: new Set() };
      if (end === undefined) this.#keys.set(start, range);
      else this.#intervals.add(range);
    }
    range.watchers.add(watcher);
  }

  delete(watcher: Watcher): void {
    const range = this.#rangeOf(watcher);
    if (range?.watchers.delete(watcher) !== true) throw new Error('watcher is not in this index');
    if (range.watchers.size > 0) return;
    if (watcher.end === undefined) this.#keys.delete(range.start);
    else this.#intervals.delete(range);
  }

  #rangeOf({ start, end }: Watcher): WatchedRange | undefined {
    return end === undefined ? this.#keys.get(start) : this.#intervals.get(start, end);
  }

  /** @returns null if there are several ranges, and more than `watch_pairs` pairs of a change and a range */
  group(changes: readonly KeyChange[]): ChangesByRange | null {
    const groups = new Map<WatchedRange, KeyChange[]>();
    let pairsLeft = this.#rangeCount > 1 ? limits.watch_pairs : Infinity;
    for (const change of changes) {
      const { key } = change.kv;
      const add = (range: WatchedRange): boolean => {
        const own = groups.get(range);
        if (own === undefined) groups.set(range, [change]);
        else own.push(change);
        // A long key takes longer to compare.
        pairsLeft -= 1 + (key.length >> 7);
        return pairsLeft < 0;
      };
      const single = this.#keys.get(key);
      if (single !== undefined) add(single);
      this.#intervals.visitContaining(key, add);
      if (pairsLeft < 0) return null;
    }
    return groups;
  }
}
