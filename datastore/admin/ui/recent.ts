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
    const result = read().finally(() => setTimeout(() => this.#results.delete(name), this.#keepMs).unref());
    this.#results.set(name, result);
    return result;
  }
}
