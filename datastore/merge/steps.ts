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

const COPIED_BYTES_PER_STEP = 1_048_576;

/** Like `Buffer.concat`. A piece is not divided. */
export function* concatInSteps(pieces: readonly Uint8Array[]): Steps<Buffer> {
  const step = new StepCounter(COPIED_BYTES_PER_STEP);
  const all = Buffer.allocUnsafe(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const piece of pieces) {
    all.set(piece, at);
    at += piece.length;
    if (step.isOverAfter(piece.length)) yield;
  }
  return all;
}
