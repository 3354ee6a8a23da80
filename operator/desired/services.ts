/** The Services through which replicas and clients reach the replicas. */
import type { V1ServicePort, V1ServiceSpec } from '@kubernetes/client-node';
import { isGroup, type EdgeStore } from '../resource/edgestore.ts';
import type { Plain } from '../plain.ts';
import { kinds, owned, type DesiredObject } from './kinds.ts';
import {
  CLIENT_PORT,
  METRICS_PORT,
  PEER_PORT,
  POD_NAME_LABEL,
  clientServiceName,
  headlessName,
  podName,
  selectorLabels,
} from './names.ts';

export const servicePort = (name: string, number: number): Plain<V1ServicePort> => ({
  name,
  port: number,
  targetPort: name,
  protocol: 'TCP',
});

/** Marks the Services of single replicas, so that they can be deleted after scaling in. */
export const REPLICA_LABEL = 'edgestore.dev/replica';

export function headlessService(store: EdgeStore): DesiredObject {
  const { name } = store.metadata;
  return owned(store, kinds.service, headlessName(name), {
    spec: {
      type: 'ClusterIP',
      clusterIP: 'None',
      selector: selectorLabels(name),
      // A replica is not ready while it joins, but the others must be able to reach it.
      publishNotReadyAddresses: true,
      ports: [
        servicePort('client', CLIENT_PORT),
        servicePort('peer', PEER_PORT),
        servicePort('metrics', METRICS_PORT),
      ],
    },
  });
}

/** Fields of a Service for clients that depend on the platform. */
export function platformFields(
  { ipFamilies, ipFamilyPolicy, loadBalancerClass, loadBalancerSourceRanges }: EdgeStore['spec']['service'],
  type: string,
): Plain<V1ServiceSpec> {
  return {
    ...(ipFamilies === undefined ? {} : { ipFamilies }),
    ...(ipFamilyPolicy === undefined ? {} : { ipFamilyPolicy }),
    ...(type !== 'LoadBalancer' || loadBalancerClass === undefined ? {} : { loadBalancerClass }),
    ...(type !== 'LoadBalancer' || loadBalancerSourceRanges === undefined
      ? {}
      : { loadBalancerSourceRanges }),
  };
}

/** A group needs no affinity, which would keep all connections of a kube-apiserver at one replica. */
export const sessionAffinityOf = (store: EdgeStore): 'ClientIP' | 'None' =>
  isGroup(store) ? 'None' : store.spec.service.sessionAffinity;

export function clientService(store: EdgeStore): DesiredObject {
  const { name } = store.metadata;
  const { type, trafficDistribution, annotations } = store.spec.service;
  return owned(
    store,
    kinds.service,
    clientServiceName(name),
    {
      spec: {
        type,
        selector: selectorLabels(name),
        sessionAffinity: sessionAffinityOf(store),
        ...platformFields(store.spec.service, type),
        ...(trafficDistribution === undefined ? {} : { trafficDistribution }),
        ports: [servicePort('client', CLIENT_PORT)],
      },
    },
    annotations === undefined ? {} : { annotations },
  );
}

/** Leads to a single replica. Without a group, a kube-apiserver must always use the same one. */
export function replicaService(store: EdgeStore, ordinal: number): DesiredObject {
  const { name } = store.metadata;
  const { perReplicaType: type, perReplicaPeerPort, perReplicaAnnotations } = store.spec.service;
  const pod = podName(name, ordinal);
  return owned(
    store,
    kinds.service,
    pod,
    {
      spec: {
        type,
        selector: { ...selectorLabels(name), [POD_NAME_LABEL]: pod },
        ...platformFields(store.spec.service, type),
        // Replicas of other clusters connect while this one is still joining.
        ...(perReplicaPeerPort ? { publishNotReadyAddresses: true } : {}),
        ports: [
          servicePort('client', CLIENT_PORT),
          ...(perReplicaPeerPort ? [servicePort('peer', PEER_PORT)] : []),
        ],
      },
    },
    {
      labels: { [REPLICA_LABEL]: pod },
      ...(perReplicaAnnotations === undefined
        ? {}
        : {
            annotations: Object.fromEntries(
              Object.entries(perReplicaAnnotations).map(([key, value]) => [
                key,
                value.replaceAll('{pod}', pod),
              ]),
            ),
          }),
    },
  );
}
