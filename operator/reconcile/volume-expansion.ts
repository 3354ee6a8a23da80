/** Expands the volumes of replicas when `storage.size` is increased. */
import type { V1PersistentVolumeClaim, V1PersistentVolumeClaimSpec } from '@kubernetes/client-node';
import { quantityBytes } from '../../datastore/base/quantity.ts';
import type { Clock } from '../../datastore/host/host.ts';
import { kinds } from '../desired/kinds.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import { ApiError, type KubeClient } from '../runtime/client.ts';
import type { EventRecorder } from '../runtime/events.ts';
import { pathOf, type KubeObject } from '../runtime/objects.ts';
import type { Plain } from '../plain.ts';
import type { Problem } from '../scale/plan.ts';
import { eventSubject } from './status-writer.ts';

const RETRY_REJECTED_MS = 300_000;

export interface VolumeExpander {
  /**
   * Requests the desired size for claims that are smaller. @returns why a claim cannot be expanded, or null
   */
  expand(store: EdgeStore, claims: ReadonlyMap<number, KubeObject>): Promise<Problem | null>;
}

export function volumeExpander(client: KubeClient, clock: Clock, events: EventRecorder): VolumeExpander {
  /** Rejected requests, by uid of the claim. */
  const rejected = new Map<
    string,
    { readonly size: string; readonly atMs: number; readonly problem: Problem }
  >();
  return {
    async expand(store, claims) {
      const size = String(store.spec.storage.size);
      for (const claim of claims.values()) {
        const { name, namespace, uid = '', deletionTimestamp } = claim.metadata;
        const now =
          (claim['spec'] as Plain<V1PersistentVolumeClaimSpec>).resources?.requests?.['storage'] ?? '0';
        if (deletionTimestamp !== undefined || quantityBytes(now) >= quantityBytes(size)) continue;
        const before = rejected.get(uid);
        if (before?.size === size && clock.monotonicMs() - before.atMs < RETRY_REJECTED_MS)
          return before.problem;
        try {
          await client.call({
            method: 'PATCH',
            path: pathOf(kinds.claim, namespace ?? null, name),
            query: { fieldManager: 'edgestore-operator' },
            contentType: 'application/merge-patch+json',
            body: {
              metadata: { uid },
              spec: { resources: { requests: { storage: size } } },
            } satisfies Plain<V1PersistentVolumeClaim>,
          });
          rejected.delete(uid);
          events.record(eventSubject(store), {
            type: 'Normal',
            reason: 'VolumeExpanding',
            action: 'ExpandVolume',
            note: `Requested the expansion of ${name} from ${now} to ${size}`,
          });
        } catch (error) {
          if (
            !(error instanceof ApiError) ||
            error.status === 409 ||
            error.status === 429 ||
            error.status >= 500
          )
            throw error;
          const problem = {
            reason: 'VolumeExpansionFailed',
            message: `cannot expand ${name} from ${now} to ${size}: ${error.message}`,
          };
          rejected.set(uid, { size, atMs: clock.monotonicMs(), problem });
          return problem;
        }
      }
      return null;
    },
  };
}
