/** `spec.monitoring`. */
import { boolean, choice, duration, object, optional, stringMap } from '../schema.ts';

export const monitoring = object(
  `Scraping of the replicas by the Prometheus Operator. It has no effect until the custom resources of the
   Prometheus Operator are installed. The value monitoring.enabled of the chart scrapes all EdgeStores instead.`,
  {
    enabled: boolean('Whether to create a PodMonitor or ServiceMonitor. Defaults to false.', {
      default: false,
    }),
    kind: choice('Kind of the object to create. Defaults to PodMonitor.', ['PodMonitor', 'ServiceMonitor'], {
      default: 'PodMonitor',
    }),
    interval: duration('How often Prometheus scrapes each replica. Defaults to 30s.', { default: '30s' }),
    labels: optional(
      stringMap('Additional labels for the created object. Prometheus may select monitors by them.'),
    ),
  },
  { default: {} },
);
