/** Writes the StatefulSet, including the progress of a rolling update. */
import type { V1StatefulSetSpec, V1StatefulSetStatus } from '@kubernetes/client-node';
import type { ObjectWriter } from '../apply/object-writer.ts';
import { kinds } from '../desired/kinds.ts';
import { CONTAINER, ordinalOf, podName } from '../desired/names.ts';
import { WITHOUT_QUORUM_VARIABLE, type LiveGroup } from '../desired/quorum.ts';
import { WITNESS_LABEL, witnessHash } from '../desired/witness.ts';
import {
  TEMPLATE_ANNOTATION,
  statefulSet,
  templateHash,
  type StatefulSetInput,
} from '../desired/stateful-set.ts';
import { PARTITION_CLOSED } from '../limits.ts';
import type { ReplicaReport } from '../replica/replica-api.ts';
import { wasUpdating, type EdgeStore } from '../resource/edgestore.ts';
import type { Plain } from '../plain.ts';
import type { KubeObject } from '../runtime/objects.ts';
import type { PendingEvent, Problem } from '../scale/plan.ts';
import { planRollout, type Rollout, type RolloutInput } from '../scale/rollout.ts';
import { hasCaughtUp } from '../replica/lag.ts';
import { lacksQuorum, reportedWitness } from '../replica/group.ts';
import { isReady, podProblem } from '../status/pod.ts';

/** Settings of the operator that end up in the pod template. */
export interface StatefulSetDefaults {
  readonly replicaImage: string;
  readonly replicaImagePullPolicy: string;
  readonly clusterDomain: string;
  readonly arbitraryUserIds: boolean;
  readonly ipv6: boolean;
}

export interface LiveStatefulSet {
  readonly object: KubeObject;
  readonly replicas: number;
  readonly template: string;
  readonly claimSize: string | undefined;
  readonly hasQuota: boolean;
  readonly memoryRequest: string | undefined;
  readonly group: LiveGroup | undefined;
  readonly rollout: NonNullable<RolloutInput['live']>;
}

export function liveStatefulSet(object: KubeObject | undefined): LiveStatefulSet | null {
  if (object === undefined) return null;
  const spec = object['spec'] as Plain<V1StatefulSetSpec>;
  const status = (object['status'] ?? {}) as Partial<Plain<V1StatefulSetStatus>>;
  const container = spec.template?.spec?.containers?.find(({ name }) => name === CONTAINER);
  return {
    object,
    replicas: spec.replicas ?? 1,
    template: object.metadata.annotations?.[TEMPLATE_ANNOTATION] ?? '',
    claimSize: spec.volumeClaimTemplates?.[0]?.spec?.resources?.requests?.['storage'],
    memoryRequest: container?.resources?.requests?.['memory'],
    hasQuota: container?.args?.some((arg) => arg.startsWith('--quota-backend-bytes')) === true,
    group: container?.args?.some((arg) => arg.startsWith('--group='))
      ? { withoutQuorum: container.env?.find(({ name }) => name === WITHOUT_QUORUM_VARIABLE)?.value }
      : undefined,
    rollout: {
      partition: spec.updateStrategy?.rollingUpdate?.partition ?? 0,
      currentRevision: status.currentRevision ?? '',
      updateRevision: status.updateRevision ?? '',
      observed: (status.observedGeneration ?? 0) >= (object.metadata.generation ?? 0),
    },
  };
}

export interface StatefulSetChange {
  readonly store: EdgeStore;
  readonly live: LiveStatefulSet | null;
  readonly token: string;
  readonly replicas: number;
  readonly reports: ReadonlyMap<number, ReplicaReport>;
  readonly pods: ReadonlyMap<number, KubeObject>;
  readonly draining: boolean;
  readonly hasDeletedClaim: boolean;
  readonly nowMs: number;
}

/** What all pods of an EdgeStore are made from. */
export const podSettings = (
  { replicaImage, replicaImagePullPolicy, ...others }: StatefulSetDefaults,
  store: EdgeStore,
) => ({
  ...others,
  store,
  image: store.spec.image ?? replicaImage,
  imagePullPolicy:
    store.spec.imagePullPolicy ?? (store.spec.image === undefined ? replicaImagePullPolicy : ''),
});

export async function writeStatefulSet(
  writer: ObjectWriter,
  defaults: StatefulSetDefaults,
  { store, live, token, replicas, reports, pods, draining, hasDeletedClaim, nowMs }: StatefulSetChange,
): Promise<{ rollout: Rollout; problem: Problem | null; event: PendingEvent | null }> {
  const { spec } = store;
  const input = (partition: number): StatefulSetInput => ({
    ...podSettings(defaults, store),
    replicas,
    partition,
    token,
    // The claim template is immutable. Existing claims are expanded one by one.
    claimSize: live?.claimSize ?? spec.storage.size,
    keepsQuota: live !== null && !live.hasQuota,
    liveMemoryRequest: live?.memoryRequest,
    liveGroup: live?.group,
  });
  const allReports = [...reports.values()];
  const witness = reportedWitness(allReports);
  const rollout = planRollout({
    templateChanges: live !== null && live.template !== templateHash(input(0)),
    live: live?.rollout ?? null,
    replicas: live?.replicas ?? 0,
    pods: [...pods]
      .filter(([ordinal]) => ordinal < replicas)
      .map(([ordinal, pod]) => ({
        ordinal,
        revision: pod.metadata.labels?.['controller-revision-hash'] ?? '',
        ready: isReady(pod),
        caughtUp: hasCaughtUp(pod.metadata.name, allReports),
        lacksQuorum: lacksQuorum(reports.get(ordinal)),
        isFailing: podProblem(pod, null, nowMs) !== null,
        isOnlyInSync: witness?.inReach === true && witness.inSync.join() === pod.metadata.name,
        changesWitness: pod.metadata.labels?.[WITNESS_LABEL] !== witnessHash(spec),
      })),
    voters: (store.status?.voters ?? []).flatMap((name) => ordinalOf(name) ?? []),
    witnessProblem: spec.witness === undefined ? undefined : (witness?.problem ?? undefined),
    draining,
    hasDeletedClaim,
    wasUpdating: wasUpdating(store),
  });
  const { partition } = rollout;
  // The resourceVersion makes the write fail if the StatefulSet has changed: an operator that has lost its
  // lease without noticing must not revert the steps of its successor.
  const changes =
    live !== null && (live.replicas !== replicas || live.rollout.partition !== rollout.partition);
  const problem = await writer.write(store, statefulSet(input(partition)), {
    resourceVersion: changes ? live.object.metadata.resourceVersion : undefined,
  });
  // Not before the partition has been written: the pod would return with the old template.
  const stuck =
    rollout.deletesNext && partition === live?.rollout.partition ? pods.get(partition) : undefined;
  if (problem === null && stuck !== undefined && stuck.metadata.deletionTimestamp === undefined)
    await writer.delete(kinds.pod, stuck);
  const updatesNext =
    problem === null &&
    live !== null &&
    partition < live.rollout.partition &&
    partition < PARTITION_CLOSED &&
    pods.has(partition);
  return {
    rollout,
    problem,
    event: updatesNext
      ? {
          type: 'Normal',
          reason: 'UpdatingReplica',
          note: `Replacing ${podName(store.metadata.name, partition)} to update it`,
        }
      : null,
  };
}
