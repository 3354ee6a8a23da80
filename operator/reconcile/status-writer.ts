/** Writes the status of an EdgeStore, and the Events that belong to the change. */
import { kinds } from '../desired/kinds.ts';
import { API_VERSION, KIND, type EdgeStore } from '../resource/edgestore.ts';
import type { EdgeStoreStatus } from '../resource/status.ts';
import { canonical, type Applier } from '../runtime/apply.ts';
import { ApiError } from '../runtime/client.ts';
import type { Cache } from '../runtime/cache.ts';
import type { EventRecorder } from '../runtime/events.ts';
import type { KubeObject } from '../runtime/objects.ts';
import type { PendingEvent } from '../scale/plan.ts';

/** The status with the fields that version 0.2 of the CRD has. */
function forOlderCrd({
  desiredReplicas: _,
  lastScaleTime: __,
  lastProgressTime: ___,
  backup: _backup,
  bootstrap: _bootstrap,
  ...status
}: EdgeStoreStatus): EdgeStoreStatus {
  return {
    ...status,
    ...(status.replicaStatus === undefined
      ? {}
      : {
          replicaStatus: status.replicaStatus.map(
            ({ volume: _volume, state: _state, problem: _problem, ...replica }) => replica,
          ),
        }),
    // Phases that it does not know.
    ...(status.phase === 'Paused' || status.phase === 'Hibernated' ? { phase: 'Pending' } : {}),
  };
}

const isUndeclared = (error: unknown): boolean =>
  error instanceof ApiError && error.message.includes('not declared in schema');

/**
 * Writes the first form of a status whose fields the CRD has. The CRD may be older than the operator, for
 * example while Helm rolls back a release.
 */
export async function applyFirstDeclared<T>(
  apply: (status: T) => Promise<KubeObject>,
  status: T,
  ...older: readonly T[]
): Promise<KubeObject> {
  try {
    return await apply(status);
  } catch (error) {
    const [next, ...rest] = older;
    if (next === undefined || !isUndeclared(error)) throw error;
    return applyFirstDeclared(apply, next, ...rest);
  }
}

/** The EdgeStore as the subject of an Event. Objects from a list have no apiVersion and kind. */
export const eventSubject = (store: EdgeStore): KubeObject => ({
  ...(store as unknown as KubeObject),
  apiVersion: API_VERSION,
  kind: KIND,
});

/** Events about writes to other objects. If the status cannot be written, no later run repeats them. */
const UNREPEATED: ReadonlySet<string> = new Set([
  'VolumesAdopted',
  'ClusterCreated',
  'CertificateIssued',
  'UpdatingReplica',
  'ScalingOut',
  'Hibernating',
  'WakingUp',
]);

export interface StatusWriter {
  /** Writes the status if it has changed. @throws ApiError 409 if the EdgeStore has changed meanwhile */
  write(store: EdgeStore, status: EdgeStoreStatus, events: readonly PendingEvent[]): Promise<void>;
}

export const statusWriter = (applier: Applier, cache: Cache, recorder: EventRecorder): StatusWriter => ({
  async write(store, status, events) {
    const { name, namespace, resourceVersion } = store.metadata;
    const record = (some: readonly PendingEvent[]): void => {
      for (const { type, reason, note } of some)
        recorder.record(eventSubject(store), { type, reason, note, action: 'Reconcile' });
    };
    if (canonical(status) !== canonical(store.status ?? {})) {
      const apply = (fields: EdgeStoreStatus): Promise<KubeObject> =>
        applier.forceApply(
          kinds.edgestore,
          {
            apiVersion: API_VERSION,
            kind: KIND,
            metadata: { name, namespace, resourceVersion },
            status: fields,
          },
          'status',
        );
      const { reason: _reason, ...withoutReason } = status;
      const { primary: _primary, ...withoutPrimary } = withoutReason;
      const written = await applyFirstDeclared(
        apply,
        status,
        withoutReason,
        withoutPrimary,
        forOlderCrd(withoutPrimary),
      ).catch((error: unknown) => {
        record(events.filter(({ reason }) => UNREPEATED.has(reason)));
        throw error;
      });
      cache.setFromWrite(written);
    }
    record(events);
  },
});
