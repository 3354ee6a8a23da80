/** The pods that a workload has in the store, to judge the decisions of its controller. */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { isTerminating } from '../merge/terminating.ts';
import { textAt } from '../merge/tree.ts';
import { controllerReferenceOf, nameOf, namespaceOf } from './fields.ts';
import { NODES, seemsLost } from './nodes.ts';
import { NAME_IN_PODS_LENGTH, nodeOf, PODS, serves } from './pods.ts';
import type { Objects } from './rule.ts';

/** Of a pod or a node. */
interface Facts {
  readonly revision: number;
  readonly isWell: boolean;
  /** Whether a controller counts the pod, which it does until that ends. */
  readonly isActive: boolean;
  /** The uid of a pod's workload, and the name of its node. */
  readonly workload: string;
  readonly node: string;
}

const isActive = (pod: DecodedObject): boolean =>
  !isTerminating(pod) && !['Succeeded', 'Failed'].includes(textAt(pod.tree, 'status', 'phase'));

export class WorkloadPods {
  readonly #objects: Objects;
  readonly #heirOf: (uid: string) => string;
  /** By path. Without it, each verdict would decode all pods of the workload, and their nodes. */
  readonly #facts = new Map<string, Facts>();

  /** @param heirOf the uid of the owner to which the dependents of this one pass; usually its own */
  constructor(objects: Objects, heirOf: (uid: string) => string) {
    this.#objects = objects;
    this.#heirOf = heirOf;
  }

  reset(): void {
    this.#facts.clear();
  }

  /** The pods of a site that has lost power arrive as ready, and only their nodes tell. @returns paths */
  ready(workload: DecodedObject): string[] {
    return this.#candidates(workload).filter((path) => {
      const pod = this.#factsOf(path);
      return pod.workload === workload.uid && pod.isWell && this.#factsOf(NODES + pod.node).isWell;
    });
  }

  /** Including those that are about to pass to it. @returns paths */
  active(workload: DecodedObject): string[] {
    return this.#candidates(workload).filter((path) => {
      const pod = this.#factsOf(path);
      return pod.isActive && this.#heirOf(pod.workload) === workload.uid;
    });
  }

  hasActiveOn(workload: DecodedObject, node: string): boolean {
    return this.active(workload).some((path) => this.#factsOf(path).node === node);
  }

  #candidates(workload: DecodedObject): string[] {
    const name = nameOf(workload).slice(0, NAME_IN_PODS_LENGTH);
    return this.#objects.list(`${PODS}${namespaceOf(workload)}/${name}`);
  }

  #factsOf(path: string): Facts {
    const revision = this.#objects.revisionOf(path);
    const known = this.#facts.get(path);
    if (known?.revision === revision) return known;
    const object = this.#objects.get(path);
    const facts = {
      revision,
      isWell: object === null || (object.kind === 'Node' ? !seemsLost(object) : serves(object)),
      isActive: object !== null && isActive(object),
      workload: object === null ? '' : textAt(controllerReferenceOf(object), 'uid'),
      node: object === null ? '' : nodeOf(object),
    };
    this.#facts.set(path, facts);
    return facts;
  }
}
