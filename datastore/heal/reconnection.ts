/**
 * The state "reconnecting", and what it means for the writes of clients. It begins when the writes of a partition
 * arrive, and ends when `waitsFor` is empty. A write that comes too early waits. Only a decision that the objects
 * in the store show to be wrong is refused.
 */
import { Code, errUnavailable, EtcdError } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import { decode } from '../merge/codec/codec.ts';
import type { Absences } from './absences.ts';
import type { DeposedLeader } from './deposed-leader.ts';
import { ENDPOINT_SLICES, verdictOnSlice } from './endpoint-slices.ts';
import { refusalOfBinding, type QuorumPorts } from './identities.ts';
import { verdictOnJobPod } from './jobs.ts';
import type { Namesakes } from './namesakes.ts';
import { verdictOnNewPod } from './pod-creations.ts';
import { PodDeletions } from './pod-deletions.ts';
import { beginsDeletion, hasPods, PODS } from './pods.ts';
import { REPLICA_SETS, verdictOnScaleDown } from './rollouts.ts';
import type { Objects, Verdict, WriteLater } from './rule.ts';
import type { EndangeredVolumes } from './volumes.ts';
import { WorkloadPods } from './workload-pods.ts';

/**
 * etcd's Go client repeats a write only after this text, up to 100 times. So the request waits in
 * kube-apiserver, where it ends if its author does, and is evaluated anew each time.
 */
const REPEATED_BY_CLIENT = 'there is no connection available';
const JUDGED = /^(pods|jobs|replicasets|daemonsets|controllers|endpointslices)\//;

export interface ReconnectionParts {
  readonly clock: Clock;
  readonly objects: Objects;
  readonly absences: Absences;
  readonly quorums: QuorumPorts;
  readonly leader: DeposedLeader;
  readonly namesakes: Namesakes;
  readonly volumes: EndangeredVolumes;
  readonly later: WriteLater;
  /** Whether corrections are still to be written. */
  readonly isCorrecting: () => boolean;
}

export class Reconnection {
  readonly #parts: ReconnectionParts;
  readonly #pods: WorkloadPods;
  readonly #deletions: PodDeletions;

  constructor(parts: ReconnectionParts) {
    this.#parts = parts;
    this.#pods = new WorkloadPods(parts.objects, (uid) => parts.namesakes.lastHeirOf(uid));
    this.#deletions = new PodDeletions(parts.clock, parts.objects, this.#pods, parts.later);
  }

  /** What must still happen, as nouns; empty if this replica is not reconnecting. */
  get waitsFor(): string[] {
    const { absences, leader, objects, isCorrecting } = this.#parts;
    // A store without pods has no controllers to wait for.
    if (!hasPods(objects)) return [];
    const isSettling = absences.isSettling || this.#deletions.hasWaiting();
    return [
      ...(isSettling && isCorrecting() ? ['its corrections to be written'] : []),
      ...(absences.awaitsConfirmation ? ['the other sites to receive its corrections'] : []),
      ...(leader.mayBeWorking ? ['the second controller manager to stop'] : []),
      ...(isSettling ? ['the caches of controllers to catch up'] : []),
    ];
  }

  /** When the last partition began, in ms since the epoch; null if this process has seen none end. */
  get partitionSinceMs(): number | null {
    return this.#parts.absences.partitionSinceMs;
  }

  reset(): void {
    this.#pods.reset();
  }

  /** The error for a client's write; null for nearly all. @param value null for a deletion */
  refusalOf(path: string, value: Uint8Array | null): EtcdError | null {
    const { clock } = this.#parts;
    const verdict = this.#verdictOn(path, value);
    if (verdict === 'wait') {
      const pause = new Promise<void>((resolve) => clock.after(limits.heal_look_ms, resolve));
      return new EtcdError(Code.UNAVAILABLE, REPEATED_BY_CLIENT, pause);
    }
    if (verdict !== null) return errUnavailable(`the sites have just reconnected, and ${verdict.refused}`);
    return value !== null && path.startsWith(PODS) ? refusalOfBinding(this.#parts, path, value) : null;
  }

  #verdictOn(path: string, value: Uint8Array | null): Verdict {
    const { objects, absences, leader, namesakes, volumes, later } = this.#parts;
    const hasBegunWaiting =
      this.#deletions.hasWaiting() && (!path.startsWith(PODS) || this.#deletions.isWaiting(path));
    // A deletion that waits is judged to the end, but must not keep the state alive for others.
    const isActive =
      absences.isSettling || absences.awaitsConfirmation || leader.mayBeWorking || hasBegunWaiting;
    if (volumes.holdsBack(path)) return 'wait';
    if ((isActive || namesakes.isSearching) && namesakes.awaitsHeir(path)) {
      later(path, () => namesakes.handOver(path));
      return 'wait';
    }
    if (isActive && value === null && path.startsWith(ENDPOINT_SLICES))
      return verdictOnSlice(objects, path, null);
    // Deleting the surplus of a large ReplicaSet can take longer than the reconnection.
    const mayHaveSurplus = absences.partitionSinceMs !== null && path.startsWith(REPLICA_SETS);
    if (value === null || !(mayHaveSurplus || (isActive && JUDGED.test(path)))) return null;
    const [before, after] = [objects.get(path), decode(value)];
    if (after === null) return null;
    if (path.startsWith(ENDPOINT_SLICES)) return verdictOnSlice(objects, path, after);
    if (leader.holdsBack(before, after)) return 'wait';
    if (!path.startsWith(PODS)) {
      this.#deletions.workloadWritten(path, after);
      return before?.kind === 'ReplicaSet' ? verdictOnScaleDown(objects, before, after, isActive) : null;
    }
    if (before === null)
      return verdictOnJobPod(objects, after) ?? verdictOnNewPod(objects, this.#pods, after);
    return beginsDeletion(before, after) && leader.mayLeadHere
      ? this.#deletions.verdictOn(path, before)
      : null;
  }
}
