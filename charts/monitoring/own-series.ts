/**
 * Keeps other programs out of dashboards and alerts. etcd, gRPC servers and other operators have metrics of
 * the same names, and may even share a job. So a series counts only if its target also has a metric that is
 * EdgeStore's alone.
 */

export type Source = 'replicas' | 'operator' | 'gateways';

/** Every version has these from its start. The operator's metrics have a `namespace` of their own. */
const MARKERS = {
  replicas: { metric: 'edgestore_replica_info', labels: 'namespace, job, instance' },
  operator: { metric: 'edgestore_operator_drain_duration_seconds_count', labels: 'job, instance' },
  gateways: { metric: 'edgestore_fleet_gateway_ready', labels: 'namespace, job, instance' },
} as const;

const SHARED_NAME =
  /\b(?:etcd|grpc_server|process|nodejs|leader_election|workqueue|rest_client|controller_runtime)_\w+/;
const SELECTOR = `${SHARED_NAME.source}(?:\\{[^}]*\\})?`;
/** A selector, or a function of a range of one. */
const SERIES = new RegExp(`(\\w+)\\(${SELECTOR}(\\[[^\\]]*\\])\\)|${SELECTOR}`, 'g');

/** Restricts all metrics with shared names in a PromQL expression to the targets of `source`. */
export function ownSeries(expr: string, source: Source): string {
  const { metric, labels } = MARKERS[source];
  return expr.replace(SERIES, (series, call?: string, range?: string) => {
    // This function is for targets that are gone.
    const marker = call === 'last_over_time' ? `last_over_time(${metric}${range})` : metric;
    return `(${series} and on (${labels}) ${marker})`;
  });
}
