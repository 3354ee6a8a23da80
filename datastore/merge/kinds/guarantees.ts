/**
 * What a merged object keeps of all sides, where rules for single fields cannot say it. A policy names them
 * under `keeps`. They apply whether the object has merged by field or as a whole.
 */
import { compareStamps, type Stamp } from '../../base/stamp.ts';
import { childPath, STABLE_DOT, type Dots } from '../dots.ts';
import type { Decision } from '../resolve/decision.ts';
import { contentKey } from '../shape.ts';
import { EMPTY, equal, nodeAt, replaceAt, string, textAt, type FieldsNode, type TreeNode } from '../tree.ts';
import { withCountedPods } from './job-status.ts';

/** One of the versions of an object that were merged. */
export interface MergedSide {
  readonly stamp: Stamp;
  readonly dots: Dots;
  readonly tree: FieldsNode;
}

export interface MergedTree {
  readonly tree: FieldsNode;
  readonly decisions: readonly Decision[];
}

/** @param sides the highest stamp first */
type Guarantee = (merged: MergedTree, sides: readonly MergedSide[]) => MergedTree;

/** The types of Secret whose keys are of no use without each other. */
const TIED_TYPES = new Set([
  'kubernetes.io/tls',
  'kubernetes.io/basic-auth',
  'kubernetes.io/service-account-token',
  'bootstrap.kubernetes.io/token',
]);

/** Takes a field of the first level from one side, and reports the sides that had changed it otherwise. */
function takenFrom(
  winner: MergedSide,
  field: string,
  losers: readonly MergedSide[],
  merged: MergedTree,
): MergedTree {
  const kept = nodeAt(winner.tree, field);
  const lost = losers.flatMap(({ stamp, tree }): Decision[] => {
    const node = nodeAt(tree, field) ?? EMPTY;
    if (equal(node, kept ?? EMPTY)) return [];
    return [{ rule: 'unit', path: field, winner: winner.stamp, loser: stamp, lost: contentKey(node) }];
  });
  return {
    tree: replaceAt(merged.tree, [field], kept),
    decisions: [...merged.decisions.filter(({ path }) => path.split('/')[0] !== field), ...lost],
  };
}

const tiedKeys: Guarantee = (merged, sides) => {
  const dataOf = ({ tree }: Pick<MergedSide, 'tree'>): TreeNode => nodeAt(tree, 'data') ?? EMPTY;
  if (!TIED_TYPES.has(textAt(merged.tree, 'type'))) return merged;
  if (sides.some((side) => equal(dataOf(side), dataOf(merged)))) return merged;
  const changedAt = (side: MergedSide): Stamp => {
    const data = dataOf(side);
    return [...(data.kind === 'fields' ? data.entries.keys() : [])]
      .map((key) => side.dots.of(childPath('data', key)))
      .reduce((a, b) => (compareStamps(b, a) > 0 ? b : a), STABLE_DOT);
  };
  const latest = sides.reduce((a, b) => (compareStamps(changedAt(b), changedAt(a)) > 0 ? b : a));
  return takenFrom(latest, 'data', sides, merged);
};

/** A kubelet ends a pod that is no longer bound to its node, and the scheduler would start it again. */
const binding: Guarantee = (merged, sides) => {
  const isBound = ({ tree }: Pick<MergedSide, 'tree'>): boolean => textAt(tree, 'spec', 'nodeName') !== '';
  const bound = sides.find(isBound);
  return bound === undefined || isBound(merged) ? merged : takenFrom(bound, 'spec', sides, merged);
};

/** A volume outlives its claim if one side has asked for that, or has given it to another claim. */
const volumeData: Guarantee = (merged, sides) => {
  const policy = ['spec', 'persistentVolumeReclaimPolicy'];
  const claims = new Set(sides.map(({ tree }) => textAt(tree, 'spec', 'claimRef', 'uid')).filter(Boolean));
  return claims.size > 1 || sides.some(({ tree }) => textAt(tree, ...policy) === 'Retain')
    ? { ...merged, tree: replaceAt(merged.tree, policy, string('Retain')) }
    : merged;
};

export const guarantees: Readonly<Record<string, Guarantee>> = {
  'counted-pods': (merged, sides) => ({
    ...merged,
    tree: withCountedPods(
      merged.tree,
      sides.map(({ tree }) => tree),
    ),
  }),
  binding,
  'tied-keys': tiedKeys,
  'volume-data': volumeData,
};
