/**
 * Claims that somebody has deleted while their pods run. Kubernetes keeps such a claim only as long as its
 * pod, so whatever replaces or stops the pod destroys the data.
 */
import { claimName } from '../desired/names.ts';
import type { ClaimState, Problem } from './plan.ts';

/**
 * @param keptPods ordinals of the running pods that are neither being deleted nor drained
 * @returns null if none of them has such a claim. Otherwise updates, hibernation and scaling in must wait
 */
export function deletedClaimsProblem(
  name: string,
  claims: ReadonlyMap<number, ClaimState>,
  keptPods: readonly number[],
): Problem | null {
  const deleted = keptPods
    .filter((ordinal) => claims.get(ordinal)?.deleting === true && claims.get(ordinal)?.lost === false)
    .sort((a, b) => a - b);
  if (deleted.length === 0) return null;
  const names = deleted.map((ordinal) => claimName(name, ordinal)).join(', ');
  const cure =
    deleted.length === keptPods.length
      ? 'No other replica keeps the data: add a replica or take a backup before any pod is deleted'
      : 'When Synced is True, delete these pods, one at a time: they copy the data of the others';
  return {
    reason: 'VolumeDeleting',
    message:
      `the deletion of ${names} has been requested, and a claim is lost as soon as its pod ends. ` +
      `Updates, hibernation and scaling in wait. ${cure}`,
  };
}
