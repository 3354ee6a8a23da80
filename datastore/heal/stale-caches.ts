/**
 * After a heal the pods of the other side turn out to be ready. Controllers learn that from their caches a
 * little later, perhaps after a new spec, and would delete at once the pods that they still hold for lost.
 * So for some seconds this replica refuses to begin the deletion of these pods.
 */
import { errUnavailable } from '../base/errors.ts';
import type { EtcdError } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import { decode } from '../merge/codec/codec.ts';
import type { DecodedObject } from '../merge/codec/codec.ts';
import { textAt } from '../merge/tree.ts';
import { conditionOf, isTerminating } from './fields.ts';
import { PODS } from './pods.ts';
import type { Arrival, HealRule, Objects } from './rule.ts';

const serves = (pod: DecodedObject): boolean => conditionOf(pod, 'Ready') === 'True' && !isTerminating(pod);

export class StaleCaches implements HealRule {
  readonly resource = PODS;
  readonly #clock: Clock;
  readonly #objects: Objects;
  /** The pods that have recovered, and until when a cache may not know it. */
  readonly #recovered = new Set<string>();
  #untilMs = 0;

  constructor(clock: Clock, objects: Objects) {
    this.#clock = clock;
    this.#objects = objects;
  }

  amend({ path, shown, arrived }: Arrival): null {
    if (shown === null || arrived === null || serves(shown) || !serves(arrived)) return null;
    if (textAt(shown.tree, 'status', 'phase') !== 'Running') return null;
    this.#recovered.add(path);
    this.#untilMs = this.#clock.monotonicMs() + limits.heal_caches_ms;
    return null;
  }

  /** For a client's put of a pod. */
  refusalOf(path: string, value: Uint8Array): EtcdError | null {
    if (this.#recovered.size === 0) return null;
    const seconds = Math.ceil((this.#untilMs - this.#clock.monotonicMs()) / 1_000);
    if (seconds <= 0) this.#recovered.clear();
    const [before, after] = this.#recovered.has(path) ? [this.#objects.get(path), decode(value)] : [];
    if (before == null || after == null || isTerminating(before) || !isTerminating(after)) return null;
    return errUnavailable(`the site of this pod has just reconnected; delete it in ${seconds} s`);
  }
}
