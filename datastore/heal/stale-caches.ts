/**
 * After a heal the pods of the other side turn out to be ready. Controllers learn that from their caches a
 * little later, perhaps after a new spec, and would delete at once the pods that they still hold for lost.
 * So for some seconds this replica refuses to begin the deletion of a ready pod. That also keeps a controller
 * from choosing among pods whose corrections are still on their way.
 */
import { errUnavailable } from '../base/errors.ts';
import type { EtcdError } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import { decode } from '../merge/codec/codec.ts';
import type { DecodedObject } from '../merge/codec/codec.ts';
import { isTerminating } from '../merge/terminating.ts';
import { textAt } from '../merge/tree.ts';
import { conditionOf } from './fields.ts';
import { beginsDeletion, PODS } from './pods.ts';
import type { Arrival, HealRule, Objects } from './rule.ts';

const serves = (pod: DecodedObject): boolean => conditionOf(pod, 'Ready') === 'True' && !isTerminating(pod);

export class StaleCaches implements HealRule {
  readonly resource = PODS;
  readonly #clock: Clock;
  readonly #objects: Objects;
  /** Until when a cache may be behind; null: none is. */
  #untilMs: number | null = null;

  constructor(clock: Clock, objects: Objects) {
    this.#clock = clock;
    this.#objects = objects;
  }

  amend({ shown, arrived }: Arrival): null {
    if (shown === null || arrived === null || serves(shown) || !serves(arrived)) return null;
    if (textAt(shown.tree, 'status', 'phase') === 'Running') this.corrected();
    return null;
  }

  /** A pod was corrected, here or at its home. */
  corrected(): void {
    this.#untilMs = this.#clock.monotonicMs() + limits.heal_caches_ms;
  }

  /** For a client's put of a pod. */
  refusalOf(path: string, value: Uint8Array): EtcdError | null {
    if (this.#untilMs === null) return null;
    const seconds = Math.ceil((this.#untilMs - this.#clock.monotonicMs()) / 1_000);
    if (seconds <= 0) this.#untilMs = null;
    const before = seconds > 0 ? this.#objects.get(path) : null;
    // The eviction from a dead node is not repeated for long. If the pod is ready after all, its home knows.
    if (before === null || !serves(before) || !beginsDeletion(before, decode(value))) return null;
    return errUnavailable(`the sites have just reconnected; delete the pod in ${seconds} s`);
  }
}
