/**
 * The endpoints of this side's pods. A peer that was away may change them only in the way that the pods
 * themselves, as this replica shows them, call for. The endpoints of other nodes are taken as they arrive.
 */
import { EMPTY, equal, nodeAt, textAt, type TreeNode } from '../merge/tree.ts';
import type { Absences } from './absences.ts';
import { NODE_LEASES } from './nodes.ts';
import { PODS, serves } from './pods.ts';
import type { Arrival, Objects } from './rule.ts';

/** An element of `endpoints` in an EndpointSlice, or an address in Endpoints. */
export interface PodEndpoint {
  readonly node: TreeNode;
  readonly isReady: boolean;
}

/** The uid, because the pods of a StatefulSet take over names. @returns '' if it is not that of a pod */
export const podOf = ({ node }: PodEndpoint): string =>
  textAt(node, 'targetRef', 'kind') === 'Pod' ? textAt(node, 'targetRef', 'uid') : '';

export const pathOf = ({ node }: PodEndpoint): string =>
  `${PODS}${textAt(node, 'targetRef', 'namespace')}/${textAt(node, 'targetRef', 'name')}`;

export function hasServingPod(objects: Objects, endpoint: PodEndpoint): boolean {
  const pod = objects.get(pathOf(endpoint));
  return pod?.uid === podOf(endpoint) && serves(pod);
}

export function isOfThisSide(absences: Absences, objects: Objects, node: string): boolean {
  const home = objects.writerOf(NODE_LEASES + node);
  return home !== null && !absences.has(home);
}

/** The pods whose endpoints must stay as they are shown, which includes that they have none. */
type Misjudged = (
  arrival: Arrival,
  shown: readonly PodEndpoint[],
  arrived: readonly PodEndpoint[],
) => Set<string>;

export const misjudged =
  (absences: Absences, objects: Objects): Misjudged =>
  ({ path, record }, shown, arrived) => {
    const [before, after] = [shown, arrived].map((all) => new Set(all.filter((e) => e.isReady).map(podOf)));
    const pods = new Set<string>();
    for (const endpoint of [...shown, ...arrived]) {
      const uid = podOf(endpoint);
      if (uid === '' || before!.has(uid) === after!.has(uid)) continue;
      const node = textAt(endpoint.node, 'nodeName');
      // A node of this side that has died has renewed nothing, and its pods must not get traffic again.
      if (!isOfThisSide(absences, objects, node) && absences.knowledge(record, node, path) === 'informed')
        continue;
      if (hasServingPod(objects, endpoint) !== after!.has(uid)) pods.add(uid);
    }
    return pods;
  };

export const combined = <T extends PodEndpoint>(
  pods: Set<string>,
  shown: readonly T[],
  arrived: readonly T[],
): T[] => [
  ...arrived.filter((endpoint) => !pods.has(podOf(endpoint))),
  ...shown.filter((endpoint) => pods.has(podOf(endpoint))),
];

/** Whether a Service selects the pod of an endpoint. @param name with its namespace */
export function selects(objects: Objects, name: string, endpoint: PodEndpoint): boolean {
  const service = objects.get(`services/specs/${name}`);
  const selector = nodeAt(service?.tree, 'spec', 'selector');
  if (selector?.kind !== 'fields') return false;
  const labels = nodeAt(objects.get(pathOf(endpoint))?.tree, 'metadata', 'labels');
  return [...selector.entries].every(([label, value]) => equal(nodeAt(labels, label) ?? EMPTY, value));
}
