/** The state of each replica, from its pod, its report and the configuration of the cluster. */
import { ordinalOf, podName } from '../desired/names.ts';
import type { MemberReport, ReplicaReport } from '../replica/replica-api.ts';
import type { EdgeStoreReplicaStatus, ReplicaStateName } from '../resource/status.ts';
import { newestConfiguration } from '../scale/plan.ts';
import { lagOf } from '../replica/lag.ts';
import type { PodState, StatusInput } from './input.ts';

/** The fields of StatusInput that the state of the replicas depends on. */
type ReplicasInput = Pick<
  StatusInput,
  'store' | 'current' | 'hibernated' | 'pods' | 'reports' | 'drain' | 'volumes' | 'problems'
>;

/**
 * Whether a replica has been ready since it was created or woken up. Until then it is starting, which is no
 * problem. Older versions did not record the state.
 */
const hasServed = (before: EdgeStoreReplicaStatus | undefined): boolean =>
  before !== undefined &&
  (before.state === undefined ? before.ready : before.state !== 'Starting' && before.state !== 'Stopped');

function stateOf(
  pod: PodState | undefined,
  member: MemberReport | undefined,
  membersKnown: boolean,
  served: boolean,
  isDraining: boolean,
): ReplicaStateName {
  if (isDraining) return 'Draining';
  if (pod?.ready === true) return 'Ready';
  if (!served) return 'Starting';
  if (member?.standing === 'evicted') return 'Evicted';
  if (membersKnown && member === undefined) return 'Removed';
  return pod === undefined ? 'Missing' : 'NotReady';
}

/** The status of all replicas, including those whose pods do not exist at the moment. */
export function replicaStatus(input: ReplicasInput): EdgeStoreReplicaStatus[] {
  const { store, current, hibernated, pods, reports, drain, volumes, problems } = input;
  const all = [...reports.values()];
  const configuration = newestConfiguration(all);
  // One request without an answer means nothing. After a while, it is among the problems.
  const isUnreachable = problems.some(({ reason }) => reason === 'ReplicaUnreachable');
  // Hibernated replicas have no pods, but return.
  const stopped = hibernated ? (store.status?.replicaStatus ?? []) : [];
  const size = Math.max(
    current ?? 0,
    ...pods.map(({ ordinal }) => ordinal + 1),
    ...stopped.map(({ name }) => (ordinalOf(name) ?? -1) + 1),
  );
  return Array.from({ length: size }, (_, ordinal): EdgeStoreReplicaStatus | null => {
    const name = podName(store.metadata.name, ordinal);
    const pod = pods.find((each) => each.ordinal === ordinal);
    // After scaling in, the StatefulSet no longer has this replica, although pods above it may still exist.
    const before = store.status?.replicaStatus?.find((each) => each.name === name);
    if (pod === undefined && ordinal >= (current ?? 0) && !stopped.some((each) => each.name === name))
      return null;
    const report = reports.get(ordinal);
    const member = configuration?.members.find((each) => each.name === name);
    const state = hibernated
      ? 'Stopped'
      : stateOf(
          pod,
          member,
          // 0: the replicas have not agreed on a configuration yet.
          (configuration?.number ?? 0) > 0,
          hasServed(before),
          drain?.ordinal === ordinal,
        );
    const lag = lagOf(name, all);
    const isSilent = report === undefined && pod?.ready === true && !isUnreachable;
    const version = report?.version ?? (isSilent ? before?.version : undefined);
    return {
      name,
      slot: report?.slot ?? member?.slot ?? before?.slot ?? ordinal + store.spec.slotBase,
      ...identityOf(report, member, before),
      // While no replica runs, an administrator may copy the data to other claims.
      ...(hibernated ? {} : volumeOf(pod, volumes.get(ordinal), before)),
      ready: pod?.ready ?? false,
      state,
      lag: isSilent && lag === 'Unknown' ? (before?.lag ?? lag) : lag,
      ...(version === undefined ? {} : { version }),
      ...(pod?.problem === undefined || pod.problem === null
        ? {}
        : { problem: `${pod.problem.reason}: ${pod.problem.message}`.slice(0, 2_048) }),
    };
  }).filter((replica) => replica !== null);
}

function identityOf(
  report: ReplicaReport | undefined,
  member: MemberReport | undefined,
  before: EdgeStoreReplicaStatus | undefined,
): Pick<EdgeStoreReplicaStatus, 'memberId' | 'incarnation'> {
  const incarnation = report?.log ?? member?.log ?? before?.incarnation;
  const memberId = report?.memberId ?? member?.id ?? before?.memberId;
  return {
    ...(memberId === undefined ? {} : { memberId }),
    ...(incarnation === undefined || incarnation === null ? {} : { incarnation }),
  };
}

/**
 * Only a replica that serves, and so is ready, has data on its volume. `scale/repair.ts` compares it with the
 * present one. A report would not do: it may be missing, or older than the claim.
 */
function volumeOf(
  pod: PodState | undefined,
  volume: string | undefined,
  before: EdgeStoreReplicaStatus | undefined,
): Pick<EdgeStoreReplicaStatus, 'volume'> {
  const served = (pod?.ready === true ? volume : undefined) ?? before?.volume;
  return served === undefined ? {} : { volume: served };
}
