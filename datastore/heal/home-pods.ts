/**
 * The site where a pod runs is right about that pod. What others have decided because they took it for lost is
 * reverted. Controllers work from the present state, so they repeat what still holds. People do not, so their
 * deletions stand where that is safe, and are listed first where it is not.
 */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { isTerminating } from '../merge/terminating.ts';
import { EMPTY, equal, nodeAt, number, textAt, type TreeNode } from '../merge/tree.ts';
import type { Absences, Authorship, Knowledge } from './absences.ts';
import {
  conditionOf,
  controllerReferenceOf,
  isSameObject,
  nameOf,
  namespaceOf,
  numberAt,
  ownersOf,
  withFieldOf,
  withoutDeletion,
} from './fields.ts';
import { TEMPLATE_GENERATION } from './generations.ts';
import { evictsPods, NODES, taintsOf } from './nodes.ts';
import { pathOfOwner, workloadOf } from './owners.ts';
import { isEvicted, isReady, isRunning, isUnstarted, nodeOf, PODS, serves } from './pods.ts';
import type { Amendment, Arrival, Assumption, HealRule, Objects } from './rule.ts';

export const DELETION = 'the request to delete';

/** Whether the pod must end for a reason that does not depend on who could reach it. */
function mustEnd(objects: Objects, pod: DecodedObject): boolean {
  if (isTerminating(objects.get(`namespaces/${namespaceOf(pod)}`))) return true;
  const node = objects.get(NODES + nodeOf(pod));
  const taints = node === null ? [] : taintsOf(node);
  if (taints.some((taint) => textAt(taint, 'key') === 'node.kubernetes.io/out-of-service')) return true;
  const owners = ownersOf(pod);
  return (
    owners.length > 0 &&
    owners.every((reference) => {
      const path = pathOfOwner(pod, reference);
      // If an owner of another kind is gone, Kubernetes deletes the pod again.
      if (path === null) return false;
      const owner = objects.get(path);
      // An owner that is stored encrypted cannot be read.
      if (owner === null) return !objects.has(path);
      return isTerminating(owner) || owner.uid !== textAt(reference, 'uid');
    })
  );
}

/** The node controller changes only the one condition. */
const isGivenUp = (pod: DecodedObject): boolean =>
  !serves(pod) && conditionOf(pod, 'ContainersReady') === 'True';

const statusOf = ({ tree }: DecodedObject): TreeNode => nodeAt(tree, 'status') ?? EMPTY;

const hasNoGracePeriod = ({ tree }: DecodedObject): boolean =>
  equal(nodeAt(tree, 'spec', 'terminationGracePeriodSeconds') ?? EMPTY, number('0'));

/** What the peer's version of a pod says about its deletion. `removed`: no version is left. */
type Circumstance = 'evicted' | 'ready' | 'unready' | 'removed';

/** Thousands of decisions can wait to be written, so they keep these facts, and no decoded object. */
interface Subject {
  readonly record: Authorship;
  readonly node: string;
  readonly path: string;
}

export class HomePods implements HealRule {
  readonly resource = PODS;
  readonly runsEarly = true;
  readonly #absences: Absences;
  readonly #objects: Objects;
  /** The uids of the workloads for which a peer has created pods. */
  readonly #replenished = new Set<string>();

  constructor(absences: Absences, objects: Objects) {
    this.#absences = absences;
    this.#objects = objects;
  }

  reset(): void {
    this.#replenished.clear();
  }

