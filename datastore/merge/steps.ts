/**
 * Work on a large object is written as a generator. Each `yield` ends a step, after which the caller may let
 * other work run. The result does not depend on where the steps end.
 */
export type Steps<T> = Generator<undefined, T>;

/** Tells a loop when it has done enough for one step. */
export class StepCounter {
  readonly #size: number;
  #done = 0;

  /** @param size the work of one step, in any unit */
  constructor(size: number) {
    this.#size = size;
  }

  /** Counts work. @returns whether the step is over, and the next one begins */
  isOverAfter(work: number): boolean {
    this.#done += work;
    if (this.#done < this.#size) return false;
    this.#done = 0;
    return true;
  }
}
