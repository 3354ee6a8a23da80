/** Compares and counts with the numbers of a tree, which are texts of any size and precision. */
import type { TreeNode } from './tree.ts';

export const INT64_MAX = 2n ** 63n - 1n;
/** The length is limited, because BigInt is slow for very many digits. */
const SHORT_INTEGER = /^-?\d{1,19}$/;

/** As kube-apiserver reads JSON: an int64 if possible, otherwise a float, which may be infinite here. */
export function numericValue(text: string): bigint | number {
  const integer = SHORT_INTEGER.test(text) ? BigInt(text) : null;
  return integer !== null && BigInt.asIntN(64, integer) === integer ? integer : Number(text);
}

/** False unless both are numbers. */
export const isLarger = (a: TreeNode, b: TreeNode): boolean =>
  a.kind === 'number' && b.kind === 'number' && numericValue(a.text) > numericValue(b.text);
export const isSmaller = (a: TreeNode, b: TreeNode): boolean => isLarger(b, a);

/** The next int64; the same text if there is none. */
export function incremented(text: string): string {
  const value = numericValue(text);
  return typeof value === 'bigint' && value < INT64_MAX ? String(value + 1n) : text;
}
