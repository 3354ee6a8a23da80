/**
 * A StatefulSet promises at most one pod for each name. If its pod is pending during a cut, the scheduler of
 * each side may bind it, and nothing could undo that it has run twice. So only the side of the replica that
 * has created the pod binds it: the others cannot tell whether that replica is dead. A quorum group counts as
 * one replica, which is on the side of its quorum.
 */
import { errUnavailable, type EtcdError } from '../base/errors.ts';
import { decode } from '../merge/codec/codec.ts';
import type { Absences } from './absences.ts';
import { controllerOf } from './fields.ts';
import { nodeOf } from './pods.ts';
import type { Objects } from './rule.ts';

export interface QuorumPorts {
  /** Whether another member is in a quorum group with this replica. */
  sharesQuorum(slot: number): boolean;
  /** The slots of the quorum group of a member at another site; null if that member is in none. */
  quorumGroupOf(
    slot: number,
  ): { readonly members: readonly number[]; readonly voters: readonly number[] } | null;
}

export interface BindingParts {
  readonly objects: Objects;
  readonly absences: Absences;
  readonly quorums: QuorumPorts;
}

/** @param apart the slots of the members that are out of reach, or have only just returned */
function isOfOtherSide({ absences, quorums }: BindingParts, apart: readonly number[], slot: number): boolean {
  if (quorums.sharesQuorum(slot)) return false;
  const group = quorums.quorumGroupOf(slot);
  if (group === null) return apart.includes(slot);
  const { members, voters } = group;
  const isQuorumApart = 2 * voters.filter((voter) => apart.includes(voter)).length > voters.length;
  return isQuorumApart || members.some((member) => absences.isReturning(member, members));
}

/** For a client's put of a pod. The scheduler shows the error as an event of the pod, and tries again. */
export function refusalOfBinding(parts: BindingParts, path: string, value: Uint8Array): EtcdError | null {
  const { objects, absences } = parts;
  const apart = absences.apart();
  const creator = apart.length > 0 ? objects.creatorOf(path) : null;
  const before = creator !== null && isOfOtherSide(parts, apart, creator) ? objects.get(path) : null;
  if (before === null || nodeOf(before) !== '') return null;
  if (controllerOf(before, 'apps/v1', 'StatefulSet') === undefined) return null;
  const after = decode(value);
  if (after === null || nodeOf(after) === '') return null;
  return errUnavailable(
    'the site that created this pod of a StatefulSet is out of reach or still reconnecting, ' +
      'and may start it, too; if that site is down, delete the pod and let a StatefulSet controller here ' +
      'create it again',
  );
}
