/** A Set of this size is copied in about a millisecond. */
const PART_SIZE = 16_384;

/**
 * A Set for hundreds of thousands of objects. A Set copies all its entries at once when it grows or shrinks,
 * so this one consists of several. A lookup asks each of them; `LargeMap` does not, but needs texts as keys.
 *
 * It may change during an iteration: an item that exists all the time is visited once, and an item that is
 * added meanwhile may be missed. Items are in no particular order.
 */
export class LargeSet<T> {
  readonly #first = new Set<T>();
  /** The parts after the first; null: none. Most sets stay small, and an empty array takes memory. */
  #further: Set<T>[] | null = null;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  has(item: T): boolean {
    return this.#first.has(item) || this.#further?.some((part) => part.has(item)) === true;
  }

  add(item: T): void {
    if (this.has(item)) return;
    // Gaps are filled first, so that the number of parts follows from the largest size.
    let part = this.#first.size < PART_SIZE ? this.#first : this.#further?.find(hasRoom);
    if (part === undefined) (this.#further ??= []).push((part = new Set()));
    part.add(item);
    this.#size++;
  }

  delete(item: T): boolean {
    const existed = this.#first.delete(item) || this.#further?.some((part) => part.delete(item)) === true;
    if (existed && --this.#size === 0) this.#further = null;
    return existed;
  }

  /** Faster than an iteration, because V8 copies a plain Set at once. */
  toArray(): T[] {
    return [...this.#first].concat(...(this.#further ?? []).map((part) => [...part]));
  }

  [Symbol.iterator](): Iterator<T> {
    return this.#further === null ? this.#first.values() : itemsOf([this.#first, ...this.#further]);
  }
}

const hasRoom = (part: ReadonlySet<unknown>): boolean => part.size < PART_SIZE;

function* itemsOf<T>(parts: readonly Set<T>[]): Iterator<T> {
  for (const part of parts) yield* part;
}
