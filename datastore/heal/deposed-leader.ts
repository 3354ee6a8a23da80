/**
 * During a cut each side elects a kube-controller-manager. The one whose Lease loses at the heal works on
 * until its renew deadline. If both then reduce a workload, each may choose other pods, and too few remain.
 * So for the duration of that Lease, the losing side refuses to begin the deletion of a pod on a node.
 * Nor does it start the work of a Job or CronJob, which would run twice.
 */
import { errUnavailable } from '../base/errors.ts';
import type { EtcdError } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import { decode } from '../merge/codec/codec.ts';
import type { DecodedObject } from '../merge/codec/codec.ts';
import { textAt } from '../merge/tree.ts';
import { tickOf } from './cron-jobs.ts';
import { controllerOf, numberAt } from './fields.ts';
import { JOBS } from './jobs.ts';
import { beginsDeletion, PODS } from './pods.ts';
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

  /** For a put of a client while `mayBeWorking`. */
  refusalOf(path: string, value: Uint8Array): EtcdError | null {
    if (!path.startsWith(PODS) && !path.startsWith(JOBS)) return null;
    const [before, after] = [this.#objects.get(path), decode(value)];
    if (before === null && after !== null && startsWork(after))
      return errUnavailable(
        'the sites have just reconnected, and the controller manager of another one leads',
      );
    if (!beginsDeletion(before, after)) return null;
    const seconds = Math.ceil((this.#stopsAtMs! - this.#clock.monotonicMs()) / 1_000);
    return errUnavailable(
      `the sites have just reconnected, and two controller managers may lead; delete the pod in ${seconds} s`,
    );
  }
}
