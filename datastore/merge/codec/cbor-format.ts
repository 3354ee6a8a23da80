/** What both directions of the conversion between CBOR and JSON need (cbor.ts, json-to-cbor.ts). */

/** Bytes as a string, one character each. Such strings are cheap to join, and sort as Go's do. */
export type Latin1 = string;

export const SELF_DESCRIBED: Latin1 = '\xd9\xd9\xf7';
/** The upper three bits of the first byte of an item. */
export const Major = { unsigned: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5 } as const;
export const [FALSE, TRUE, NULL, FLOAT16, FLOAT32, FLOAT64] = [0xf4, 0xf5, 0xf6, 0xf9, 0xfa, 0xfb];
/** In the lower five bits: the argument follows in 1 byte. The next three values mean 2, 4 and 8 bytes. */
export const ARGUMENT_FOLLOWS = 24;

/** IEEE 754 binary16, which Node 22 lacks: a sign, 5 bits of exponent, and 10 bits of fraction. */
export function fromFloat16(bits: number): number {
  const exponent = (bits >> 10) & 0x1f;
  const fraction = bits & 0x3ff;
  if (exponent === 0x1f) return NaN;
  const units = exponent === 0 ? fraction : (0x400 + fraction) * (1 << (exponent - 1));
  return (bits & 0x8000 ? -units : units) / (1 << 24);
}

/** If binary16 cannot hold the value, the result stands for another one. */
export function toFloat16(value: number): number {
  let units = Math.abs(value) * (1 << 24);
  let halvings = 0;
  for (; units >= 0x800; units /= 2) halvings++;
  return (value < 0 || Object.is(value, -0) ? 0x8000 : 0) | (((halvings << 10) + units) & 0x7fff);
}
