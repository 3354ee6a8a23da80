/**
 * Permissions of the operator. The chart's roles are generated from them, and an end-to-end test compares
 * them with the audit log of an apiserver. Server-side apply needs `patch`, and `create` if the object does
 * not exist yet.
 */
import type { V1PolicyRule } from '@kubernetes/client-node';
import type { Plain } from './plain.ts';

export type PolicyRule = Plain<Required<Pick<V1PolicyRule, 'apiGroups' | 'resources' | 'verbs'>>>;

const rule = (apiGroup: string, resources: readonly string[], verbs: readonly string[]): PolicyRule => ({
  apiGroups: [apiGroup],
  resources,
  verbs,
});

/**
 * `get` is needed to find objects that have the desired name but not the labels of the operator, and to read
 * Secrets that the spec names.
 */
const OWNED = ['get', 'list', 'watch', 'create', 'patch'];

/** Permissions in the watched namespaces: a ClusterRole, or a Role in each of `operator.namespaces`. */
export const resourceRules: readonly PolicyRule[] = [
  rule('edgestore.dev', ['edgestores'], ['list', 'watch']),
  rule('edgestore.dev', ['edgestores/status'], ['patch']),
  // Corrects spec.replicas after a manifest has overwritten the number of the autoscaler.
  rule('edgestore.dev', ['edgestores/scale'], ['patch']),
  // The admission plugin OwnerReferencesPermissionEnforcement requires it for ownerReferences that block
  // deletion.
  rule('edgestore.dev', ['edgestores/finalizers'], ['update']),
  rule('edgestore.dev', ['edgestorebackups'], ['list', 'watch', 'create', 'delete']),
  rule('edgestore.dev', ['edgestorebackups/status'], ['patch']),
  rule('apps', ['statefulsets'], OWNED),
  rule('', ['services'], [...OWNED, 'delete']),
  rule('', ['configmaps'], OWNED),
  rule('', ['secrets'], OWNED),
  // For backups and the bootstrap.
  rule('batch', ['jobs'], ['list', 'watch', 'create', 'delete']),
  rule('', ['pods'], ['list', 'watch', 'delete']),
  // Why a pod does not start.
  rule('', ['events'], ['list']),
  // A bootstrap creates the claim of the first replica.
  rule('', ['persistentvolumeclaims'], ['list', 'watch', 'create', 'patch', 'delete']),
  rule('policy', ['poddisruptionbudgets'], [...OWNED, 'delete']),
  rule('autoscaling', ['horizontalpodautoscalers'], [...OWNED, 'delete']),
  rule('networking.k8s.io', ['networkpolicies'], [...OWNED, 'delete']),
  rule('monitoring.coreos.com', ['podmonitors', 'servicemonitors'], ['get', 'create', 'patch', 'delete']),
  rule('cert-manager.io', ['certificates'], ['get', 'create', 'patch', 'delete']),
  rule('events.k8s.io', ['events'], ['create', 'patch']),
];

/** Permissions in the operator's own namespace, for the leader election. */
export const ownNamespaceRules: readonly PolicyRule[] = [
  rule('coordination.k8s.io', ['leases'], ['get', 'create', 'update']),
];
