/**
 * The endpoints of this side's pods. A peer that was away may change them only in the way that the pods
 * themselves, as this replica shows them, call for. The endpoints of other nodes are taken as they arrive.
 */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { isTerminating } from '../merge/terminating.ts';
import {
  EMPTY,
  equal,
  fields,
  itemsAt,
  list,
  nodeAt,
  number,
  replaceAt,
  textAt,
  type FieldsNode,
  type TreeNode,
} from '../merge/tree.ts';
import type { Absences } from './absences.ts';
import { isSameObject, nameOf, namespaceOf, numberAt, withField, withItems } from './fields.ts';
import { NODE_LEASES, NODES } from './nodes.ts';
import { PODS, serves } from './pods.ts';
import type { Arrival, HealRule, Objects, Verdict } from './rule.ts';

export const ENDPOINT_SLICES = 'endpointslices/';

/** An element of `endpoints` in an EndpointSlice, or an address in Endpoints. */
interface PodEndpoint {
  readonly node: TreeNode;
  readonly isReady: boolean;
}

/** The uid, because the pods of a StatefulSet take over names. @returns '' if it is not that of a pod */
const podOf = ({ node }: PodEndpoint): string =>
  textAt(node, 'targetRef', 'kind') === 'Pod' ? textAt(node, 'targetRef', 'uid') : '';

const pathOf = ({ node }: PodEndpoint): string =>
  `${PODS}${textAt(node, 'targetRef', 'namespace')}/${textAt(node, 'targetRef', 'name')}`;

function hasServingPod(objects: Objects, endpoint: PodEndpoint): boolean {
  const pod = objects.get(pathOf(endpoint));
  return pod?.uid === podOf(endpoint) && serves(pod);
}

/** The pods whose endpoints must stay as they are shown, which includes that they have none. */
type Misjudged = (
  arrival: Arrival,
  shown: readonly PodEndpoint[],
  arrived: readonly PodEndpoint[],
) => Set<string>;

const misjudged =
  (absences: Absences, objects: Objects): Misjudged =>
  ({ path, record }, shown, arrived) => {
    const [before, after] = [shown, arrived].map((all) => new Set(all.filter((e) => e.isReady).map(podOf)));
    const pods = new Set<string>();
    for (const endpoint of [...shown, ...arrived]) {
      const uid = podOf(endpoint);
      if (uid === '' || before!.has(uid) === after!.has(uid)) continue;
      const node = textAt(endpoint.node, 'nodeName');
      // A node of this side that has died has renewed nothing, and its pods must not get traffic again.
      const home = objects.writerOf(NODE_LEASES + node);
      const isOfThisSide = home !== null && !absences.has(home);
      if (!isOfThisSide && absences.knowledge(record, node, path) === 'informed') continue;
      if (hasServingPod(objects, endpoint) !== after!.has(uid)) pods.add(uid);
    }
    return pods;
  };

const combined = <T extends PodEndpoint>(
  pods: Set<string>,
  shown: readonly T[],
  arrived: readonly T[],
): T[] => [
  ...arrived.filter((endpoint) => !pods.has(podOf(endpoint))),
  ...shown.filter((endpoint) => pods.has(podOf(endpoint))),
];

const endpointsOfSlice = (slice: DecodedObject | null): PodEndpoint[] =>
  itemsAt(slice?.tree, 'endpoints').map((node) => {
    const ready = nodeAt(node, 'conditions', 'ready');
    // Kubernetes takes an endpoint without this condition as ready.
    return { node, isReady: ready?.kind !== 'bool' || ready.value };
  });

/** Whether a Service selects the pod of an endpoint. @param name with its namespace */
function selects(objects: Objects, name: string, endpoint: PodEndpoint): boolean {
  const service = objects.get(`services/specs/${name}`);
  const selector = nodeAt(service?.tree, 'spec', 'selector');
  if (selector?.kind !== 'fields') return false;
  const labels = nodeAt(objects.get(pathOf(endpoint))?.tree, 'metadata', 'labels');
  return [...selector.entries].every(([label, value]) => equal(nodeAt(labels, label) ?? EMPTY, value));
}

const serviceOf = (slice: DecodedObject): string =>
  `${namespaceOf(slice)}/${textAt(slice.tree, 'metadata', 'labels', 'kubernetes.io/service-name')}`;

/** Whether one of these pods belongs to the slice's Service, and is ready in no other slice of that IP family. */
function isLastSlice(objects: Objects, path: string, slice: DecodedObject, pods: Set<string>): boolean {
  const service = serviceOf(slice);
  const elsewhere = new Set(
    objects
      .list(`${ENDPOINT_SLICES}${namespaceOf(slice)}/`, service.split('/')[1])
      .flatMap((other) => (other === path ? [] : (objects.get(other) ?? [])))
      .filter((other) => serviceOf(other) === service)
      .filter(({ tree }) => textAt(tree, 'addressType') === textAt(slice.tree, 'addressType'))
      .flatMap(endpointsOfSlice)
      .filter(({ isReady }) => isReady)
      .map(podOf),
  );
  return endpointsOfSlice(slice).some(
    (one) => pods.has(podOf(one)) && !elsewhere.has(podOf(one)) && selects(objects, service, one),
  );
}

