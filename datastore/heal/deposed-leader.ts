/**
 * During a cut each side elects a kube-controller-manager. The one whose Lease loses at the heal works on
 * until its renew deadline. If both then reduce a workload, each may choose other pods, and too few remain.
 * So until that Lease has expired, the writes with which it could do harm wait at its site. Those of the
 * controller manager end with it, and those of people are carried out afterwards.
 */
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import type { DecodedObject } from '../merge/codec/codec.ts';
import { textAt } from '../merge/tree.ts';
import { tickOf } from './cron-jobs.ts';
import { controllerOf, numberAt } from './fields.ts';
import { beginsDeletion } from './pods.ts';
import type { Arrival, HealRule, Objects } from './rule.ts';

const startsWork = (object: DecodedObject): boolean =>
  controllerOf(object, 'batch/v1', 'Job') !== undefined || tickOf(object) !== null;

export class DeposedLeader implements HealRule {
  readonly resource = 'leases/kube-system/kube-controller-manager';
  readonly #clock: Clock;
  readonly #objects: Objects;
  /** When it has stopped for certain; null: there is none. */
  #stopsAtMs: number | null = null;

  constructor(clock: Clock, objects: Objects) {
    this.#clock = clock;
    this.#objects = objects;
  }

  amend({ shown, arrived, wasUnseen }: Arrival): null {
    const [before, after] = [shown, arrived].map((lease) => textAt(lease?.tree, 'spec', 'holderIdentity'));
    if (!wasUnseen || before === '' || before === after) return null;
    const durationMs = numberAt(shown?.tree, 'spec', 'leaseDurationSeconds') * 1_000;
    this.#stopsAtMs = this.#clock.monotonicMs() + Math.min(durationMs, limits.heal_two_leaders_ms);
    return null;
  }

  get mayBeWorking(): boolean {
    if (this.#stopsAtMs !== null && this.#clock.monotonicMs() >= this.#stopsAtMs) this.#stopsAtMs = null;
    return this.#stopsAtMs !== null;
  }

  /** False if the leader uses another replica, so that no write here is one of its controllers'. */
  get mayLeadHere(): boolean {
    return this.#objects.writerOf(this.resource) === null || this.#objects.isWrittenHere(this.resource);
  }

  /** Whether a client's put must wait: it stops a pod, changes a ReplicaSet, or starts the work of a Job. */
  holdsBack(before: DecodedObject | null, after: DecodedObject): boolean {
    if (!this.mayBeWorking) return false;
    if (after.kind === 'ReplicaSet') return true;
    return before === null ? startsWork(after) : beginsDeletion(before, after);
  }
}
