/** Which head wins as a whole: of objects with one name, and of versions that cannot be combined. */
import { compareStamps, inContext, slotOf, type LogId, type Stamp } from '../../base/stamp.ts';
import { preferences } from '../kinds/preferences.ts';
import type { CompiledPolicy } from '../policy/compiled-policy.ts';
import { equal, nodeAt, type TreeNode } from '../tree.ts';
import type { Decision } from './decision.ts';
import type { ObjectHead } from './deletion.ts';

/** The heads that their kinds' preferences rank highest, in their order. */
function preferred<Head extends ObjectHead>(heads: readonly Head[], policy: CompiledPolicy): Head[] {
  const ranks = heads.map(({ object }) => {
    const { prefer } = policy.forObject(object);
    return prefer === undefined ? 0 : preferences[prefer]!(object.tree);
  });
  return heads.filter((_, i) => ranks[i] === Math.max(...ranks));
}

/**
 * (c) Of objects with different uids one wins. An object that another head's author had seen and replaced by
 * a new one was deleted. Of the rest, the preferred one wins. Among equals the place of creation decides,
 * never the latest change: the lowest slot, and within a slot the newest, so that a pod and its volume claim
 * come from the same side.
 * @returns the heads of that object
 */
export function chooseUid<Head extends ObjectHead>(
  heads: readonly Head[],
  policy: CompiledPolicy,
  decisions: Decision[],
): Head[] {
  if (heads.every(({ object }) => object.uid === heads[0]!.object.uid)) return [...heads];
  const notDeleted = heads.filter(
    (head) =>
      !heads.some(
        (other) =>
          other.object.uid !== head.object.uid &&
          inContext(other.context, head.dots.created) &&
          !inContext(head.context, other.dots.created),
      ),
  );
  const candidates = preferred(notDeleted.length > 0 ? notDeleted : heads, policy);
  const best = candidates.reduce((a, b) => (compareOrigins(a.dots.created, b.dots.created) <= 0 ? a : b));
  const winners = heads.filter(({ object }) => object.uid === best.object.uid);
  for (const head of heads)
    if (head.object.uid !== best.object.uid)
      decisions.push({ rule: 'uid', path: '', winner: winners[0]!.stamp, loser: head.stamp });
  return winners;
}

/** A stable creation no longer has a slot. It is older than all others, and comes first. */
const slotOfWrite = ({ lamport, log }: Stamp): number => (lamport === 0 ? -1 : slotOf(log as LogId));
const compareOrigins = (a: Stamp, b: Stamp): number => slotOfWrite(a) - slotOfWrite(b) || compareStamps(b, a);

/**
 * The version that wins if the policy says that the object merges whole. If the sides have bound it
 * differently, the lowest slot wins as for uids, so that a pod, its claim and its volume stay together.
 * @param heads of one object, the highest stamp first
 * @returns undefined if it merges by field
 */
export function wholeWinner<Head extends ObjectHead>(
  heads: readonly Head[],
  policy: CompiledPolicy,
): Head | undefined {
  const { merge, prefer, wholeIfDifferent = [], wholeIfTrue = [] } = policy.forObject(heads[0]!.object);
  const valuesAt = (path: string): TreeNode[] =>
    heads
      .map(({ object }) => nodeAt(object.tree, ...path.split('.')))
      .filter((node) => node !== undefined && !(node.kind === 'string' && node.value === '')) as TreeNode[];
  const differs = wholeIfDifferent.some((path) =>
    valuesAt(path).some((node, _, all) => !equal(node, all[0]!)),
  );
  const isTrue = wholeIfTrue.some((path) =>
    valuesAt(path).some((node) => node.kind === 'bool' && node.value),
  );
  if (merge === 'field' && !differs && !isTrue) return undefined;
  const candidates = preferred(heads, policy);
  return differs && prefer !== undefined
    ? candidates.reduce((a, b) => (compareOrigins(a.stamp, b.stamp) <= 0 ? a : b))
    : candidates[0];
}
