/**
 * Finds replicas that cannot return by themselves, and replaces them. A pure function of the observed state.
 *
 *     its PersistentVolume no longer exists   ─┐
 *     the cluster has removed it               ├─► delete claim and pod ─► a new pod joins with an empty disk
 *     no node can mount its volume (opt-in)   ─┘
 *     most members have new, empty disks       ──► remove them from the cluster, so that they can join again
 *
 * A replica is only replaced while another one has the data, and serves or only lacks a quorum.
 */
import { podName } from '../desired/names.ts';
import { lacksQuorum } from '../replica/group.ts';
import type { ReplicaReport } from '../replica/replica-api.ts';
import type { EdgeStoreStatus } from '../resource/status.ts';
import { newestConfiguration, type ClaimState, type PendingEvent, type Problem } from './plan.ts';

export interface RepairPod {
  readonly uid: string;
  readonly ready: boolean;
  readonly deleting: boolean;
  /** Whether no node can run it, so that its replica has nothing to hand over. */
  readonly unschedulable: boolean;
  /** Whether its replica refuses to start because the cluster has removed it. */
  readonly saysRemoved: boolean;
  /** For how long no node has been able to run the pod because of its volume; null if one can. */
  readonly withoutVolumeMs: number | null;
}

export interface RepairInput {
  /** Name of the EdgeStore. */
  readonly name: string;
  readonly clusterExists: boolean;
  /** Whether replicas in other Kubernetes clusters belong to the same store. */
  readonly federated: boolean;
  /** Replicas of the StatefulSet. */
  readonly replicas: number;
  /** The replica that is being removed. */
  readonly drainingOrdinal: number | null;
  readonly pods: ReadonlyMap<number, RepairPod>;
  readonly claims: ReadonlyMap<number, ClaimState>;
  readonly reports: ReadonlyMap<number, ReplicaReport>;
  readonly status: EdgeStoreStatus | undefined;
  /** How long a pod may wait for its volume; null: for ever. */
  readonly replaceAfterMs: number | null;
}

export type RepairAction =
  | {
      readonly type: 'replace';
      readonly ordinal: number;
      readonly claimUid: string;
      readonly podUid: string | null;
    }
  | { readonly type: 'forceRemove'; readonly ordinal: number; readonly members: readonly string[] };

export interface RepairPlan {
  readonly action: RepairAction | null;
  readonly events: readonly PendingEvent[];
  readonly problem: Problem | null;
}

const NOTHING: RepairPlan = { action: null, events: [], problem: null };

export function planRepair(input: RepairInput): RepairPlan {
  const { clusterExists, replicas, reports, federated } = input;
  if (!clusterExists || replicas === 0) return NOTHING;
  const survivors = [...reports].filter(
    ([ordinal, report]) => lacksQuorum(report) && !hasNewVolume(input, ordinal),
  );
  const serving = [...new Map([...[...reports].filter(([, report]) => report.serving), ...survivors])];
  if (serving.length === 0) return federated ? NOTHING : withoutData(input);
  // A report may be some seconds old.
  const hasSource = serving.some(([ordinal]) => input.pods.get(ordinal)?.ready === true);
  for (let ordinal = 0; ordinal < replicas; ordinal++) {
    const claim = input.claims.get(ordinal);
    // Without a quorum, a volume that may return can have acknowledged writes that the survivors lack,
    // unless one of them is one of two voters, and no witness can have let the other go on alone.
    const isExpendable = survivors.some(
      ([other, { name, group }]) =>
        other !== ordinal &&
        (claim?.lost === true ||
          (group?.voters?.length === 2 && group.voters.includes(name) && group.witness === undefined)),
    );
    const cause = hasSource || isExpendable ? causeToReplace(input, ordinal) : null;
    if (cause === null || claim === undefined) continue;
    const pod = podName(input.name, ordinal);
    return {
      action: {
        type: 'replace',
        ordinal,
        claimUid: claim.uid,
        podUid: input.pods.get(ordinal)?.uid ?? null,
      },
      events: claim.deleting
        ? []
        : [{ type: 'Warning', reason: 'ReplacingReplica', note: `Replacing ${pod}: ${cause}` }],
      problem: null,
    };
  }
  return federated ? NOTHING : withoutMajority(input, serving);
}

