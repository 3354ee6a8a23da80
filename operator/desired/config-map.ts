/**
 * The ConfigMap with the start settings that change over time: whether the cluster exists, and which members
 * a joining replica can contact. Changing it does not restart any replica.
 */
import { INITIAL_PEERS_MAX } from '../limits.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import { kinds, owned, type DesiredObject } from './kinds.ts';
import { peerUrl, peersConfigMapName, podName } from './names.ts';

/**
 * @param clusterExists makes replicas with an empty volume join instead of creating a cluster
 * @param replicas current or future number of replicas
 */
export function peersConfigMap(
  store: EdgeStore,
  clusterExists: boolean,
  replicas: number,
  clusterDomain: string,
): DesiredObject {
  const { name } = store.metadata;
  // Restored data are a cluster already. If their volume is lost, no empty cluster may take its place.
  const isRestored = store.status?.bootstrap?.phase === 'Completed';
  const joins = clusterExists || isRestored || store.spec.federation?.founder === false;
  const own = clusterExists
    ? Array.from({ length: Math.min(replicas, INITIAL_PEERS_MAX) }, (_, i) => podName(name, i)).map(
        (pod) => `${pod}=${peerUrl(store, pod, clusterDomain)}`,
      )
    : [];
  const others = (store.spec.federation?.peers ?? []).map((peer) => `${peer.name}=${peer.url}`);
  return owned(store, kinds.configMap, peersConfigMapName(name), {
    data: { state: joins ? 'existing' : 'new', peers: joins ? [...own, ...others].join(',') : '' },
  });
}
