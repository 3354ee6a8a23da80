/**
 * A merge sort in steps, for lists that take long to sort. It is as stable as `Array.sort`.
 * @param comparisons how many are made in one step
 */
export function* sortInSteps<T>(
  items: readonly T[],
  order: (a: T, b: T) => number,
  comparisons = 512,
): Generator<undefined, T[]> {
  const { length } = items;
  let from = [...items];
  // Allocating a long list takes milliseconds, so the two are allocated in different steps.
  if (length > comparisons) yield;
  let to = new Array<T>(length);
  let left = comparisons;
  for (let width = 1; width < length; width *= 2) {
    for (let start = 0; start < length; start += 2 * width) {
      const middle = Math.min(start + width, length);
      const end = Math.min(start + 2 * width, length);
      let a = start;
      let b = middle;
      for (let i = start; i < end; i++) {
        const takeFirst = a < middle && (b >= end || order(from[a]!, from[b]!) <= 0);
        to[i] = from[takeFirst ? a++ : b++]!;
        if (--left > 0) continue;
        left = comparisons;
        yield;
      }
    }
    [from, to] = [to, from];
  }
  return from;
}

/** Fewer texts are sorted in one step. */
const SHORT_LIST = 1_024;

/** The order is that of `Array.sort`. May change `texts`. */
export function* sortTextsInSteps<T extends string>(texts: T[]): Generator<undefined, T[]> {
  if (texts.length < SHORT_LIST) return texts.sort();
  // The caller has just built the list, and copying it takes as long again.
  yield;
  return yield* sortInSteps(texts, (a, b) => (a < b ? -1 : 1));
}
