/** The ReplicaSets of a Deployment that both sides have worked on. */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { nodeAt, number, textAt } from '../merge/tree.ts';
import { controllerOf, numberAt, shareOf, withField, withFieldOf } from './fields.ts';
import type { HealRule, Objects, Verdict } from './rule.ts';

export const REPLICA_SETS = 'replicasets/';

const REPLICAS = ['spec', 'replicas'];
const GENERATION = ['metadata', 'generation'];

const replicasOf = ({ tree }: DecodedObject): number => numberAt(tree, ...REPLICAS);
const availableOf = ({ tree }: DecodedObject): number => numberAt(tree, 'status', 'availableReplicas');
/** The available pods that it will keep. */
const keptBy = (set: DecodedObject): number => Math.min(replicasOf(set), availableOf(set));

/** It has no pod that serves, and is smaller than its Deployment. */
const isStalled = (set: DecodedObject): boolean =>
  availableOf(set) === 0 &&
  replicasOf(set) <
    Number(textAt(set.tree, 'metadata', 'annotations', 'deployment.kubernetes.io/desired-replicas'));

/**
 * If both sides make the same rollout, it stalls at the one that cannot start the pods. The ReplicaSets get the
 * sizes of the side that has come further, or else updated pods would end, and outdated ones start again.
 */
export const replicaSetRule: HealRule = {
  resource: REPLICA_SETS,
  when: 'conflict',
  amend({ arrived, versions }) {
    if (arrived === null || controllerOf(arrived, 'apps/v1', 'Deployment') === undefined) return null;
    const sets = versions().toSorted((a, b) => replicasOf(a) - replicasOf(b));
    const isCreatedTwice = sets.some(({ uid }) => uid !== arrived.uid);
    const retired = sets.every(isStalled) ? sets.find((set) => replicasOf(set) === 0) : undefined;
    const further = isCreatedTwice ? sets.at(-1) : retired;
    if (further === undefined || replicasOf(further) === replicasOf(arrived)) return null;
    const generation = Math.max(...[arrived, ...sets].map(({ tree }) => numberAt(tree, ...GENERATION))) + 1;
    const resized = withFieldOf(further, withFieldOf(further, arrived, ...REPLICAS), 'status');
    return { object: withField(resized, GENERATION, number(String(generation))) };
  },
};

/** How many available pods the strategy of a Deployment demands. */
function demandOf({ tree }: DecodedObject): number {
  const strategy = nodeAt(tree, 'spec', 'strategy', 'rollingUpdate');
  if (strategy === undefined) return 0;
  const replicas = numberAt(tree, 'spec', 'replicas');
  const pods = (name: string): number => shareOf(nodeAt(strategy, name), replicas);
  // Without any room for an update, Kubernetes allows one.
  return replicas - (Math.floor(pods('maxUnavailable')) || (pods('maxSurge') === 0 ? 1 : 0));
}

/**
 * For a client's put of a ReplicaSet. After a partition, one can have more pods than it is to keep. Its status
 * counts them as available even while it deletes them, and the Deployment controller would scale the old ones
 * down by that many too far. When the count is true again, its change makes the controller try again.
 * @param isReconnecting then the controller may still go by a surplus that is gone
 */
export function verdictOnScaleDown(
  objects: Objects,
  before: DecodedObject,
  after: DecodedObject,
  isReconnecting: boolean,
): Verdict {
  // Only a lower `spec.replicas` counts: a status must get through, whatever it says.
  const lost = keptBy(before) - numberAt(after.tree, 'spec', 'replicas');
  const owner = controllerOf(before, 'apps/v1', 'Deployment');
  if (lost <= 0 || owner === undefined) return null;
  const namespace = textAt(before.tree, 'metadata', 'namespace');
  const deployment = objects.get(`deployments/${namespace}/${owner.name}`);
  if (deployment?.uid !== owner.uid) return null;
  const sets = objects
    .list(`${REPLICA_SETS}${namespace}/`, deployment.uid)
    .flatMap((path) => objects.get(path) ?? []);
  if (!isReconnecting && sets.every((set) => availableOf(set) <= replicasOf(set))) return null;
  const kept = sets.reduce((sum, set) => sum + keptBy(set), 0);
  return kept - lost >= demandOf(deployment)
    ? null
    : { refused: 'this would leave too few available pods; try again' };
}
