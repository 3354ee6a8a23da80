/** `spec.autoscaling`. */
import type { V2HorizontalPodAutoscalerBehavior, V2MetricSpec } from '@kubernetes/client-node';
import { integer, kubernetesList, kubernetesObject, object, optional } from '../schema.ts';
import { REPLICAS_MAX } from './limits.ts';

export const autoscaling = object(
  `Creates a HorizontalPodAutoscaler that sets spec.replicas. If unset, the operator creates none, and any
   other autoscaler may use the scale subresource.`,
  {
    minReplicas: integer('Lower limit for the number of replicas. Defaults to 2.', 1, REPLICAS_MAX, {
      default: 2,
    }),
    maxReplicas: integer('Upper limit for the number of replicas.', 1, REPLICAS_MAX),
    targetCPUUtilizationPercentage: optional(
      integer(
        `Target average CPU utilization over all replicas, as a percentage of the requested CPU
         (resources.requests.cpu). Defaults to 70 if metrics is not set.`,
        1,
        1000,
      ),
    ),
    metrics: optional(
      kubernetesList<V2MetricSpec>(
        `Further metrics to scale on, as in the HorizontalPodAutoscaler. Additional replicas take over reads,
         watches and connections, but not writes: every write reaches every replica.`,
        'A MetricSpec of autoscaling/v2.',
      ),
    ),
    behavior: optional(
      kubernetesObject<V2HorizontalPodAutoscalerBehavior>(
        `Scaling behavior, as in the HorizontalPodAutoscaler. By default the EdgeStore scales out
         immediately, and scales in by one replica per minute after 300 seconds of lower load.`,
      ),
    ),
  },
  {
    rules: [
      {
        rule: 'self.minReplicas <= self.maxReplicas',
        message: 'minReplicas must not exceed maxReplicas',
        fieldPath: '.minReplicas',
      },
    ],
  },
);
