/** Quantities of Kubernetes (resource.Quantity): `500m`, `1.5Gi`, `1e3`. */

const SUFFIXES: Readonly<Record<string, number>> = {
  n: 1e-9,
  u: 1e-6,
  m: 1e-3,
  '': 1,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  P: 1e15,
  E: 1e18,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  Pi: 2 ** 50,
  Ei: 2 ** 60,
};

/** Returns undefined if the text is not a quantity. */
export function parseQuantity(text: string): number | undefined {
  // Clients choose the text. If digits could match in two places, rejecting it would take quadratic time.
  const match = /^([+-]?(?:\d+(?:\.\d*)?|\.\d+))(?:([eE][+-]?\d+)|([numkMGTPE]|[KMGTPE]i)?)$/.exec(text);
  if (match === null) return undefined;
  return Number(match[1]! + (match[2] ?? '')) * SUFFIXES[match[3] ?? '']!;
}

/** A quantity in whole bytes, rounded up. @throws Error if it is not a quantity */
export function quantityBytes(quantity: string | number): number {
  const value = parseQuantity(String(quantity));
  if (value === undefined) throw new Error(`invalid quantity "${quantity}"`);
  return Math.ceil(value);
}
