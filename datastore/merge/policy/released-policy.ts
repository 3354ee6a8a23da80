/**
 * The default policy of the releases up to 0.4.0. Their writes are merged by it for good, so it never
 * changes: its hash is the id that they name (tables.ts).
 */
import { defaultPolicy } from './default-policy.ts';
import type { Policy } from './types.ts';

export const releasedPolicy: Policy = {
  common: {
    'metadata.generation': 'generation',
    'metadata.deletionTimestamp': 'earliest',
    'metadata.deletionGracePeriodSeconds': 'smallest',
    'metadata.finalizers': 'set',
    'metadata.ownerReferences': { keys: ['uid'] },
    'metadata.ownerReferences[]': 'leaf',
    'metadata.managedFields': { keys: ['manager', 'operation', 'apiVersion', 'subresource'] },
    'metadata.managedFields[]': 'leaf',
    status: 'rest',
    'status.conditions': { keys: ['type'] },
    'status.conditions[]': 'leaf',
  },
  kinds: [
    {
      kinds: [
        'apps/Deployment',
        'apps/ReplicaSet',
        'apps/StatefulSet',
        'apps/DaemonSet',
        'batch/Job',
        'ReplicationController',
      ],
      merge: 'field',
      fields: {
        'spec.replicas': 'largest',
        'spec.parallelism': 'largest',
        'spec.selector': 'leaf',
        'spec.strategy': 'leaf',
        'spec.updateStrategy': 'leaf',
        'spec.volumeClaimTemplates': 'leaf',
        'spec.template.spec.containers[].livenessProbe': 'leaf',
        'spec.template.spec.containers[].readinessProbe': 'leaf',
        'spec.template.spec.containers[].startupProbe': 'leaf',
        'spec.template.spec.containers[].env[]': 'leaf',
        'spec.template.spec.initContainers[].env[]': 'leaf',
      },
      checks: ['one-controller', 'pod-template'],
    },
    {
      kinds: ['batch/CronJob'],
      merge: 'field',
      fields: { 'spec.jobTemplate.spec.parallelism': 'largest', 'spec.jobTemplate.spec.selector': 'leaf' },
      checks: ['one-controller', 'pod-template'],
    },
    {
      kinds: ['autoscaling/HorizontalPodAutoscaler'],
      merge: 'field',
      fields: { 'spec.minReplicas': 'largest', 'spec.maxReplicas': 'largest', 'spec.scaleTargetRef': 'leaf' },
      checks: ['one-controller', 'scale-bounds'],
    },
    { kinds: ['networking.k8s.io/Ingress'], merge: 'field', checks: ['one-controller'] },
    {
      kinds: ['Pod'],
      merge: 'field',
      fields: { spec: 'leaf' },
      wholeIfDifferent: ['spec.nodeName'],
      checks: ['one-controller'],
    },
    {
      kinds: ['Service'],
      merge: 'field',
      fields: {
        'spec.selector': 'field',
        'spec.clusterIP': { unit: 'addresses' },
        'spec.clusterIPs': { unit: 'addresses' },
        'spec.externalIPs': { unit: 'addresses' },
        'spec.externalName': { unit: 'addresses' },
        'spec.ports': { unit: 'addresses' },
        'spec.type': { unit: 'addresses' },
        'spec.healthCheckNodePort': { unit: 'addresses' },
        'spec.ipFamilies': { unit: 'addresses' },
        'spec.ipFamilyPolicy': { unit: 'addresses' },
        'spec.loadBalancerIP': { unit: 'addresses' },
        'spec.loadBalancerClass': { unit: 'addresses' },
        'spec.allocateLoadBalancerNodePorts': { unit: 'addresses' },
        'spec.externalTrafficPolicy': { unit: 'addresses' },
        'spec.internalTrafficPolicy': { unit: 'addresses' },
      },
      checks: ['one-controller'],
    },
    {
      kinds: ['Secret'],
      merge: 'field',
      fields: { data: { unit: 'data' }, type: { unit: 'data' } },
      wholeIfTrue: ['immutable'],
      checks: ['one-controller'],
    },
    {
      kinds: ['ServiceAccount'],
      merge: 'field',
      fields: { secrets: 'leaf', imagePullSecrets: 'leaf' },
      checks: ['one-controller'],
    },
    {
      kinds: ['ConfigMap'],
      merge: 'field',
      wholeIfTrue: ['immutable'],
      checks: ['one-controller', 'disjoint-data'],
    },
    {
      kinds: ['rbac.authorization.k8s.io/Role', 'rbac.authorization.k8s.io/ClusterRole'],
      merge: 'field',
      fields: { rules: 'set', 'rules[]': 'leaf', aggregationRule: 'leaf' },
      checks: ['one-controller'],
    },
    {
      kinds: ['rbac.authorization.k8s.io/RoleBinding', 'rbac.authorization.k8s.io/ClusterRoleBinding'],
      merge: 'field',
      fields: { subjects: 'set', 'subjects[]': 'leaf', roleRef: 'leaf' },
      wholeIfDifferent: ['roleRef'],
      checks: ['one-controller'],
    },
    {
      kinds: ['Node'],
      merge: 'field',
      fields: {
        'spec.podCIDR': { unit: 'network' },
        'spec.podCIDRs': { unit: 'network' },
        'spec.providerID': { unit: 'network' },
        'spec.taints': { keys: ['key', 'effect'] },
        'spec.taints[]': 'leaf',
        'spec.unschedulable': 'true',
        'status.addresses': 'leaf',
      },
    },
    { kinds: ['Namespace'], merge: 'field', fields: { 'spec.finalizers': 'set' } },
    {
      kinds: [
        'networking.k8s.io/IPAddress',
        'networking.k8s.io/ServiceCIDR',
        'RangeAllocation',
        'PersistentVolume',
        'PersistentVolumeClaim',
        'storage.k8s.io/VolumeAttachment',
        'storage.k8s.io/CSIDriver',
        'storage.k8s.io/CSINode',
        'storage.k8s.io/CSIStorageCapacity',
        'admissionregistration.k8s.io/ValidatingWebhookConfiguration',
        'admissionregistration.k8s.io/MutatingWebhookConfiguration',
        'admissionregistration.k8s.io/ValidatingAdmissionPolicy',
        'admissionregistration.k8s.io/ValidatingAdmissionPolicyBinding',
        'apiextensions.k8s.io/CustomResourceDefinition',
        'apiregistration.k8s.io/APIService',
        'networking.k8s.io/NetworkPolicy',
        'storage.k8s.io/StorageClass',
        'networking.k8s.io/IngressClass',
        'scheduling.k8s.io/PriorityClass',
        'node.k8s.io/RuntimeClass',
        'flowcontrol.apiserver.k8s.io/FlowSchema',
        'flowcontrol.apiserver.k8s.io/PriorityLevelConfiguration',
        'apps/ControllerRevision',
        'certificates.k8s.io/CertificateSigningRequest',
        'ResourceQuota',
        'policy/PodDisruptionBudget',
      ],
      merge: 'whole',
    },
    {
      kinds: [
        'coordination.k8s.io/Lease',
        'Event',
        'events.k8s.io/Event',
        'Endpoints',
        'discovery.k8s.io/EndpointSlice',
      ],
      merge: 'whole',
      light: true,
    },
    { kinds: ['builtin'], merge: 'whole' },
    { kinds: ['custom'], merge: 'field', checks: ['one-controller'] },
  ],
};

/** The policy that those releases made of the same options: `extends: default` meant their default. */
export function asReleased(policy: Policy): Policy {
  const rows = policy.kinds.filter((row) => !defaultPolicy.kinds.includes(row));
  if (rows.length === policy.kinds.length) return policy;
  const common = Object.entries(policy.common).filter(([path, rule]) => rule !== defaultPolicy.common[path]);
  if (rows.length === 0 && common.length === 0) return releasedPolicy;
  return {
    common: { ...releasedPolicy.common, ...Object.fromEntries(common) },
    kinds: [...releasedPolicy.kinds, ...rows],
  };
}
