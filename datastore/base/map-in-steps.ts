const ITEMS_PER_STEP = 1_024;

/** `Array.map` in steps, for long lists. */
export function* mapInSteps<T, R>(items: Iterable<T>, map: (item: T) => R): Generator<undefined, R[]> {
  const results: R[] = [];
  for (const item of items) if (results.push(map(item)) % ITEMS_PER_STEP === 0) yield;
  return results;
}
