/**
 * The most entries that any Map or Set had when one was added to it.
 * @param counts whether the addition of this key is of interest
 */
export async function largestTableDuring(
  work: () => Promise<void>,
  counts = (_key: unknown) => true,
): Promise<number> {
  const [set, add] = [Map.prototype.set, Set.prototype.add];
  let largest = 0;
  // Spies of jest would use the Maps that they watch.
  Map.prototype.set = function (key, value) {
    if (counts(key)) largest = Math.max(largest, this.size);
    return set.call(this, key, value);
  };
  Set.prototype.add = function (value) {
    if (counts(value)) largest = Math.max(largest, this.size);
    return add.call(this, value);
  };
  try {
    await work();
  } finally {
    [Map.prototype.set, Set.prototype.add] = [set, add];
  }
  return largest;
}
