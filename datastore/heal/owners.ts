/** The workloads that own pods. */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { textAt, type TreeNode } from '../merge/tree.ts';
import { controllerReferenceOf, namespaceOf } from './fields.ts';
import type { Objects } from './rule.ts';

const RESOURCES = new Map([
  ['apps/v1 ReplicaSet', 'replicasets/'],
  ['apps/v1 StatefulSet', 'statefulsets/'],
  ['apps/v1 DaemonSet', 'daemonsets/'],
  ['batch/v1 Job', 'jobs/'],
  ['v1 ReplicationController', 'controllers/'],
]);

/** Where the owner is stored; null for other kinds than Kubernetes' workloads. */
export function pathOfOwner(pod: DecodedObject, reference: TreeNode | undefined): string | null {
  const resource = RESOURCES.get(`${textAt(reference, 'apiVersion')} ${textAt(reference, 'kind')}`);
  return resource === undefined ? null : `${resource}${namespaceOf(pod)}/${textAt(reference, 'name')}`;
}

export interface Workload {
  readonly path: string;
  readonly object: DecodedObject;
}

/** The workload that controls a pod; null if there is none, or it cannot be read. */
export function workloadOf(objects: Objects, pod: DecodedObject): Workload | null {
  const reference = controllerReferenceOf(pod);
  const path = pathOfOwner(pod, reference);
  const object = path === null ? null : objects.get(path);
  return object?.uid === textAt(reference, 'uid') ? { path: path!, object } : null;
}