/**
 * After a heal, a pod can be in the slices of both sites. A controller whose cache is behind may then remove
 * it from one as a duplicate, although the other is gone already.
 * @param after what a client writes; null for a deletion
 */
export function verdictOnSlice(objects: Objects, path: string, after: DecodedObject | null): Verdict {
  const before = objects.get(path);
  const service = before && objects.get(`services/specs/${serviceOf(before)}`);
  if (before === null || service === null || isTerminating(service)) return null;
  const kept = new Set(endpointsOfSlice(after).map(podOf));
  const dropped = endpointsOfSlice(before)
    .filter((one) => one.isReady && !kept.has(podOf(one)) && hasServingPod(objects, one))
    // The controller is right to leave out the pods of a deleted node.
    .filter(({ node }) => objects.has(NODES + textAt(node, 'nodeName')));
  return dropped.length > 0 && isLastSlice(objects, path, before, new Set(dropped.map(podOf)))
    ? { refused: 'no other EndpointSlice lists a ready pod of this one' }
    : null;
}

export const endpointSliceRule = (absences: Absences, objects: Objects): HealRule => ({
  resource: ENDPOINT_SLICES,
  amend(arrival) {
    const { shown, arrived } = arrival;
    if (shown === null || (arrived !== null && !isSameObject(shown, arrived))) return null;
    const [before, after] = [endpointsOfSlice(shown), endpointsOfSlice(arrived)];
    const pods = misjudged(absences, objects)(arrival, before, after);
    if (arrived === null) {
      if (pods.size === 0) return null;
      // The peer has found it empty, and did not know of the pods that were added here.
      const isBlind = before.some(
        ({ node }) => absences.knowledge(arrival.record, textAt(node, 'nodeName'), arrival.path) === 'blind',
      );
      if (isBlind)
        return { object: shown, stillHolds: () => objects.has(`services/specs/${serviceOf(shown)}`) };
      // While two controllers run, each may take another slice for the duplicate.
      const stillHolds = (): boolean => isLastSlice(objects, arrival.path, shown, pods);
      return stillHolds() ? { object: shown, stillHolds } : null;
    }
    // The controller stops working on a Service whose slice has a lower generation than it has written.
    const generations = [shown, arrived].map(({ tree }) => numberAt(tree, 'metadata', 'generation'));
    if (pods.size === 0 && generations[1]! >= generations[0]!) return null;
    const endpoints = combined(pods, before, after).map(({ node }) => node);
    const generation = number(String(Math.max(...generations) + 1));
    return {
      object: withField(withItems(arrived, ['endpoints'], endpoints), ['metadata', 'generation'], generation),
    };
  },
});

interface PodAddress extends PodEndpoint {
  readonly ports: TreeNode | undefined;
}

const listOf = (isReady: boolean): string => (isReady ? 'addresses' : 'notReadyAddresses');

const addressesOf = ({ tree }: DecodedObject): PodAddress[] =>
  itemsAt(tree, 'subsets').flatMap((subset) =>
    [true, false].flatMap((isReady) =>
      itemsAt(subset, listOf(isReady)).map((node) => ({ node, isReady, ports: nodeAt(subset, 'ports') })),
    ),
  );

/** One subset for each list of ports. */
function subsetsOf(addresses: readonly PodAddress[]): FieldsNode[] {
  const groups: PodAddress[][] = [];
  for (const address of addresses) {
    const group = groups.find(([first]) => equal(first!.ports ?? EMPTY, address.ports ?? EMPTY));
    if (group === undefined) groups.push([address]);
    else group.push(address);
  }
  return groups.map((group) => {
    const lists = [true, false].flatMap((isReady) => {
      const nodes = group.filter((address) => address.isReady === isReady).map(({ node }) => node);
      return nodes.length === 0 ? [] : [[listOf(isReady), list(nodes)] as const];
    });
    return replaceAt(fields(lists), ['ports'], group[0]!.ports);
  });
}

export const endpointsRule = (absences: Absences, objects: Objects): HealRule => ({
  resource: 'services/endpoints/',
  amend(arrival) {
    const { shown, arrived } = arrival;
    if (shown === null || arrived === null) return null;
    // If both sites have created the Service, the Endpoints that win take over the pods of this side.
    const before = addressesOf(shown).filter(
      (address) =>
        isSameObject(shown, arrived) ||
        selects(objects, `${namespaceOf(arrived)}/${nameOf(arrived)}`, address),
    );
    const after = addressesOf(arrived);
    const pods = misjudged(absences, objects)(arrival, before, after);
    if (pods.size === 0) return null;
    return { object: withItems(arrived, ['subsets'], subsetsOf(combined(pods, before, after))) };
  },
});
