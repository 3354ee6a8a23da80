/** The home of a node is right about whether it is alive. */
import { unlessDamaged } from '../disk/journal/errors.ts';
import type { DecodedObject } from '../merge/codec/codec.ts';
import { itemsAt, textAt, type TreeNode } from '../merge/tree.ts';
import type { Absences, Heartbeat, StoredRenewal } from './absences.ts';
import { conditionOf, isSameObject, numberAt, withFieldOf, withItems } from './fields.ts';
import type { HealRule, Objects } from './rule.ts';

/** Kubernetes stores Nodes under their former name. */
export const NODES = 'minions/';

export const NODE_LEASES = 'leases/kube-node-lease/';

/** The kubelet's default. */
const LEASE_SECONDS = 40;

export const heartbeatOf = (lease: DecodedObject | null): Heartbeat => ({
  renewTime: textAt(lease?.tree, 'spec', 'renewTime'),
  validMs: (numberAt(lease?.tree, 'spec', 'leaseDurationSeconds') || LEASE_SECONDS) * 1_000,
});

/**
 * The Leases that were last renewed at this replica. Only the time of day tells how long it was down since.
 * @param nowMs since the epoch. If that is long before a renewal, the clock has lost its time with the power
 */
export function renewalsIn(objects: Objects, nowMs: number): StoredRenewal[] {
  const paths = objects.list(NODE_LEASES).filter((path) => objects.isWrittenHere(path));
  return paths.map((path) => {
    const { renewTime, validMs } = heartbeatOf(unlessDamaged(() => objects.get(path), null));
    const leftMs = validMs - Math.abs(nowMs - (Date.parse(renewTime) || 0));
    return {
      node: path.slice(NODE_LEASES.length),
      stamp: objects.stampOf(path)!,
      renewTime,
      validMs: leftMs,
    };
  });
}

export const taintsOf = ({ tree }: DecodedObject): readonly TreeNode[] => itemsAt(tree, 'spec', 'taints');

/** Whether a node gives Kubernetes a reason to evict its pods. */
export function evictsPods(objects: Objects, name: string): boolean {
  const node = objects.get(NODES + name);
  return node === null || taintsOf(node).some((taint) => textAt(taint, 'effect') === 'NoExecute');
}

/** The taints that follow from the condition Ready. */
const isAboutHealth = (taint: TreeNode): boolean =>
  ['node.kubernetes.io/unreachable', 'node.kubernetes.io/not-ready'].includes(textAt(taint, 'key'));

export const seemsLost = (node: DecodedObject): boolean =>
  conditionOf(node, 'Ready') === 'Unknown' || taintsOf(node).some(isAboutHealth);

export const nodeRule = (absences: Absences): HealRule => ({
  resource: NODES,
  amend({ path, record, shown, arrived }) {
    if (shown === null || arrived === null || !isSameObject(shown, arrived)) return null;
    const knowledge = (): string => absences.knowledge(record, path.slice(NODES.length), path);
    const isGivenUp = seemsLost(arrived) && !seemsLost(shown);
    if (knowledge() === 'informed' || (knowledge() === 'settling' && !isGivenUp)) return null;
    const taints = [
      ...taintsOf(arrived).filter((taint) => !isAboutHealth(taint)),
      ...taintsOf(shown).filter(isAboutHealth),
    ];
    return {
      object: withItems(withFieldOf(shown, arrived, 'status'), ['spec', 'taints'], taints),
      ...(isGivenUp ? { takenBack: 'the verdict that the node is unreachable' } : {}),
      stillHolds: () => knowledge() !== 'informed',
    };
  },
});
