/** With a sign, because V8 hashes a text of digits as a number. */
const textOf = (id: bigint): string => (id < 0n ? `${id}` : `+${id}`);

/**
 * A Map by IDs that clients choose, such as those of leases and watchers. V8 hashes a bigint without a
 * secret, so a client could make all IDs collide, and each lookup visit them all. It hashes texts with one.
 */
export class IdMap<V> {
  readonly #map = new Map<string, V>();

  get size(): number {
    return this.#map.size;
  }

  get(id: bigint): V | undefined {
    return this.#map.get(textOf(id));
  }

  has(id: bigint): boolean {
    return this.#map.has(textOf(id));
  }

  set(id: bigint, value: V): void {
    this.#map.set(textOf(id), value);
  }

  delete(id: bigint): boolean {
    return this.#map.delete(textOf(id));
  }

  clear(): void {
    this.#map.clear();
  }

  *keys(): IterableIterator<bigint> {
    for (const text of this.#map.keys()) yield BigInt(text);
  }

  values(): IterableIterator<V> {
    return this.#map.values();
  }

  *[Symbol.iterator](): IterableIterator<[bigint, V]> {
    for (const [text, value] of this.#map) yield [BigInt(text), value];
  }
}
