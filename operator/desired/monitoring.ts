import type { EdgeStore } from '../resource/edgestore.ts';
import { kinds, owned, type DesiredObject } from './kinds.ts';
import { headlessName, selectorLabels } from './names.ts';

/** The PodMonitor or ServiceMonitor. Returns null if monitoring is disabled. */
export function monitor(store: EdgeStore): DesiredObject | null {
  const { name, namespace } = store.metadata;
  const { enabled, kind, interval, labels } = store.spec.monitoring;
  if (!enabled) return null;
  // `instance` is the name of the pod instead of its address, which changes with every restart.
  const relabelings = [{ sourceLabels: ['__meta_kubernetes_pod_name'], targetLabel: 'instance' }];
  const endpoint = { port: 'metrics', interval, path: '/metrics', scheme: 'http', relabelings };
  const metadata = labels === undefined ? {} : { labels };
  return kind === 'PodMonitor'
    ? owned(
        store,
        kinds.podMonitor,
        name,
        { spec: { selector: { matchLabels: selectorLabels(name) }, podMetricsEndpoints: [endpoint] } },
        metadata,
      )
    : // Only the headless Service has the metrics port, so that each replica is scraped once.
      owned(
        store,
        kinds.serviceMonitor,
        headlessName(name),
        {
          spec: {
            namespaceSelector: { matchNames: [namespace] },
            selector: { matchLabels: selectorLabels(name) },
            endpoints: [endpoint],
          },
        },
        metadata,
      );
}
