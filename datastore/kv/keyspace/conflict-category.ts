/** Tells the conflicts that a person wants to see from the many that Kubernetes causes by itself. */
import type { DecodedObject } from '../../merge/codec/codec.ts';
import type { DecodedHead } from '../../merge/resolve/resolve.ts';
import { equal, itemsAt, nodeAt, replaceAt, textAt, type FieldsNode } from '../../merge/tree.ts';
import { compareStamps, inContext, Space, type Key, type Stamp } from '../../replication/types.ts';
import type { Conflict } from './conflict.ts';

/**
 * `edit`: a person or an application may have written it. `controller`: an object that a controller makes,
 * and makes again. `routine`: heartbeats, events and status.
 */
export type Category = 'edit' | 'controller' | 'routine';

/** By key, because the values may be encrypted. */
const ROUTINE_KEY = /\/(?:(?:leases|events|peerserverleases)\/[^/]+|masterleases)\/[^/]+$/;
const ROUTINE_KINDS = new Set(['coordination.k8s.io/Lease', 'Event', 'events.k8s.io/Event']);
const ROUTINE_PATHS = [
  'status/',
  'metadata/generation',
  'metadata/managedFields',
  'metadata/annotations/deployment.kubernetes.io~1',
  'metadata/annotations/kubectl.kubernetes.io~1last-applied-configuration',
];
const CONTROLLER_KEYS = [
  /\/(?:endpointslices|services\/endpoints|leases)\/[^/]+\/[^/]+$/,
  /\/(?:ranges|ipaddresses|volumeattachments)\/[^/]+$/,
  /\/configmaps\/[^/]+\/kube-root-ca\.crt$/,
  /\/serviceaccounts\/[^/]+\/default$/,
];
const CONTROLLER_PATH = /^spec\/taints\/.*node\.kubernetes\.io/;

const CONTROL_PLANE =
  /^(?:kube-apiserver|kube-controller-manager|api-priority-and-fairness|clusterrole-aggr)/;

const isRoutine = (path: string): boolean => ROUTINE_PATHS.some((start) => `${path}/`.startsWith(start));

/** Each apiserver creates the default roles and much else when it starts. */
function isOfControlPlane(object: DecodedObject | null): boolean {
  const managers = itemsAt(object?.tree, 'metadata', 'managedFields').map((entry) =>
    textAt(entry, 'manager'),
  );
  return (
    (managers.length > 0 && managers.every((manager) => CONTROL_PLANE.test(manager))) ||
    textAt(object?.tree, 'metadata', 'labels', 'kube-aggregator.kubernetes.io/automanaged') !== ''
  );
}

/** @param object null if the value cannot be decoded */
export const isMadeByController = (key: Key, object: DecodedObject | null): boolean =>
  CONTROLLER_KEYS.some((pattern) => pattern.test(key)) ||
  isOfControlPlane(object) ||
  itemsAt(object?.tree, 'metadata', 'ownerReferences').some((owner) => {
    const flag = nodeAt(owner, 'controller');
    return flag?.kind === 'bool' && flag.value;
  });

const objectOf = (head: DecodedHead | undefined): DecodedObject | null =>
  head === undefined || head.object === 'opaque' ? null : head.object;

const withoutStatus = ({ tree }: DecodedObject): FieldsNode =>
  replaceAt(replaceAt(tree, ['status'], undefined), ['metadata', 'managedFields'], undefined);

/** Whether all that the loser has changed without the winner's knowledge is routine. */
function hasOnlyRoutineChanges({ dots }: DecodedHead, { context }: DecodedHead): boolean {
  if (dots === null || dots.exceptions.size === 0 || !inContext(context, dots.defaultDot)) return false;
  return [...dots.exceptions].every(([path, dot]) => inContext(context, dot) || isRoutine(path));
}

export function categoryOf({ key, space, kind, rule, path, value, merge, ...writes }: Conflict): Category {
  if (space === Space.system || ROUTINE_KINDS.has(kind) || isRoutine(path)) return 'routine';
  if (merge === undefined) return 'edit';
  if (ROUTINE_KEY.test(key) && kind === 'opaque') return 'routine';
  const headAt = (stamp: Stamp): DecodedHead | undefined =>
    merge.heads.find((head) => compareStamps(head.stamp, stamp) === 0);
  const [loser, winner] = [headAt(writes.loser), headAt(writes.winner)];
  const [lost, won] = [objectOf(loser), objectOf(winner)];
  if (path === '' && value !== null && lost !== null && rule !== 'uid') {
    if (won !== null && equal(withoutStatus(lost), withoutStatus(won))) return 'routine';
    if (winner !== undefined && hasOnlyRoutineChanges(loser!, winner)) return 'routine';
  }
  return isMadeByController(key, lost ?? won) || CONTROLLER_PATH.test(path) ? 'controller' : 'edit';
}
