/** Keeps the endpoints of this side's pods (pod-endpoints.ts) true in the older kind Endpoints. */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { isTerminating } from '../merge/terminating.ts';
import {
  EMPTY,
  equal,
  fields,
  itemsAt,
  list,
  nodeAt,
  replaceAt,
  textAt,
  type FieldsNode,
  type TreeNode,
} from '../merge/tree.ts';
import type { Absences } from './absences.ts';
import { isSameObject, nameOf, namespaceOf, withItems } from './fields.ts';
import { NODES, seemsLost } from './nodes.ts';
import {
  combined,
  isOfThisSide,
  misjudged,
  pathOf,
  podOf,
  selects,
  type PodEndpoint,
} from './pod-endpoints.ts';
import { hasPods, serves } from './pods.ts';
import type { HealRule, Objects } from './rule.ts';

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

/** Whether Kubernetes' controller writes these Endpoints, and lists only ready pods as ready. */
function followsReadiness(objects: Objects, endpoints: DecodedObject): boolean {
  const service = objects.get(`services/specs/${namespaceOf(endpoints)}/${nameOf(endpoints)}`);
  const listsAll = nodeAt(service?.tree, 'spec', 'publishNotReadyAddresses');
  return (
    nodeAt(service?.tree, 'spec', 'selector') !== undefined && !(listsAll?.kind === 'bool' && listsAll.value)
  );
}

/** The address itself, unless its pod has ended (null) or is lost with its node. */
function updatedAddress(objects: Objects, address: PodAddress): PodAddress | null {
  const pod = objects.get(pathOf(address));
  // Pods may be encrypted, or in another store.
  if (pod === null && (objects.has(pathOf(address)) || !hasPods(objects))) return address;
  if (pod?.uid !== podOf(address) || isTerminating(pod)) return null;
  if (!address.isReady || serves(pod)) return address;
  // On a node that lives, the pod may become ready again before the controller has seen this change.
  const node = objects.get(NODES + textAt(address.node, 'nodeName'));
  return node !== null && seemsLost(node) ? { ...address, isReady: false } : address;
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
  // The version that has won may list pods that are lost. Unlike that of slices, the controller of Endpoints
  // does not react to changes of its objects, so they would stay until another pod of the Service changes.
  review(path) {
    const endpoints = objects.get(path);
    if (endpoints === null || !followsReadiness(objects, endpoints)) return;
    const before = addressesOf(endpoints);
    const after = before.map((address) =>
      podOf(address) !== '' && isOfThisSide(absences, objects, textAt(address.node, 'nodeName'))
        ? updatedAddress(objects, address)
        : address,
    );
    if (after.every((address, i) => address === before[i])) return;
    objects.write(path, withItems(endpoints, ['subsets'], subsetsOf(after.filter((one) => one !== null))));
  },
});
