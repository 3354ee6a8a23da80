/**
 * A site that evicts a pod of this side also creates a replacement, which waits if it fits nowhere else. At
 * the heal it would start beside the pod that has run on, and Kubernetes might keep the wrong one. So it is
 * deleted. If its workload still needs a pod, it creates another. The same holds for the waiting pods of a
 * workload that both sites have created, such as the ReplicaSet of a rollout that has stalled at the other site.
 */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { isTerminating } from '../merge/terminating.ts';
import type { Absences, Authorship } from './absences.ts';
import { controllerOf } from './fields.ts';
import type { Namesakes } from './namesakes.ts';
import { isUnstarted, nodeOf, PODS } from './pods.ts';
import type { Arrival, HealRule, Objects } from './rule.ts';

const workloadUidOf = (pod: DecodedObject): string | undefined =>
  (controllerOf(pod, 'apps/v1', 'ReplicaSet') ?? controllerOf(pod, 'apps/v1', 'DaemonSet'))?.uid;

/** It must see a change before `HomePods` amends it. */
export class Replacements implements HealRule {
  readonly resource = PODS;
  readonly runsEarly = true;
  readonly #absences: Absences;
  readonly #objects: Objects;
  readonly #namesakes: Namesakes;
  /** By the uid of a workload: a node of this side on which a peer has given up one of its pods. */
  readonly #evictedFrom = new Map<string, string>();
  /** By path: the waiting pods that have arrived, until they are reviewed. */
  readonly #waiting = new Map<string, Authorship>();

  constructor(absences: Absences, objects: Objects, namesakes: Namesakes) {
    this.#namesakes = namesakes;
    this.#absences = absences;
    this.#objects = objects;
  }

  reset(): void {
    this.#evictedFrom.clear();
  }

  amend({ path, record, shown, arrived, early }: Arrival): null {
    if (early !== null) return isUnstarted(arrived!) || isTerminating(arrived) ? early.postpone() : null;
    if (arrived !== null && isUnstarted(arrived)) this.#waiting.set(path, record);
    if (shown === null || isTerminating(shown) || (arrived !== null && !isTerminating(arrived))) return null;
    const workload = workloadUidOf(shown);
    if (workload !== undefined && this.#absences.knowledge(record, nodeOf(shown), path) === 'blind')
      this.#evictedFrom.set(workload, nodeOf(shown));
    return null;
  }

  review(path: string): void {
    const record = this.#waiting.get(path);
    this.#waiting.delete(path);
    const pod = record === undefined ? null : this.#objects.get(path);
    if (record === undefined || pod === null || !isUnstarted(pod)) return;
    const workload = workloadUidOf(pod) ?? '';
    const node = this.#evictedFrom.get(workload);
    // On a node of the other side it may be starting.
    const isBlindTo = (one: string): boolean => this.#absences.knowledge(record, one, path) === 'blind';
    const isReplacement = node !== undefined && isBlindTo(nodeOf(pod) || node);
    const isDuplicate =
      nodeOf(pod) === '' && this.#absences.isFromAbsence(record) && this.#namesakes.isCreatedTwice(workload);
    if (isReplacement || isDuplicate) this.#objects.write(path, null);
  }
}
