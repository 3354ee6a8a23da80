/** `spec.resources`: resource requests and limits of each replica. */
import type { V1ResourceRequirements } from '@kubernetes/client-node';
import { kubernetesObject } from '../schema.ts';

/**
 * Not a schema of its own: no type of a CRD takes both `cpu: 0.5` and `cpu: 500m`, and the apiserver would
 * silently remove a misspelled `request`. Kubernetes checks it in the StatefulSet.
 */
export const resources = kubernetesObject<V1ResourceRequirements>(
  `Resource requests and limits of each replica's container, as in a Pod. If Kubernetes refuses them, the
   status says why, and running replicas stay as they are. Defaults to requests of 100m CPU and 128Mi memory,
   without limits. EdgeStores that request the earlier default of 256Mi keep it.`,
);
