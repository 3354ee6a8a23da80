import type { V2HorizontalPodAutoscalerBehavior } from '@kubernetes/client-node';
import { API_VERSION, KIND, type EdgeStore } from '../resource/edgestore.ts';
import type { Plain } from '../plain.ts';
import { kinds, owned, type DesiredObject } from './kinds.ts';

/**
 * Scales out immediately and scales in slowly: removing a replica takes a drain, and a new one would have to
 * copy all data again if the load returned.
 */
const defaultBehavior: Plain<V2HorizontalPodAutoscalerBehavior> = {
  scaleUp: {
    stabilizationWindowSeconds: 0,
    selectPolicy: 'Max',
    policies: [
      { type: 'Percent', value: 100, periodSeconds: 15 },
      { type: 'Pods', value: 2, periodSeconds: 15 },
    ],
  },
  scaleDown: {
    stabilizationWindowSeconds: 300,
    selectPolicy: 'Max',
    policies: [{ type: 'Pods', value: 1, periodSeconds: 60 }],
  },
};

/**
 * The autoscaler sets the replicas of the EdgeStore through its scale subresource, never those of the
 * StatefulSet. Returns null if autoscaling is not configured.
 */
export function autoscaler(store: EdgeStore): DesiredObject | null {
  const { autoscaling } = store.spec;
  if (autoscaling === undefined) return null;
  const cpu =
    autoscaling.targetCPUUtilizationPercentage ?? (autoscaling.metrics === undefined ? 70 : undefined);
  return owned(store, kinds.autoscaler, store.metadata.name, {
    spec: {
      scaleTargetRef: { apiVersion: API_VERSION, kind: KIND, name: store.metadata.name },
      minReplicas: autoscaling.minReplicas,
      maxReplicas: autoscaling.maxReplicas,
      metrics: [
        ...(cpu === undefined
          ? []
          : [
              {
                type: 'Resource',
                resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: cpu } },
              },
            ]),
        ...(autoscaling.metrics ?? []),
      ],
      behavior: { ...defaultBehavior, ...autoscaling.behavior },
    },
  });
}
