/**
 * Corrects spec.replicas of an autoscaled EdgeStore after a manifest has set it. The autoscaler calculates
 * from this field.
 */
import type { V1Scale } from '@kubernetes/client-node';
import type { Clock } from '../../datastore/host/host.ts';
import { kinds } from '../desired/kinds.ts';
import { REPLICAS_MISMATCH_MS } from '../limits.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import { ApiError, type KubeClient } from '../runtime/client.ts';
import type { Plain } from '../plain.ts';
import { pathOf } from '../runtime/objects.ts';
import type { Problem } from '../scale/plan.ts';

const RETRY_REJECTED_MS = 300_000;

export interface Correction {
  /** Whether spec.replicas has to be looked at again soon. */
  readonly isDue: boolean;
  /** Why the apiserver does not accept the change. Nothing depends on it, so the operator continues. */
  readonly problem: Problem | null;
}

export interface AutoscaledReplicas {
  /** @throws ApiError for conflicts and for an apiserver that is overloaded or unavailable */
  correct(key: string, store: EdgeStore, desired: number): Promise<Correction>;
  forget(key: string): void;
}

export function autoscaledReplicas(client: KubeClient, clock: Clock): AutoscaledReplicas {
  /** Since when the numbers have differed. The autoscaler writes spec.replicas before its own status. */
  const since = new Map<string, number>();
  const rejected = new Map<
    string,
    { readonly desired: number; readonly atMs: number; readonly problem: Problem }
  >();
  return {
    async correct(key, store, desired) {
      if (store.spec.autoscaling === undefined || store.spec.replicas === desired) {
        since.delete(key);
        rejected.delete(key);
        return { isDue: false, problem: null };
      }
      const now = clock.monotonicMs();
      const before = rejected.get(key);
      if (before?.desired === desired && now - before.atMs < RETRY_REJECTED_MS)
        return { isDue: false, problem: before.problem };
      const sinceMs = since.get(key) ?? now;
      since.set(key, sinceMs);
      if (now - sinceMs < REPLICAS_MISMATCH_MS) return { isDue: true, problem: null };
      const { namespace, name } = store.metadata;
      try {
        await client.call({
          method: 'PATCH',
          path: pathOf(kinds.edgestore, namespace, name, 'scale'),
          query: { fieldManager: 'edgestore-operator' },
          contentType: 'application/merge-patch+json',
          body: { spec: { replicas: desired } } satisfies Plain<V1Scale>,
        });
      } catch (error) {
        if (!(error instanceof ApiError) || ![400, 403, 422].includes(error.status)) throw error;
        const problem = {
          reason: 'ApplyFailed',
          message: `the apiserver rejects the number of the autoscaler in spec.replicas: ${error.message}`,
        };
        rejected.set(key, { desired, atMs: now, problem });
        return { isDue: false, problem };
      }
      since.delete(key);
      rejected.delete(key);
      return { isDue: false, problem: null };
    },
    forget(key) {
      since.delete(key);
      rejected.delete(key);
    },
  };
}
