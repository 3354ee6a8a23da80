/** The kinds of objects that the operator creates for an EdgeStore. */
import type {
  V1ConfigMap,
  V1Job,
  V1NetworkPolicy,
  V1ObjectMeta,
  V1PersistentVolumeClaim,
  V1Pod,
  V1PodDisruptionBudget,
  V1Secret,
  V1Service,
  V1StatefulSet,
  V2HorizontalPodAutoscaler,
} from '@kubernetes/client-node';
import { BACKUP_KIND, BACKUP_PLURAL } from '../resource/backup.ts';
import { GROUP, KIND, PLURAL, VERSION, type EdgeStore } from '../resource/edgestore.ts';
import { apiVersionOf, type KubeObject, type Resource } from '../runtime/objects.ts';
import type { Plain } from '../plain.ts';
import { labelsOf } from './names.ts';

/** Custom resources have no type in the Kubernetes client. */
const kind = <T = { spec: unknown }>(
  group: string,
  version: string,
  plural: string,
  name: string,
): Resource<T> => ({
  group,
  version,
  plural,
  kind: name,
});

export const kinds = {
  edgestore: kind(GROUP, VERSION, PLURAL, KIND),
  backup: kind(GROUP, VERSION, BACKUP_PLURAL, BACKUP_KIND),
  statefulSet: kind<V1StatefulSet>('apps', 'v1', 'statefulsets', 'StatefulSet'),
  job: kind<V1Job>('batch', 'v1', 'jobs', 'Job'),
  service: kind<V1Service>('', 'v1', 'services', 'Service'),
  configMap: kind<V1ConfigMap>('', 'v1', 'configmaps', 'ConfigMap'),
  secret: kind<V1Secret>('', 'v1', 'secrets', 'Secret'),
  pod: kind<V1Pod>('', 'v1', 'pods', 'Pod'),
  claim: kind<V1PersistentVolumeClaim>('', 'v1', 'persistentvolumeclaims', 'PersistentVolumeClaim'),
  disruptionBudget: kind<V1PodDisruptionBudget>(
    'policy',
    'v1',
    'poddisruptionbudgets',
    'PodDisruptionBudget',
  ),
  autoscaler: kind<V2HorizontalPodAutoscaler>(
    'autoscaling',
    'v2',
    'horizontalpodautoscalers',
    'HorizontalPodAutoscaler',
  ),
  networkPolicy: kind<V1NetworkPolicy>('networking.k8s.io', 'v1', 'networkpolicies', 'NetworkPolicy'),
  podMonitor: kind('monitoring.coreos.com', 'v1', 'podmonitors', 'PodMonitor'),
  serviceMonitor: kind('monitoring.coreos.com', 'v1', 'servicemonitors', 'ServiceMonitor'),
  certificate: kind('cert-manager.io', 'v1', 'certificates', 'Certificate'),
} as const satisfies Record<string, Resource>;

/** An object as it should be in the cluster. */
export interface DesiredObject {
  readonly resource: Resource;
  readonly object: KubeObject;
}

/** An object with an ownerReference, so that Kubernetes deletes it together with the EdgeStore. */
export function owned<T>(
  store: EdgeStore,
  resource: Resource<T>,
  name: string,
  body: NoInfer<Plain<T>>,
  metadata: Pick<Plain<V1ObjectMeta>, 'labels' | 'annotations'> = {},
): DesiredObject {
  const { commonAnnotations } = store.spec;
  const own = metadata.annotations;
  const annotations = commonAnnotations === undefined ? own : { ...commonAnnotations, ...own };
  return {
    resource,
    object: {
      apiVersion: apiVersionOf(resource),
      kind: resource.kind,
      metadata: {
        name,
        namespace: store.metadata.namespace,
        ...metadata,
        ...(annotations === undefined ? {} : { annotations }),
        labels: {
          ...store.spec.commonLabels,
          ...labelsOf(store.metadata.name),
          ...metadata.labels,
        },
        ownerReferences: [
          {
            apiVersion: `${GROUP}/${VERSION}`,
            kind: KIND,
            name: store.metadata.name,
            uid: store.metadata.uid,
            controller: true,
            blockOwnerDeletion: true,
          },
        ],
      },
      ...body,
    },
  };
}
