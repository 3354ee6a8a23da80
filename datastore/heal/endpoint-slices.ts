/** Keeps the endpoints of ready pods (pod-endpoints.ts) in EndpointSlices. */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { isTerminating } from '../merge/terminating.ts';
import { EMPTY, equal, itemsAt, nodeAt, number, textAt, type TreeNode } from '../merge/tree.ts';
import type { Absences } from './absences.ts';
import { isSameObject, namespaceOf, numberAt, withField, withItems } from './fields.ts';
import { NODES } from './nodes.ts';
import { combined, hasServingPod, misjudged, podOf, selects, type PodEndpoint } from './pod-endpoints.ts';
import type { HealRule, Objects, Verdict } from './rule.ts';

export const ENDPOINT_SLICES = 'endpointslices/';

const endpointsOfSlice = (slice: DecodedObject | null): PodEndpoint[] =>
  itemsAt(slice?.tree, 'endpoints').map((node) => {
    const ready = nodeAt(node, 'conditions', 'ready');
    // Kubernetes takes an endpoint without this condition as ready.
    return { node, isReady: ready?.kind !== 'bool' || ready.value };
  });

const portsOf = ({ tree }: DecodedObject): TreeNode => nodeAt(tree, 'ports') ?? EMPTY;

const serviceOf = (slice: DecodedObject): string =>
  `${namespaceOf(slice)}/${textAt(slice.tree, 'metadata', 'labels', 'kubernetes.io/service-name')}`;

/** Whether one of these pods belongs to the slice's Service, and is ready in no other slice of that IP family. */
function isLastSlice(objects: Objects, path: string, slice: DecodedObject, pods: Set<string>): boolean {
  const service = serviceOf(slice);
  const family = textAt(slice.tree, 'addressType');
  const families = itemsAt(objects.get(`services/specs/${service}`)?.tree, 'spec', 'ipFamilies');
  if (families.length > 0 && !families.some((one) => textAt(one) === family)) return false;
  const elsewhere = new Set(
    objects
      .list(`${ENDPOINT_SLICES}${namespaceOf(slice)}/`, service.split('/')[1])
      .flatMap((other) => (other === path ? [] : (objects.get(other) ?? [])))
      .filter((other) => serviceOf(other) === service)
      .filter(({ tree }) => textAt(tree, 'addressType') === family)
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
  // After a change of ports, the controller deals all pods out anew, one slice after another.
  if (after !== null && !equal(portsOf(before), portsOf(after))) return null;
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
