/**
 * A site that evicts a pod of this side also creates a replacement, which waits if it fits nowhere else. At
 * the heal it would start beside the pod that has run on, and Kubernetes might keep the wrong one. So it is
 * deleted. If its ReplicaSet still needs a pod, it creates another.
 */
import type { Key } from '../replica/types.ts';
import { isTerminating } from '../merge/terminating.ts';
import type { Absences, Authorship } from './absences.ts';
import { controllerOf } from './fields.ts';
import { isUnstarted, nodeOf, PODS } from './pods.ts';
import type { Arrival, HealRule, Objects } from './rule.ts';

/** It must see a change before `podRule` amends it. */
export class Replacements implements HealRule {
  readonly resource = PODS;
  readonly #absences: Absences;
  readonly #objects: Objects;
  /** By the uid of a ReplicaSet: a node of this side on which a peer has given up one of its pods. */
  readonly #evictedFrom = new Map<string, string>();
  /** By path: the waiting pods that have arrived, until they are reviewed. */
  readonly #waiting = new Map<string, { readonly key: Key; readonly record: Authorship }>();

  constructor(absences: Absences, objects: Objects) {
    this.#absences = absences;
    this.#objects = objects;
  }

  amend({ key, path, record, shown, arrived }: Arrival): null {
    if (!this.#absences.isSettling) this.#evictedFrom.clear();
    const owner = arrived && controllerOf(arrived, 'apps/v1', 'ReplicaSet');
    if (arrived === null || !owner) return null;
    if (isUnstarted(arrived)) {
      // The record itself may have left its log by the review.
      const context = record.context();
      this.#waiting.set(path, { key, record: { log: record.log, context: () => context } });
    }
    const isEvicted = shown !== null && !isTerminating(shown) && isTerminating(arrived);
    if (isEvicted && this.#absences.knowledge(record, nodeOf(shown), key) === 'blind')
      this.#evictedFrom.set(owner.uid, nodeOf(shown));
    return null;
  }

  review(path: string): void {
    const arrival = this.#waiting.get(path);
    this.#waiting.delete(path);
    const pod = arrival === undefined ? null : this.#objects.get(path);
    if (arrival === undefined || pod === null || !isUnstarted(pod)) return;
    const node = this.#evictedFrom.get(controllerOf(pod, 'apps/v1', 'ReplicaSet')?.uid ?? '');
    // On a node of the other side it may be starting.
    const isBlindTo = (one: string): boolean =>
      this.#absences.knowledge(arrival.record, one, arrival.key) === 'blind';
    if (node !== undefined && isBlindTo(nodeOf(pod) || node)) this.#objects.write(path, null);
  }
}
