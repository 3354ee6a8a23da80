/**
 * Deletion and finalizers when several replicas changed the object. This includes kinds that merge whole,
 * except those marked `light` in the policy. If the deletion was requested on one side, the object waits for
 * the finalizers of all sides, and is deleted once the last one has been removed, as at kube-apiserver.
 */
import { compareStamps, inContext, type Context, type Stamp } from '../../base/stamp.ts';
import type { DecodedObject } from '../codec/types.ts';
import { childPath, Dots, elementPath, isSameChange, sameStamp } from '../dots.ts';
import { isSmaller } from '../numbers.ts';
import { contentKey } from '../shape.ts';
import { equal, itemsAt, list, nodeAt, replaceAt, string, type FieldsNode, type TreeNode } from '../tree.ts';

/** A head that holds an object. */
export interface ObjectHead {
  readonly stamp: Stamp;
  readonly context: Context;
  readonly object: DecodedObject;
  readonly dots: Dots;
}

const FINALIZERS = childPath('metadata', 'finalizers');
const DELETION_TIME = ['metadata', 'deletionTimestamp'] as const;
const GRACE_PERIOD = ['metadata', 'deletionGracePeriodSeconds'] as const;

export const finalizerDot = (dots: Dots, finalizer: TreeNode): Stamp =>
  dots.of(elementPath(FINALIZERS, contentKey(finalizer)));

export const finalizersOf = (tree: FieldsNode): readonly TreeNode[] =>
  itemsAt(tree, 'metadata', 'finalizers');

/**
 * The object of one head, with the finalizers that remain of all heads, and terminating if any head is: a
 * requested deletion cannot be withdrawn.
 * @param heads of one object, `winner` among them
 */
export function withMergedTermination(
  winner: ObjectHead,
  heads: readonly ObjectHead[],
): { readonly tree: FieldsNode; readonly dots: Dots } {
  const remaining = remainingFinalizers(winner, heads);
  const own = finalizersOf(winner.object.tree);
  const unchanged =
    remaining.length === own.length && remaining.every(({ finalizer }, i) => equal(finalizer, own[i]!));
  const merged = remaining.length === 0 ? undefined : list(remaining.map(({ finalizer }) => finalizer));
  const tree = unchanged
    ? winner.object.tree
    : replaceAt(winner.object.tree, ['metadata', 'finalizers'], merged);
  const exceptions = new Map(
    [...winner.dots.exceptions].filter(([path]) => !path.startsWith(`${FINALIZERS}/`)),
  );
  for (const { path, dot } of remaining)
    if (!sameStamp(dot, winner.dots.defaultDot)) exceptions.set(path, dot);
  return {
    tree: withDeletionOfAny(tree, heads),
    dots: new Dots(winner.dots.created, winner.dots.defaultDot, exceptions),
  };
}

/** As in fields.ts: a dot that another head has in its context but no longer carries was removed there. */
function remainingFinalizers(
  winner: ObjectHead,
  heads: readonly ObjectHead[],
): { readonly finalizer: TreeNode; readonly path: string; readonly dot: Stamp }[] {
  const all = new Map<string, { readonly finalizer: TreeNode; readonly holders: ObjectHead[] }>();
  for (const head of [winner, ...heads.filter((other) => other !== winner)]) {
    for (const finalizer of finalizersOf(head.object.tree)) {
      const key = contentKey(finalizer);
      const known = all.get(key);
      if (known === undefined) all.set(key, { finalizer, holders: [head] });
      else if (!known.holders.includes(head)) known.holders.push(head);
    }
  }
  return [...all].flatMap(([key, { finalizer, holders }]) => {
    const path = elementPath(FINALIZERS, key);
    const notRemoved = holders.filter(
      (head) =>
        !heads.some((other) => {
          const dot = head.dots.of(path);
          if (other === head || !inContext(other.context, dot)) return false;
          return (
            !holders.includes(other) || !isSameChange(other.dots.of(path), other.context, dot, head.context)
          );
        }),
    );
    const kept = notRemoved.length === 0 && holders.length === heads.length ? holders : notRemoved;
    const dots = kept.map((head) => head.dots.of(path));
    return dots.length === 0
      ? []
      : [{ finalizer, path, dot: dots.reduce((a, b) => (compareStamps(b, a) > 0 ? b : a)) }];
  });
}

/** Sets the earliest deletion time and the shortest grace period of all heads. */
function withDeletionOfAny(tree: FieldsNode, heads: readonly ObjectHead[]): FieldsNode {
  const times = heads
    .flatMap(({ object }) => nodeAt(object.tree, ...DELETION_TIME) ?? [])
    .flatMap((time) => (time.kind === 'string' ? [time.value] : []));
  if (times.length === 0) return tree;
  const gracePeriods = heads
    .flatMap(({ object }) => nodeAt(object.tree, ...GRACE_PERIOD) ?? [])
    .filter(({ kind }) => kind === 'number');
  // Kubernetes writes times in UTC: their order is that of their text.
  const deleted = replaceAt(tree, DELETION_TIME, string(times.reduce((a, b) => (a < b ? a : b))));
  return gracePeriods.length === 0
    ? deleted
    : replaceAt(
        deleted,
        GRACE_PERIOD,
        gracePeriods.reduce((a, b) => (isSmaller(b, a) ? b : a)),
      );
}

/**
 * Whether the merged object is to be deleted although no head is: the deletion was requested on one side, and
 * the last finalizer removed on another. kube-apiserver deletes an object when it writes such a version, but
 * here none was written, and the object would stay until its next change.
 */
export function isDeletionComplete(tree: FieldsNode, heads: readonly Pick<ObjectHead, 'object'>[]): boolean {
  return isReadyToDelete(tree) && !heads.some(({ object }) => isReadyToDelete(object.tree));
}

function isReadyToDelete(tree: FieldsNode): boolean {
  const gracePeriod = nodeAt(tree, ...GRACE_PERIOD);
  if (nodeAt(tree, ...DELETION_TIME) === undefined) return false;
  if (gracePeriod?.kind === 'number' && Number(gracePeriod.text) > 0) return false;
  // Namespaces have finalizers in their spec, too.
  return finalizersOf(tree).length === 0 && itemsAt(tree, 'spec', 'finalizers').length === 0;
}
