/** Makes merged objects valid where that takes less than the loss of a whole write. */
import { compareStamps, type Stamp } from '../../base/stamp.ts';
import { tiesOf, type Tie } from '../validity/ties.ts';
import { isKnownValid } from '../validity/validity.ts';
import { childPath, STABLE_DOT } from '../dots.ts';
import { groupKindOf } from '../policy/compiled-policy.ts';
import { contentKey } from '../shape.ts';
import {
  equal,
  fields,
  isFolded,
  list,
  nodeAt,
  replaceAt,
  string,
  textAt,
  type FieldsNode,
  type TreeNode,
} from '../tree.ts';
import type { Decision } from './decision.ts';
import { finalizersOf, type ObjectHead } from './deletion.ts';

/**
 * What the heads merge to by field, repaired if need be.
 * @param heads the highest stamp first
 * @param decisions of the merge by field. Repairs are added
 * @returns null if it is not known to be valid
 */
export function validated(
  merged: FieldsNode,
  heads: readonly ObjectHead[],
  decisions: Decision[],
): FieldsNode | null {
  const siblings = heads.map(({ object }) => object);
  const current = groupKindOf(siblings[0]!) === 'Service' ? withoutStaleLoadBalancer(merged, heads) : merged;
  const tree = withTiesKept(withOneCascade(current, heads, decisions), heads, decisions);
  return tree !== null && isKnownValid({ ...siblings[0]!, tree }, siblings) ? tree : null;
}

/** kube-apiserver, too, drops the addresses of the load balancer when a Service gets another type. */
function withoutStaleLoadBalancer(service: FieldsNode, heads: readonly ObjectHead[]): FieldsNode {
  const path = ['status', 'loadBalancer', 'ingress'];
  const isLoadBalancer = (tree: FieldsNode): boolean => textAt(tree, 'spec', 'type') === 'LoadBalancer';
  const hasChanged = !isLoadBalancer(service) && heads.some(({ object }) => isLoadBalancer(object.tree));
  return hasChanged && nodeAt(service, ...path) !== undefined ? replaceAt(service, path, undefined) : service;
}

const [ORPHAN, FOREGROUND] = [string('orphan'), string('foregroundDeletion')];

/**
 * An object cannot both orphan its dependents and wait for their deletion. They are orphaned, because that
 * destroys nothing.
 */
export function withOneCascade(
  tree: FieldsNode,
  heads: readonly ObjectHead[],
  decisions: Decision[],
): FieldsNode {
  const has = (object: FieldsNode, wanted: TreeNode): boolean =>
    finalizersOf(object).some((finalizer) => equal(finalizer, wanted));
  if (!has(tree, ORPHAN) || !has(tree, FOREGROUND)) return tree;
  const holderOf = (wanted: TreeNode): Stamp => heads.find(({ object }) => has(object.tree, wanted))!.stamp;
  decisions.push({
    rule: 'unit',
    path: childPath('metadata', 'finalizers'),
    winner: holderOf(ORPHAN),
    loser: holderOf(FOREGROUND),
    lost: contentKey(FOREGROUND),
  });
  const kept = finalizersOf(tree).filter((finalizer) => !equal(finalizer, FOREGROUND));
  return replaceAt(tree, ['metadata', 'finalizers'], list(kept));
}

/**
 * Takes tied fields (validity/ties.ts) that combine several heads from the one that changed them last.
 * @param decisions those about such fields are replaced
 * @returns null if ties overlap and contradict each other, as those of different definitions can
 */
function withTiesKept(
  merged: FieldsNode,
  heads: readonly ObjectHead[],
  decisions: Decision[],
): FieldsNode | null {
  const ties = tiesOf(heads);
  let tree = merged;
  for (const tie of ties) if (!isKept(tie, tree, heads)) tree = fromLatest(tie, tree, heads, decisions);
  return ties.every((tie) => isKept(tie, tree, heads)) ? tree : null;
}

/** The tied fields; undefined if the struct around them is missing, or is one value anyway. */
function valuesOf({ parent, names }: Tie, tree: FieldsNode): FieldsNode | undefined {
  const struct = nodeAt(tree, ...parent);
  if (struct?.kind !== 'fields') return undefined;
  return fields([...struct.entries].filter(([name]) => names.includes(name)));
}

function isKept(tie: Tie, tree: FieldsNode, heads: readonly ObjectHead[]): boolean {
  const merged = valuesOf(tie, tree);
  return (
    merged === undefined ||
    heads.some(({ object }) => {
      const own = valuesOf(tie, object.tree);
      return own !== undefined && equal(own, merged);
    })
  );
}

const isWithin = (path: string, outer: string): boolean => path === outer || path.startsWith(`${outer}/`);

function latestChange({ dots }: ObjectHead, paths: readonly string[]): Stamp {
  let latest = paths.length === 0 ? STABLE_DOT : dots.defaultDot;
  for (const [path, dot] of dots.exceptions)
    if (compareStamps(dot, latest) > 0 && paths.some((outer) => isWithin(path, outer))) latest = dot;
  return latest;
}

function fromLatest(
  tie: Tie,
  merged: FieldsNode,
  heads: readonly ObjectHead[],
  decisions: Decision[],
): FieldsNode {
  const { parent, names } = tie;
  const parentPath = parent.reduce(childPath, '');
  const paths = names.map((name) => childPath(parentPath, name));
  // A controller writes a lost status again, but nobody repeats the edit of a person.
  const edited = paths.filter((path) => path !== 'status');
  const [winner, ...others] = heads
    .flatMap((head) => {
      const values = valuesOf(tie, head.object.tree);
      return values === undefined ? [] : { head, values };
    })
    .sort((a, b) => compareStamps(latestChange(b.head, edited), latestChange(a.head, edited)));
  if (winner === undefined) return merged;
  const remaining = decisions.filter(({ path }) => !paths.some((outer) => isWithin(path, outer)));
  decisions.splice(0, decisions.length, ...remaining);
  for (const { head, values } of others) {
    if (equal(values, winner.values)) continue;
    const lost = names.length === 1 ? nodeAt(values, names[0]!) : values;
    decisions.push({
      rule: 'unit',
      path: names.length === 1 ? paths[0]! : childPath(parentPath, `{${names.join(',')}}`),
      winner: winner.head.stamp,
      loser: head.stamp,
      ...(lost === undefined || isFolded(lost) ? {} : { lost: contentKey(lost) }),
    });
  }
  return names.reduce(
    (tree, name) => replaceAt(tree, [...parent, name], nodeAt(winner.values, name)),
    merged,
  );
}
