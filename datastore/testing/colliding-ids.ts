/** IDs that a Map of V8 puts into one bucket. */
const wrap = (n: bigint): bigint => BigInt.asUintN(64, n);

/** Undoes a multiplication by an odd number, modulo 2^64. */
function divide(n: bigint, odd: bigint): bigint {
  let inverse = odd;
  for (let i = 0; i < 5; i++) inverse = wrap(inverse * (2n - odd * inverse));
  return wrap(n * inverse);
}

/** Undoes `n ^= n >> bits`. */
const unshift = (n: bigint, bits: bigint): bigint => (n === 0n ? 0n : n ^ unshift(n >> bits, bits));

/** Runs V8's hash of a bigint backwards, from results whose 30 used bits are zero. */
export function collidingIds(count: number): bigint[] {
  const ids: bigint[] = [];
  for (let n = 1n; ids.length < count; n++) {
    const mixed = divide(unshift(divide(unshift(n << 30n, 22n), 65n), 11n), 21n);
    const id = divide(unshift(mixed, 31n) + 1n, 2n ** 18n - 1n);
    if (id < 2n ** 63n) ids.push(id);
  }
  return ids;
}
