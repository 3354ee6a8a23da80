/** Keeps a limited number of writes in progress, and remembers the first that has failed. */
export class ConcurrentWrites {
  readonly #max: number;
  readonly #writing = new Set<Promise<void>>();
  #failure: unknown = null;

  constructor(max: number) {
    this.#max = max;
  }

  /** Starts a write, as soon as not too many are in progress. @throws the error of an earlier one */
  async start(write: () => Promise<unknown>): Promise<void> {
    while (this.#writing.size >= this.#max) await Promise.race(this.#writing);
    if (this.#failure !== null) await this.flush();
    const done: Promise<void> = write()
      .catch((error: unknown) => (this.#failure ??= error))
      .then(() => void this.#writing.delete(done));
    this.#writing.add(done);
  }

  /** Waits for all writes. @throws the error of the first that has failed */
  async flush(): Promise<void> {
    await Promise.all(this.#writing);
    const failure = this.#failure;
    this.#failure = null;
    if (failure !== null) throw failure;
  }
}
