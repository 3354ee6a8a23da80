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
import { nodeAt, number, textAt } from '../merge/tree.ts';
import { controllerReferenceOf, nameOf, namespaceOf, numberAt, shareOf, withField } from './fields.ts';
import { NODES, taintsOf } from './nodes.ts';
import { workloadOf } from './owners.ts';
import { isEvicted, NAME_IN_PODS_LENGTH, nodeOf, PODS, serves } from './pods.ts';
import type { Objects, Verdict, WriteLater } from './rule.ts';

const OBSERVED = ['status', 'observedGeneration'];

/** How many ready pods the controller of a workload never goes below by itself. */
function demandOf({ kind, tree }: DecodedObject): number {
  if (kind === 'ReplicaSet' || kind === 'ReplicationController') return numberAt(tree, 'spec', 'replicas');
  if (kind !== 'DaemonSet') return 0;
  // During a partition, the pods on unreachable nodes count as misscheduled.
  const nodes =
    numberAt(tree, 'status', 'desiredNumberScheduled') + numberAt(tree, 'status', 'numberMisscheduled');
  const allowed = shareOf(nodeAt(tree, 'spec', 'updateStrategy', 'rollingUpdate', 'maxUnavailable'), nodes);
  return nodes - Math.ceil(allowed);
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
  readonly #later: WriteLater;
  /** By the path of the pod, the oldest first. */
  readonly #waiting = new Map<string, WaitingDeletion>();
  /** By path: the uid of the workload for which a pod serves. Else each deletion would decode all pods. */
  readonly #serving = new Map<string, { readonly revision: number; readonly workload: string }>();

  constructor(clock: Clock, objects: Objects, later: WriteLater) {
    this.#clock = clock;
    this.#objects = objects;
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

  reset(): void {
    this.#serving.clear();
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
    if (isEvicted(pod) && !this.#isTainted(nodeOf(pod)))
      return { refused: 'the node of this pod is reachable again' };
    const workload = workloadOf(this.#objects, pod);
    if (workload === null || isTerminating(workload.object)) return null;
    const demand = demandOf(workload.object);
    if (demand <= 0 || this.#readyPodsOf(workload.object) > demand) return null;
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

  #isTainted(name: string): boolean {
    const node = this.#objects.get(NODES + name);
    return node === null || taintsOf(node).some((taint) => textAt(taint, 'effect') === 'NoExecute');
  }

  #readyPodsOf(workload: DecodedObject): number {
    const prefix = `${PODS}${namespaceOf(workload)}/${nameOf(workload).slice(0, NAME_IN_PODS_LENGTH)}`;
    return this.#objects.list(prefix).filter((path) => this.#servedBy(path) === workload.uid).length;
  }

  #servedBy(path: string): string {
    const revision = this.#objects.revisionOf(path);
    const known = this.#serving.get(path);
    if (known?.revision === revision) return known.workload;
    const pod = this.#objects.get(path);
    const workload = pod !== null && serves(pod) ? textAt(controllerReferenceOf(pod), 'uid') : '';
    this.#serving.set(path, { revision, workload });
    return workload;
  }
}
