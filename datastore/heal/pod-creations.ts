/**
 * While sites reconnect, a controller may learn of a workload before it learns of its pods, and create too many.
 * It would remove the surplus afterwards. But a ReplicaSet might choose the pods that have been running, and a
 * DaemonSet that removes a surplus pod during an update may stop more pods than its strategy allows.
 */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { itemsAt, nodeAt, textAt } from '../merge/tree.ts';
import { numberAt, shareOf } from './fields.ts';
import { workloadOf } from './owners.ts';
import type { Objects, Verdict } from './rule.ts';
import type { WorkloadPods } from './workload-pods.ts';

const REQUIRED_NODES = ['spec', 'affinity', 'nodeAffinity', 'requiredDuringSchedulingIgnoredDuringExecution'];

/** A DaemonSet leaves the binding to the scheduler, and names the node in the pod's affinity. */
const targetNodesOf = ({ tree }: DecodedObject): string[] =>
  itemsAt(tree, ...REQUIRED_NODES, 'nodeSelectorTerms')
    .flatMap((term) => itemsAt(term, 'matchFields'))
    .flatMap((field) => itemsAt(field, 'values'))
    .map((name) => textAt(name));

const maySurge = ({ tree }: DecodedObject): boolean =>
  shareOf(nodeAt(tree, 'spec', 'updateStrategy', 'rollingUpdate', 'maxSurge'), 1) > 0;

/** For a client's creation of a pod. */
export function verdictOnNewPod(objects: Objects, pods: WorkloadPods, pod: DecodedObject): Verdict {
  const set = workloadOf(objects, pod)?.object;
  if (set?.kind === 'ReplicaSet' && pods.active(set).length >= numberAt(set.tree, 'spec', 'replicas'))
    return { refused: 'the ReplicaSet has enough pods' };
  if (
    set?.kind === 'DaemonSet' &&
    !maySurge(set) &&
    targetNodesOf(pod).some((node) => pods.hasActiveOn(set, node))
  )
    return { refused: 'the DaemonSet has a pod on this node' };
  return null;
}
