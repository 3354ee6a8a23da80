const empty = Buffer.alloc(0);

/**
 * The bytes that a stream has yet to send. A watch stream can have tens of thousands of small messages
 * waiting, and `Array.shift` would move all the others for each of them.
 */
export class ChunkQueue {
  #chunks: Buffer[] = [];
  /** The index of the first chunk. Those before it have been taken. */
  #first = 0;

  /** The length of the first chunk; 0 if there is none. */
  get nextBytes(): number {
    return this.#chunks[this.#first]?.length ?? 0;
  }

  /** @param chunk not empty */
  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
  }

  /** @param bytes from 1 to `nextBytes` */
  take(bytes: number): Buffer {
    const chunk = this.#chunks[this.#first]!;
    if (bytes < chunk.length) {
      this.#chunks[this.#first] = chunk.subarray(bytes);
      return chunk.subarray(0, bytes);
    }
    this.#chunks[this.#first++] = empty;
    if (2 * this.#first >= this.#chunks.length) {
      this.#chunks = this.#chunks.slice(this.#first);
      this.#first = 0;
    }
    return chunk;
  }

  clear(): void {
    this.#chunks = [];
    this.#first = 0;
  }
}
