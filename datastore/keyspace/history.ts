import type { KeyVersion } from './version.ts';

/** A single array would be copied whenever it is full, which takes up to 50 ms with a million changes. */
const CHUNK_LENGTH = 8_192;

/**
 * All changes that are not compacted, deletions included, in order: watchers read them, and a compaction
 * walks them. A position stays valid when older changes are trimmed, so a slow reader can hold one.
 */
export class ChangeHistory {
  /** All but the last one are full. The last one never is. */
  readonly #chunks: (KeyVersion | undefined)[][] = [[]];
  /** The position of the first item of the first chunk. */
  #base = 0;
  #start = 0;
  #end = 0;

  get start(): number {
    return this.#start;
  }
  get end(): number {
    return this.#end;
  }

  append(version: KeyVersion): void {
    const chunks = this.#chunks;
    if (chunks[chunks.length - 1]!.push(version) === CHUNK_LENGTH) chunks.push([]);
    this.#end++;
  }

  /** Replaces a version of the last revision; null removes it. */
  replaceLast(old: KeyVersion, version: KeyVersion | null): void {
    const chunks = this.#chunks;
    for (let n = chunks.length - 1; n >= 0; n--) {
      const index = chunks[n]!.lastIndexOf(old);
      if (index < 0) continue;
      if (version === null) this.#remove(n, index);
      else chunks[n]![index] = version;
      return;
    }
  }

  at(position: number): KeyVersion {
    const index = position - this.#base;
    return this.#chunks[Math.floor(index / CHUNK_LENGTH)]![index % CHUNK_LENGTH]!;
  }

  /** The position of the first change at or after a revision. */
  position(revision: number): number {
    let low = this.#start;
    let high = this.#end;
    // Nearly all callers ask for the end.
    if (low === high || this.at(high - 1).modRevision < revision) return high;
    while (low < high) {
      const middle = low + ((high - low) >>> 1);
      if (this.at(middle).modRevision < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Removes everything before a position. */
  trim(position: number): void {
    if (position <= this.#start) return;
    const emptied = Math.floor((position - this.#base) / CHUNK_LENGTH);
    this.#chunks.splice(0, emptied);
    this.#base += emptied * CHUNK_LENGTH;
    // Frees these versions now, not with their chunk.
    this.#chunks[0]!.fill(undefined, Math.max(0, this.#start - this.#base), position - this.#base);
    this.#start = position;
  }

  #remove(chunk: number, index: number): void {
    const chunks = this.#chunks;
    chunks[chunk]!.splice(index, 1);
    if (chunks[chunks.length - 1]!.length === 0 && chunk < chunks.length - 1) chunks.pop();
    for (let n = chunk + 1; n < chunks.length; n++) chunks[n - 1]!.push(chunks[n]!.shift());
    this.#end--;
  }
}