/** Why a replica has to start again with an empty volume; null if it does not. */
function causeToReplace(input: RepairInput, ordinal: number): string | null {
  const { name, pods, claims, reports, drainingOrdinal, replaceAfterMs } = input;
  const [pod, claim] = [pods.get(ordinal), claims.get(ordinal)];
  if (claim === undefined || pod?.ready === true) return null;
  // A deleted claim exists as long as its pod. If only the claim has been deleted, an earlier run was
  // interrupted, and the pod must follow.
  if (claim.deleting && (pod === undefined || pod.deleting)) return null;
  // A replica that is being drained is not ready, but still hands over its writes.
  if (ordinal === drainingOrdinal && pod !== undefined && !pod.unschedulable) return null;
  if (claim.lost) return 'its PersistentVolume no longer exists';
  // What a pod says while it is deleted may concern the claim before this one: the caches are not in step.
  if (pod === undefined || pod.deleting) return null;
  const configuration = newestConfiguration([...reports.values()].filter((report) => report.serving));
  const isMember = configuration?.members.some((member) => member.name === podName(name, ordinal)) === true;
  if (pod.saysRemoved && !isMember) return 'it was removed from the cluster, and the EdgeStore needs it';
  if (pod.withoutVolumeMs !== null && replaceAfterMs !== null && pod.withoutVolumeMs >= replaceAfterMs)
    return 'no node has been able to mount its volume for longer than spec.storage.replaceAfter';
  return null;
}

/** Whether the data of a replica is gone: its claim is not the one from which it last served. */
function hasNewVolume({ name, claims, status }: RepairInput, ordinal: number): boolean {
  const claim = claims.get(ordinal);
  const volume = status?.replicaStatus?.find((replica) => replica.name === podName(name, ordinal))?.volume;
  return claim?.lost === true || (volume !== undefined && claim !== undefined && claim.uid !== volume);
}

/** A replica with an empty disk and no other member to ask waits for ever. */
const isEmptyAndAlone = (report: ReplicaReport | undefined): boolean =>
  report?.serving === false &&
  report.configuration.number === 0 &&
  report.why?.includes('catching up') === true;

function withoutData(input: RepairInput): RepairPlan {
  const { name, replicas, reports } = input;
  const lastBackup = input.status?.backup?.lastSuccessName;
  const command = `kubectl edgestore restore ${name} --from ${lastBackup}`;
  const ordinals = Array.from({ length: replicas }, (_, ordinal) => ordinal);
  if (!ordinals.every((each) => hasNewVolume(input, each) || isEmptyAndAlone(reports.get(each))))
    return NOTHING;
  return {
    ...NOTHING,
    problem: {
      reason: 'DataLost',
      message:
        `${replicas === 1 ? 'the volume of the only replica is' : 'the volumes of all replicas are'} lost, ` +
        `so the data can only come from a backup. Delete the EdgeStore and its claims (data-${name}-N), ` +
        `and restore a backup${lastBackup === undefined ? ' with spec.bootstrap.restore' : `: ${command}`}`,
    },
  };
}

/**
 * A change of the membership needs a majority of the members. If most of them have lost their disks, they can
 * never agree. The operator knows that the disks are gone, so it may do what otherwise an administrator must.
 */
function withoutMajority(
  input: RepairInput,
  serving: readonly (readonly [number, ReplicaReport])[],
): RepairPlan {
  const { name, replicas } = input;
  const [first] = serving.filter(([, report]) => report.alarms.includes('NO-MAJORITY'));
  if (first === undefined) return NOTHING;
  const [survivor, { configuration }] = first;
  const absent = configuration.members.filter(
    (member) => member.standing === 'voting' && !serving.some(([, report]) => report.memberId === member.id),
  );
  const lost = Array.from({ length: replicas }, (_, ordinal) => ordinal)
    // A replica that is ready serves, even if the operator cannot reach it.
    .filter((ordinal) => hasNewVolume(input, ordinal) && input.pods.get(ordinal)?.ready !== true)
    .map((ordinal) => podName(name, ordinal));
  if (absent.length === 0 || !absent.every((member) => lost.includes(member.name))) return NOTHING;
  return {
    action: { type: 'forceRemove', ordinal: survivor, members: absent.map(({ id }) => id) },
    events: [
      {
        type: 'Warning',
        reason: 'MajorityLost',
        note:
          `The volumes of ${absent.map((member) => member.name).join(', ')} are lost. ` +
          'Removing these members, so that they can join again',
      },
    ],
    problem: null,
  };
}
