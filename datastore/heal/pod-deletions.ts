/**
 * While sites reconnect, a controller may learn of a new spec before it learns which pods are ready or gone, and
 * delete too many. So a deletion passes at once only if the workload keeps the ready pods that it demands.
 *
 * People may delete any pod, but a write does not say who has made it. A controller, however, does nothing else
 * for a workload while it waits for a deletion. So the deletion waits, and `observedGeneration` of the workload
 * is cleared. If the controller sets it again, the deletion is somebody else's, and passes. Otherwise it is
 * refused, and the controller, which has that change in its queue, decides again at once.
 */
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import type { DecodedObject } from '../merge/codec/codec.ts';
import { isTerminating } from '../merge/terminating.ts';
import { number } from '../merge/tree.ts';
import { numberAt, withField } from './fields.ts';
import { evictsPods } from './nodes.ts';
import { workloadOf } from './owners.ts';
import { isEvicted, nodeOf, serves } from './pods.ts';
import type { Objects, Verdict, WriteLater } from './rule.ts';
import type { WorkloadPods } from './workload-pods.ts';

const OBSERVED = ['status', 'observedGeneration'];

/** How many ready pods the controller of a workload must leave. */
function demandOf({ kind, tree }: DecodedObject): number {
  if (kind === 'ReplicaSet' || kind === 'ReplicationController') return numberAt(tree, 'spec', 'replicas');
  // A DaemonSet leaves out the nodes that it still takes for unreachable, so its updates pause.
  return kind === 'DaemonSet' ? Infinity : 0;
}

interface WaitingDeletion {
  /** The path of the workload. */
  readonly workload: string;
  readonly sinceMs: number;
  tries: number;
  hasControllerAnswered: boolean;
}

export class PodDeletions {
  readonly #clock: Clock;
  readonly #objects: Objects;
  readonly #pods: WorkloadPods;
  readonly #later: WriteLater;
  /** By the path of the pod, the oldest first. */
  readonly #waiting = new Map<string, WaitingDeletion>();

  constructor(clock: Clock, objects: Objects, pods: WorkloadPods, later: WriteLater) {
    this.#clock = clock;
    this.#objects = objects;
    this.#pods = pods;
    this.#later = later;
  }

  /** Whether a deletion waits. Forgets those whose clients have given up. */
  hasWaiting(): boolean {
    for (const [path, { sinceMs }] of this.#waiting) {
      if (this.#clock.monotonicMs() - sinceMs < limits.heal_settle_ms) return true;
      this.#waiting.delete(path);
    }
    return false;
  }

  isWaiting(path: string): boolean {
    return this.#waiting.has(path);
  }

  /** Must be called with each put of a workload by a client. */
  workloadWritten(path: string, after: DecodedObject): void {
    if (numberAt(after.tree, ...OBSERVED) === 0) return;
    if (numberAt(this.#objects.get(path)?.tree, ...OBSERVED) !== 0) return;
    for (const one of this.#waiting.values()) if (one.workload === path) one.hasControllerAnswered = true;
  }

  /** For a put that begins the deletion of this pod. */
  verdictOn(path: string, pod: DecodedObject): Verdict {
    const verdict = this.#decide(path, pod);
    if (verdict !== 'wait') this.#waiting.delete(path);
    return verdict;
  }

  #decide(path: string, pod: DecodedObject): Verdict {
    if (!serves(pod)) return null;
    if (isEvicted(pod) && !evictsPods(this.#objects, nodeOf(pod)))
      return { refused: 'the node of this pod is reachable again' };
    const workload = workloadOf(this.#objects, pod);
    if (workload === null || isTerminating(workload.object)) return null;
    const demand = demandOf(workload.object);
    if (demand <= 0 || this.#pods.ready(workload.object).filter((other) => other !== path).length >= demand)
      return null;
    const waiting = this.#waiting.get(path) ?? {
      workload: workload.path,
      sinceMs: this.#clock.monotonicMs(),
      tries: 0,
      hasControllerAnswered: false,
    };
    if (waiting.hasControllerAnswered) return null;
    if (++waiting.tries >= limits.heal_deletion_tries)
      return { refused: `the ${workload.object.kind} needs this pod; try again` };
    this.#waiting.set(path, waiting);
    this.#later(workload.path, () => this.#askController(workload.path));
    return 'wait';
  }

  #askController(path: string): void {
    const workload = this.#objects.get(path);
    if (workload !== null && numberAt(workload.tree, ...OBSERVED) !== 0)
      this.#objects.write(path, withField(workload, OBSERVED, number('0')));
  }
}
