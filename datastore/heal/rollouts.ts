/**
 * After a heal a ReplicaSet can have more pods than it is to keep, because both sides have made some. Its
 * status counts them as available even while it deletes them, and the Deployment controller would scale the
 * old ReplicaSets down by that many too far. So that step is refused until the count is true again.
 */
import { errUnavailable } from '../base/errors.ts';
import type { EtcdError } from '../base/errors.ts';
import { decode } from '../merge/codec/codec.ts';
import type { DecodedObject } from '../merge/codec/codec.ts';
import { nodeAt, textAt } from '../merge/tree.ts';
import { controllerOf, numberAt } from './fields.ts';
import type { Objects } from './rule.ts';

export const REPLICA_SETS = 'replicasets/';

/** The available pods that it will keep. */
const keptBy = ({ tree }: DecodedObject): number =>
  Math.min(numberAt(tree, 'spec', 'replicas'), numberAt(tree, 'status', 'availableReplicas'));

/** How many available pods the strategy of a Deployment demands. */
function demandOf({ tree }: DecodedObject): number {
  const strategy = nodeAt(tree, 'spec', 'strategy', 'rollingUpdate');
  if (strategy === undefined) return 0;
  const replicas = numberAt(tree, 'spec', 'replicas');
  const pods = (name: string): number => {
    const percent = textAt(strategy, name);
    return percent === '' ? numberAt(strategy, name) : (replicas * Number.parseInt(percent)) / 100;
  };
  // Without any room for an update, Kubernetes allows one.
  return replicas - (Math.floor(pods('maxUnavailable')) || (pods('maxSurge') === 0 ? 1 : 0));
}

/** For a client's put of a ReplicaSet. The controller tries again with newer figures. */
export function refusalOfScaleDown(objects: Objects, path: string, value: Uint8Array): EtcdError | null {
  const [before, after] = [objects.get(path), decode(value)];
  if (before === null || after === null) return null;
  // Only a lower `spec.replicas` counts: a status must get through, whatever it says.
  const lost = keptBy(before) - numberAt(after.tree, 'spec', 'replicas');
  const owner = controllerOf(before, 'apps/v1', 'Deployment');
  if (lost <= 0 || owner === undefined) return null;
  const namespace = textAt(before.tree, 'metadata', 'namespace');
  const deployment = objects.get(`deployments/${namespace}/${owner.name}`);
  if (deployment?.uid !== owner.uid) return null;
  const kept = objects.list(`${REPLICA_SETS}${namespace}/`, deployment.uid).reduce((sum, other) => {
    const set = objects.get(other);
    return sum + (set === null ? 0 : keptBy(set));
  }, 0);
  if (kept - lost >= demandOf(deployment)) return null;
  return errUnavailable(
    'the sites have just reconnected, and this would leave too few available pods; try again',
  );
}
