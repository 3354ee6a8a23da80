/**
 * The site where a pod runs is right about that pod. What others have decided about it while it was out of
 * their reach is taken back. Controllers work from the present state, so they repeat what still holds.
 */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { isTerminating } from '../merge/terminating.ts';
import { equal, itemsAt, textAt } from '../merge/tree.ts';
import type { Absences } from './absences.ts';
import { conditionOf, isSameObject, withFieldOf, withItems } from './fields.ts';
import { NODES, taintsOf } from './nodes.ts';
import type { HealRule, Objects } from './rule.ts';

export const PODS = 'pods/';

/** Where the owners are stored whose absence is recognized. Kubernetes deletes the pods of others again. */
const OWNERS = new Map([
  ['apps/v1 ReplicaSet', 'replicasets/'],
  ['apps/v1 StatefulSet', 'statefulsets/'],
  ['apps/v1 DaemonSet', 'daemonsets/'],
  ['batch/v1 Job', 'jobs/'],
  ['v1 ReplicationController', 'controllers/'],
]);

export const nodeOf = ({ tree }: DecodedObject): string => textAt(tree, 'spec', 'nodeName');

/** Whether a put asks a kubelet to stop a pod. */
export const beginsDeletion = (before: DecodedObject | null, after: DecodedObject | null): boolean =>
  before !== null &&
  after !== null &&
  nodeOf(before) !== '' &&
  !isTerminating(before) &&
  isTerminating(after);

/** No kubelet has taken it on: typically the peer itself has created it, and given it up. */
export const isUnstarted = ({ tree }: DecodedObject): boolean =>
  textAt(tree, 'status', 'phase') === 'Pending' && textAt(tree, 'status', 'startTime') === '';

/** Whether the pod must end for a reason that does not depend on who could reach it. */
function mustEnd(objects: Objects, pod: DecodedObject): boolean {
  const namespace = textAt(pod.tree, 'metadata', 'namespace');
  const space = objects.get(`namespaces/${namespace}`);
  if (space !== null && isTerminating(space)) return true;
  const node = objects.get(NODES + nodeOf(pod));
  const taints = node === null ? [] : taintsOf(node);
  if (taints.some((taint) => textAt(taint, 'key') === 'node.kubernetes.io/out-of-service')) return true;
  const owners = itemsAt(pod.tree, 'metadata', 'ownerReferences');
  return (
    owners.length > 0 &&
    owners.every((reference) => {
      const resource = OWNERS.get(`${textAt(reference, 'apiVersion')} ${textAt(reference, 'kind')}`);
      if (resource === undefined) return false;
      const path = `${resource}${namespace}/${textAt(reference, 'name')}`;
      const owner = objects.get(path);
      // An owner that is stored encrypted cannot be read.
      if (owner === null) return !objects.has(path);
      return isTerminating(owner) || owner.uid !== textAt(reference, 'uid');
    })
  );
}

/** With the finalizers that the peer's controllers have removed because the pod was ending. */
function withoutDeletion(shown: DecodedObject, pod: DecodedObject): DecodedObject {
  const kept = itemsAt(shown.tree, 'metadata', 'finalizers');
  const added = itemsAt(pod.tree, 'metadata', 'finalizers').filter(
    (finalizer) => !kept.some((one) => equal(one, finalizer)),
  );
  return ['deletionTimestamp', 'deletionGracePeriodSeconds'].reduce(
    (object, name) => withFieldOf(shown, object, 'metadata', name),
    withItems(pod, ['metadata', 'finalizers'], [...kept, ...added]),
  );
}

export const podRule = (absences: Absences, objects: Objects): HealRule => ({
  resource: PODS,
  amend({ key, record, shown, arrived }) {
    if (shown === null || arrived === null || !isSameObject(shown, arrived)) return null;
    const node = nodeOf(shown);
    if (node !== nodeOf(arrived) || isUnstarted(shown)) return null;
    const knowledge = absences.knowledge(record, node, key);
    if (knowledge === 'informed') return null;
    const isHome = (): boolean => absences.knowledge(record, node, key) !== 'informed';
    const object = withFieldOf(shown, arrived, 'status');
    // A peer that has heard of the node again still decides blindly while it holds the pod for unready.
    const isGivenUp = conditionOf(shown, 'Ready') === 'True' && conditionOf(arrived, 'Ready') !== 'True';
    if (knowledge === 'settling' && !isGivenUp) return null;
    if (!isTerminating(arrived) || isTerminating(shown)) return { object, stillHolds: isHome };
    return {
      object: withoutDeletion(shown, object),
      takenBack: 'the request to delete',
      stillHolds: () => isHome() && !mustEnd(objects, arrived),
    };
  },
});