  amend({ path, record, shown, arrived, versions, early }: Arrival): Amendment | null {
    if (shown === null && arrived !== null)
      this.#replenished.add(textAt(controllerReferenceOf(arrived), 'uid'));
    if (shown === null) return null;
    const goesOn = arrived !== null && isSameObject(shown, arrived) && !isTerminating(arrived);
    const isRestored = arrived !== null && isGivenUp(shown) && serves(arrived);
    if (early !== null && (!goesOn || isRestored || isEvicted(arrived))) return early.postpone();
    // The corrections of a large site take a while to arrive, and controllers must take in the last one, too.
    if (isRestored) this.#absences.prolong();
    if (goesOn && equal(statusOf(shown), statusOf(arrived))) return null;
    const subject = { record, node: nodeOf(shown), path };
    const knowledge = this.#absences.knowledge(record, subject.node, path);
    early?.assume(this.#hasKnowledge(subject.node, knowledge));
    if (knowledge === 'informed' || isUnstarted(shown)) return null;
    if (arrived === null || !isSameObject(shown, arrived)) return this.#removal(subject, shown, arrived);
    if (subject.node !== nodeOf(arrived)) return null;
    // A peer that has heard of the node again still decides blindly while it holds the pod for unready, or
    // the node for tainted.
    const isMisjudged = (): boolean =>
      (isReady(shown) && !isReady(arrived)) ||
      (isEvicted(arrived) && !evictsPods(this.#objects, subject.node));
    if (knowledge === 'settling' && !isMisjudged()) return null;
    const object = withFieldOf(shown, arrived, 'status');
    if (!isTerminating(arrived) || isTerminating(shown)) return { object, stillHolds: this.#isHome(subject) };
    const wasReady = [arrived, ...versions()].filter(isTerminating).every(isReady);
    const circumstance = isEvicted(arrived) ? 'evicted' : wasReady ? 'ready' : 'unready';
    return { object: withoutDeletion(shown, object), ...this.#reversal(subject, circumstance) };
  }

  /**
   * Without a grace period, an ordinary deletion removes a pod at once. Other pods were removed by force.
   * @param successor the pod that a StatefulSet has made in its place
   */
  #removal(subject: Subject, shown: DecodedObject, successor: DecodedObject | null): Amendment | null {
    if (!hasNoGracePeriod(shown) || !isRunning(shown)) return null;
    const { record, path } = subject;
    const node = successor === null ? '' : nodeOf(successor);
    const mayRunElsewhere = node !== '' && this.#absences.knowledge(record, node, path) === 'informed';
    return mayRunElsewhere ? null : { object: shown, ...this.#reversal(subject, 'removed') };
  }

  #hasKnowledge(node: string, knowledge: Knowledge): Assumption {
    return (record, path) => this.#absences.knowledge(record, node, path) === knowledge;
  }

  #isHome({ record, node, path }: Subject): () => boolean {
    return () => this.#absences.knowledge(record, node, path) !== 'informed';
  }

  #reversal(subject: Subject, circumstance: Circumstance): Omit<Amendment, 'object'> {
    return {
      takenBack: DELETION,
      stillHolds: (pod) =>
        pod !== null &&
        nodeOf(pod) === subject.node &&
        this.#isHome(subject)() &&
        !mustEnd(this.#objects, pod) &&
        !this.#stands(subject, circumstance, pod),
      byPerson: (pod) => circumstance !== 'evicted' && pod !== null && !this.#isWorkOfController(pod),
    };
  }

  /** Whether the deletion did not rest on the belief that the pod was lost. */
  #stands({ record, node, path }: Subject, circumstance: Circumstance, pod: DecodedObject): boolean {
    if (circumstance === 'evicted') return false;
    if (circumstance === 'removed')
      return [path, NODES + node].every((one) => this.#absences.knowledge(record, node, one) !== 'blind');
    if (ownersOf(pod).length === 0) return true;
    // If both sides have worked on the workload, each may have chosen other pods.
    const workload = workloadOf(this.#objects, pod);
    return circumstance === 'ready' && (workload === null || !this.#objects.hasConflict(workload.path));
  }

  /** A write does not say who has made it. But a controller only deletes pods that are surplus or outdated. */
  #isWorkOfController(pod: DecodedObject): boolean {
    const owner = workloadOf(this.#objects, pod)?.object;
    const label = (name: string): string => textAt(pod.tree, 'metadata', 'labels', name);
    if (owner === undefined) return false;
    if (owner.kind === 'DaemonSet')
      return label('pod-template-generation') !== textAt(owner.tree, ...TEMPLATE_GENERATION);
    if (owner.kind !== 'StatefulSet') return !this.#replenished.has(owner.uid);
    const place = Number(nameOf(pod).split('-').at(-1)) - numberAt(owner.tree, 'spec', 'ordinals', 'start');
    return (
      place >= numberAt(owner.tree, 'spec', 'replicas') ||
      label('controller-revision-hash') !== textAt(owner.tree, 'status', 'updateRevision')
    );
  }
}
