/**
 * A StatefulSet promises at most one pod for each name. If its pod is pending during a cut, the scheduler of
 * each side may bind it, and nothing could undo that it has run twice. So only the side of the replica that
 * has created the pod binds it: the others cannot tell whether that replica is dead.
 */
import { errUnavailable, type EtcdError } from '../base/errors.ts';
import { decode } from '../merge/codec/codec.ts';
import { controllerOf } from './fields.ts';
import { nodeOf } from './pods.ts';
import type { Objects } from './rule.ts';

/**
 * For a client's put of a pod. The scheduler shows the error as an event of the pod, and tries again.
 * @param apart the slots of the members that are out of reach, or have only just returned
 */
export function refusalOfBinding(
  objects: Objects,
  apart: readonly number[],
  path: string,
  value: Uint8Array,
): EtcdError | null {
  const creator = objects.creatorOf(path);
  const before = creator !== null && apart.includes(creator) ? objects.get(path) : null;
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
