/**
 * Controllers compare `metadata.generation` with the generation that they last acted on, and do nothing if it
 * is the same. So a merge that changes what an object asks for must raise it.
 */
import { incremented, isLarger } from '../numbers.ts';
import { equal, fields, nodeAt, number, replaceAt, bool, type FieldsNode, type TreeNode } from '../tree.ts';

const GENERATION = ['metadata', 'generation'];

/**
 * What kube-apiserver raises the generation for: the request to delete, and everything outside `metadata` and
 * `status`, since a custom resource need not have a `spec`.
 */
export const intentOf = (tree: FieldsNode): TreeNode =>
  fields([
    ...[...tree.entries].filter(([name]) => name !== 'metadata' && name !== 'status'),
    ['metadata', bool(nodeAt(tree, 'metadata', 'deletionTimestamp') !== undefined)],
  ]);

/** The rule `rising`: no lower than on any side, and higher than on each side whose intent it changes. */
export function withRisingGeneration(tree: FieldsNode, sides: readonly FieldsNode[]): FieldsNode {
  const intent = intentOf(tree);
  return sides.reduce((merged, side) => {
    const seen = nodeAt(side, ...GENERATION);
    // In protobuf, the kinds that have no generation have 0.
    if (seen?.kind !== 'number' || seen.text === '0') return merged;
    const needed = equal(intentOf(side), intent) ? seen : number(incremented(seen.text));
    const current = nodeAt(merged, ...GENERATION) ?? number('0');
    return isLarger(needed, current) ? replaceAt(merged, GENERATION, needed) : merged;
  }, tree);
}

/** The rule `generation`, which the released policy has: one more if no side has the merged `spec`. */
export function withNewGeneration(tree: FieldsNode, sides: readonly FieldsNode[]): FieldsNode {
  const generation = nodeAt(tree, ...GENERATION);
  const spec = nodeAt(tree, 'spec');
  if (generation?.kind !== 'number' || spec === undefined) return tree;
  const isKnown = sides.some((side) => {
    const other = nodeAt(side, 'spec');
    return other !== undefined && equal(other, spec);
  });
  return isKnown ? tree : replaceAt(tree, GENERATION, number(incremented(generation.text)));
}
