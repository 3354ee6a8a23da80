/** What the rules of the heal need to know about a pod. */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { isTerminating } from '../merge/terminating.ts';
import { itemsAt, textAt } from '../merge/tree.ts';
import { conditionOf } from './fields.ts';
import type { Objects } from './rule.ts';

export const PODS = 'pods/';

/** The name of a pod begins with at least this much of its workload's. */
export const NAME_IN_PODS_LENGTH = 50;

export const hasPods = (objects: Objects): boolean => objects.page(PODS, 1)[0]?.startsWith(PODS) === true;

export const nodeOf = ({ tree }: DecodedObject): string => textAt(tree, 'spec', 'nodeName');

export const isReady = (pod: DecodedObject): boolean => conditionOf(pod, 'Ready') === 'True';

export const serves = (pod: DecodedObject): boolean => isReady(pod) && !isTerminating(pod);

export const isRunning = (pod: DecodedObject): boolean =>
  textAt(pod.tree, 'status', 'phase') === 'Running' && !isTerminating(pod);

/** Whether Kubernetes deletes it because of a taint of its node. */
export const isEvicted = ({ tree }: DecodedObject): boolean =>
  itemsAt(tree, 'status', 'conditions').some(
    (one) => textAt(one, 'reason') === 'DeletionByTaintManager' && textAt(one, 'status') === 'True',
  );

/** Whether a put asks a kubelet to stop a pod. With a grace period of 0, too, such a put comes first. */
export const beginsDeletion = (before: DecodedObject | null, after: DecodedObject | null): boolean =>
  before !== null && nodeOf(before) !== '' && !isTerminating(before) && isTerminating(after);

/** No kubelet has taken it on: typically the peer itself has created it, and given it up. */
export const isUnstarted = ({ tree }: DecodedObject): boolean =>
  textAt(tree, 'status', 'phase') === 'Pending' && textAt(tree, 'status', 'startTime') === '';

export const usesClaim = ({ tree }: DecodedObject, name: string): boolean =>
  itemsAt(tree, 'spec', 'volumes').some((one) => textAt(one, 'persistentVolumeClaim', 'claimName') === name);
