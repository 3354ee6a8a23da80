/** A slow read is kept longer, so that the page keeps a large store busy for at most a quarter of the time. */
const PAUSE_FACTOR = 3;

/** Keeps the results of expensive reads for a while, because every open page asks each second. */
export class Recent<T> {
  readonly #results = new Map<string, Promise<T>>();
  readonly #keepMs: number;

  constructor(keepMs: number) {
    this.#keepMs = keepMs;
  }

  get(name: string, read: () => Promise<T>): Promise<T> {
    const known = this.#results.get(name);
    if (known !== undefined) return known;
    const startMs = performance.now();
    const result = read().finally(() => {
      const keepMs = Math.max(this.#keepMs, PAUSE_FACTOR * (performance.now() - startMs));
      setTimeout(() => this.#results.delete(name), keepMs).unref();
    });
    this.#results.set(name, result);
    return result;
  }
}
