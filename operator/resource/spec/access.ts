/** `spec.service` and `spec.networkPolicy`: how clients reach the replicas. */
import type { V1NetworkPolicyPeer } from '@kubernetes/client-node';
import { boolean, choice, kubernetesList, list, object, optional, stringMap, text } from '../schema.ts';

const serviceTypes = ['ClusterIP', 'NodePort', 'LoadBalancer'] as const;

export const service = object(
  `The Services for clients. NAME-client leads to all replicas; with spec.group, it suits every client, and
   NAME-primary is another name for it. Without a group, NAME-primary leads to one replica at a time, and fails
   over: use it for compare-and-swap, locks and elections. NAME-0, NAME-1 and so on lead to one replica each.`,
  {
    primaryType: optional(choice('Type of the Service NAME-primary. Defaults to ClusterIP.', serviceTypes)),
    primaryAnnotations: optional(stringMap('Annotations for the Service NAME-primary.')),
    type: choice('Type of the Service NAME-client. Defaults to ClusterIP.', serviceTypes, {
      default: 'ClusterIP',
    }),
    loadBalancerClass: optional(
      text('Load balancer class of the Services of type LoadBalancer. Immutable while a Service exists.', {
        minLength: 1,
      }),
    ),
    loadBalancerSourceRanges: optional(
      list(
        'Sources that may connect to the Services of type LoadBalancer. Defaults to all.',
        text('A range of addresses, for example 192.0.2.0/24.', { pattern: '^[0-9a-fA-F:.]+/[0-9]{1,3}$' }),
        { maxItems: 128 },
      ),
    ),
    ipFamilies: optional(
      list(
        `IP families of the Services for clients, the preferred one first. Defaults to that of the cluster.`,
        choice('An IP family.', ['IPv4', 'IPv6']),
        { maxItems: 2 },
      ),
    ),
    ipFamilyPolicy: optional(
      choice('IP family policy of the Services for clients, as in Kubernetes. Defaults to SingleStack.', [
        'SingleStack',
        'PreferDualStack',
        'RequireDualStack',
      ]),
    ),
    sessionAffinity: choice(
      `Session affinity of the Service NAME-client. ClientIP sends the connections of a client to the same
       replica for a while, but different clients to different replicas. That is not enough for a
       kube-apiserver, compare-and-swap or locks: they need NAME-primary or the Service of a replica. With
       None, and without trafficDistribution, the operator moves clients without an open watch to new
       replicas. Defaults to ClientIP. With spec.group, the Service always has None.`,
      ['ClientIP', 'None'],
      { default: 'ClientIP' },
    ),
    aliases: optional(
      list(
        `Addresses at which clients reach the Service NAME-client, apart from its own names and addresses: for
         example a node port, or a DNS name of the load balancer. With spec.group or sessionAffinity None,
         their clients are moved to new replicas, too.`,
        text('HOST:PORT, as clients dial it.', { pattern: '^[^/ ]+:[0-9]{1,5}$', maxLength: 259 }),
        { maxItems: 16 },
      ),
    ),
    trafficDistribution: optional(
      choice(
        `Traffic distribution of the Service NAME-client, as in Kubernetes: which replicas are preferred for
         a client. By default, none is.`,
        ['PreferSameNode', 'PreferSameZone', 'PreferClose'],
      ),
    ),
    annotations: optional(stringMap('Annotations for the Service NAME-client.')),
    perReplica: boolean(
      'Whether to create a Service for each replica (NAME-0, NAME-1, and so on). Defaults to true.',
      { default: true },
    ),
    perReplicaType: choice('Type of the Services of single replicas. Defaults to ClusterIP.', serviceTypes, {
      default: 'ClusterIP',
    }),
    perReplicaPeerPort: boolean(
      `Whether the Services of single replicas also have the peer port (2380), so that replicas of other
       clusters can connect (federation). Defaults to false.`,
      { default: false },
    ),
    perReplicaAnnotations: optional(
      stringMap(
        `Annotations for the Services of single replicas. {pod} is replaced by the name of the pod, for
         example in a host name for external-dns.`,
      ),
    ),
  },
  { default: {} },
);

export const networkPolicy = object(
  `A NetworkPolicy that restricts ingress to the replicas. Only the operator reaches the admin port (2382).
   The metrics port (2381) always stays open.`,
  {
    enabled: boolean(
      `Whether to create the NetworkPolicy. Defaults to true. EdgeStores that were created when the default
       was false keep it.`,
      { default: true },
    ),
    clientFrom: optional(
      kubernetesList<V1NetworkPolicyPeer>(
        `Sources that may connect to the client port, as in the field "from" of a NetworkPolicy. If unset,
         every source may.`,
        'A NetworkPolicyPeer of networking.k8s.io/v1.',
      ),
    ),
    peerFrom: optional(
      kubernetesList<V1NetworkPolicyPeer>(
        `Sources that may connect to the peer port in addition to the replicas of this EdgeStore. With
         federation, every source may connect if this is unset.`,
        'A NetworkPolicyPeer of networking.k8s.io/v1.',
      ),
    ),
    operatorFrom: optional(
      kubernetesList<V1NetworkPolicyPeer>(
        `Where the operator runs: it must be able to connect to the admin port. Defaults to the pods of the
         operator's release in its namespace. Needed if the operator runs outside the cluster or in the
         network of its node.`,
        'A NetworkPolicyPeer of networking.k8s.io/v1.',
      ),
    ),
  },
  { default: {} },
);
