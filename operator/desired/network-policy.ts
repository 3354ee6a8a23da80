import type { V1NetworkPolicyIngressRule, V1NetworkPolicyPeer } from '@kubernetes/client-node';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { Plain } from '../plain.ts';
import { kinds, owned, type DesiredObject } from './kinds.ts';
import { ADMIN_PORT, selectorLabels, workerLabels } from './names.ts';

type Sources = readonly Plain<V1NetworkPolicyPeer>[];

/**
 * Selects the pods of the operator. Labels alone do not suffice: whoever can create a pod in any namespace
 * can choose them.
 */
export interface OperatorPods {
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** Restricts ingress to the replicas. Returns null if the policy is disabled. */
export function networkPolicy(store: EdgeStore, operator: OperatorPods): DesiredObject | null {
  const { name } = store.metadata;
  const { enabled, clientFrom, peerFrom, operatorFrom } = store.spec.networkPolicy;
  if (!enabled) return null;
  const replicas = [{ podSelector: { matchLabels: selectorLabels(name) } }];
  // An empty list admits everyone, which one more source would end.
  const backups =
    operatorFrom?.length === 0 ? [] : [{ podSelector: { matchLabels: workerLabels(name, 'backup') } }];
  const operators = operatorFrom ?? [
    {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': operator.namespace } },
      podSelector: { matchLabels: operator.labels },
    },
  ];
  const rule = (port: string | number, from: Sources | undefined): Plain<V1NetworkPolicyIngressRule> => ({
    ports: [{ port, protocol: 'TCP' }],
    ...(from === undefined ? {} : { from }),
  });
  // The replicas of other clusters have no labels here. TLS between replicas says who they are.
  const anyPeer = peerFrom === undefined && store.spec.federation !== undefined;
  return owned(store, kinds.networkPolicy, name, {
    spec: {
      podSelector: { matchLabels: selectorLabels(name) },
      policyTypes: ['Ingress'],
      ingress: [
        rule('peer', anyPeer ? undefined : [...replicas, ...(peerFrom ?? [])]),
        // Replicas without an admin port, of older versions, get the operator's requests at the client port.
        rule('client', clientFrom === undefined ? undefined : [...clientFrom, ...replicas, ...operators]),
        // By number: pods created by an older operator do not name this port. Requests to it must fail at
        // once there, not time out.
        rule(ADMIN_PORT, [...operators, ...backups]),
        rule('metrics', undefined),
      ],
    },
  });
}
