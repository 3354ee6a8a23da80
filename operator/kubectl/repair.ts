/**
 * `kubectl edgestore repair`: gives a replica an empty volume. It is for disks that are lost for good without
 * Kubernetes knowing it. The replica then gets its data from the others.
 */
import type { V1DeleteOptions } from '@kubernetes/client-node';
import { VOLUME, claimName, ordinalOf, selectorText } from '../desired/names.ts';
import { kinds } from '../desired/kinds.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import { isNotFound, type KubeClient } from '../runtime/client.ts';
import { pathOf, type KubeObject, type Resource } from '../runtime/objects.ts';
import type { Plain } from '../plain.ts';
import { isReady } from '../status/pod.ts';

/** The replica must not be replaced. */
export class RepairRefusal extends Error {}

/**
 * Deletes the claim and the pod of a replica. Kubernetes creates both again.
 * @param force also replace a replica that is ready, and do not wait for a node that does not respond
 * @returns what was done
 * @throws RepairRefusal if data would be lost; ApiError
 */
export async function repairReplica(
  client: KubeClient,
  namespace: string,
  pod: string,
  force: boolean,
): Promise<string> {
  const ordinal = ordinalOf(pod);
  if (ordinal === null) throw new RepairRefusal(`${pod} is not the name of a replica, such as example-0`);
  const name = pod.slice(0, pod.lastIndexOf('-'));
  const store = (await client.call({
    method: 'GET',
    path: pathOf(kinds.edgestore, namespace, name),
  })) as unknown as EdgeStore;
  const list = async (resource: Resource): Promise<ReadonlyMap<string, KubeObject>> => {
    const path = pathOf(resource, namespace);
    const { items } = (await client.call({
      method: 'GET',
      path,
      query: { labelSelector: selectorText(name) },
    })) as unknown as { items: readonly KubeObject[] };
    return new Map(items.map((object) => [object.metadata.name, object]));
  };
  const [pods, claims] = await Promise.all([list(kinds.pod), list(kinds.claim)]);
  // The status may be some seconds old, and another replica may have been repaired just now.
  const others = (store.status?.replicaStatus ?? []).filter((replica) => {
    const [its, claim] = [pods.get(replica.name), claims.get(`${VOLUME}-${replica.name}`)];
    return (
      replica.name !== pod &&
      its !== undefined &&
      isReady(its) &&
      claim !== undefined &&
      claim.metadata.deletionTimestamp === undefined &&
      (replica.volume === undefined || replica.volume === claim.metadata.uid)
    );
  });
  if (others.length === 0)
    throw new RepairRefusal(
      `no other replica of ${name} is ready: the data of ${pod} would be lost` +
        (store.status?.groupKind === 'Quorum'
          ? '. If another one only lacks a quorum, first run "kubectl edgestore group continue" for that'
          : ''),
    );
  if (store.status?.witness?.inSync.join() === pod && store.status.voters?.includes(pod) === true)
    throw new RepairRefusal(
      `the witness lets only ${pod} go on alone, so the group would stop without its volume`,
    );
  const own = pods.get(pod);
  if (!force && own !== undefined && isReady(own))
    throw new RepairRefusal(
      `${pod} is ready. Use --force to replace it anyway. Writes that no other replica has received are ` +
        'then lost',
    );
  const remove = (
    resource: Resource,
    object: string,
    options: Plain<V1DeleteOptions> = {},
  ): Promise<unknown> =>
    client
      .call({ method: 'DELETE', path: pathOf(resource, namespace, object), body: options })
      .catch((error: unknown) => {
        if (!isNotFound(error)) throw error;
      });
  // Kubernetes keeps the claim until the pod is gone.
  await remove(kinds.claim, claimName(name, ordinal));
  await remove(kinds.pod, pod, force ? { gracePeriodSeconds: 0 } : {});
  return (
    `deleted ${pod} and its volume; Kubernetes creates both again, and the replica copies its data from ` +
    `${others[0]?.name}`
  );
}
