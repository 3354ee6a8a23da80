/** What Kubernetes reports about a PersistentVolumeClaim that has no volume. */
import type { V1PersistentVolumeClaim } from '@kubernetes/client-node';
import { POD_PATIENCE_MS } from '../limits.ts';
import type { Plain } from '../plain.ts';
import type { KubeObject } from '../runtime/objects.ts';
import type { Problem } from '../scale/plan.ts';
import { ageMs, whyUnschedulable } from './pod.ts';

type Claim = KubeObject & Plain<Pick<V1PersistentVolumeClaim, 'spec' | 'status'>>;

const isPending = (claim: KubeObject): boolean => (claim as Claim).status?.phase === 'Pending';

/** Whether a claim has never had a volume, and asks for none with data, such as a snapshot's. */
export function isUnused(claim: KubeObject): boolean {
  const { volumeName = '', dataSource, dataSourceRef, selector } = (claim as Claim).spec ?? {};
  return isPending(claim) && volumeName === '' && (dataSource ?? dataSourceRef ?? selector) === undefined;
}

/** Whether a claim has waited so long that its Events may say why. */
export const isOverdue = (claim: KubeObject, nowMs: number): boolean =>
  isPending(claim) && ageMs(claim, nowMs) >= POD_PATIENCE_MS;

/**
 * Why a pod gets no volume; null if it has one, or if the claim only waits until the pod has a node.
 * @param event the last warning about the claim, as "Reason: text"
 */
export function claimProblem(
  claim: KubeObject,
  pod: KubeObject,
  event: string | null,
  nowMs: number,
): Problem | null {
  const isAwaited = /unbound immediate|persistent volumes to bind/.test(whyUnschedulable(pod) ?? '');
  if (!isOverdue(claim, nowMs) || (event === null && !isAwaited)) return null;
  const name = (claim as Claim).spec?.storageClassName ?? '';
  const why =
    name === ''
      ? 'and no storage class: make one the default of the cluster'
      : `of the storage class "${name}"${event === null ? '' : ` (${event})`}`;
  return { reason: 'VolumeNotBound', message: `the claim ${claim.metadata.name} has no volume ${why}` };
}
