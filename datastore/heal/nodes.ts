/** The home of a node is right about whether it is alive. */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { itemsAt, textAt } from '../merge/tree.ts';
import type { TreeNode } from '../merge/tree.ts';
import type { Absences } from './absences.ts';
import { conditionOf, isSameObject, withFieldOf, withItems } from './fields.ts';
import type { HealRule } from './rule.ts';

/** Kubernetes stores Nodes under their former name. */
export const NODES = 'minions/';

export const NODE_LEASES = 'leases/kube-node-lease/';

export const taintsOf = ({ tree }: DecodedObject): readonly TreeNode[] => itemsAt(tree, 'spec', 'taints');

/** The taints that follow from the condition Ready. */
const isAboutHealth = (taint: TreeNode): boolean =>
  ['node.kubernetes.io/unreachable', 'node.kubernetes.io/not-ready'].includes(textAt(taint, 'key'));

const seemsLost = (node: DecodedObject): boolean =>
  conditionOf(node, 'Ready') === 'Unknown' || taintsOf(node).some(isAboutHealth);

export const nodeRule = (absences: Absences): HealRule => ({
  resource: NODES,
  amend({ key, path, record, shown, arrived }) {
    if (shown === null || arrived === null || !isSameObject(shown, arrived)) return null;
    const knowledge = (): string => absences.knowledge(record, path.slice(NODES.length), key);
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
