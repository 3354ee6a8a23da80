/** The dashboard of the operator: the EdgeStores of a cluster, and the operator's own performance. */
import type { Dashboard } from './dashboard.ts';
import { lines, number, table } from './panel.ts';

const SELECTED = 'namespace=~"$namespace"';
const RATE = '[$__rate_interval]';
/** Number of EdgeStores whose condition has the given value; 0 instead of no data. */
const withCondition = (type: string, value: 0 | 1): string =>
  `sum(edgestore_resource_condition{${SELECTED}, type="${type}"} == bool ${value})`;
const rateBy = (metric: string, by: string): string => `sum by (${by}) (rate(${metric}${RATE}))`;
const p99 = (metric: string, by: string): string =>
  `histogram_quantile(0.99, sum by (${by}, le) (rate(${metric}_bucket${RATE})))`;

export const operator: Dashboard = {
  uid: 'edgestore-operator',
  title: 'EdgeStore / Operator',
  description: 'The EdgeStores of a Kubernetes cluster, and the performance of the operator.',
  source: 'operator',
  variables: [
    {
      name: 'namespace',
      label: 'Namespace',
      query: 'label_values(edgestore_resource_replicas, namespace)',
      several: true,
    },
  ],
  rows: [
    {
      title: 'EdgeStores',
      panels: [
        number(
          'EdgeStores',
          'none',
          'Number of EdgeStores.',
          `count(edgestore_resource_replicas{${SELECTED}, state="desired"})`,
        ),
        number(
          'Unavailable',
          'none',
          'EdgeStores without a primary, or with too few ready replicas.',
          withCondition('Available', 0),
          {
            limits: [1, 1],
          },
        ),
        number(
          'Degraded',
          'none',
          'EdgeStores with a problem that needs attention.',
          withCondition('Degraded', 1),
          { limits: [1, 1] },
        ),
        number(
          'Not synced',
          'none',
          'EdgeStores with a replica that is behind.',
          withCondition('Synced', 0),
          {
            limits: [1, 2],
          },
        ),
        number(
          'Scale-in blocked',
          'none',
          'EdgeStores with a replica that cannot be drained.',
          withCondition('ScaleInBlocked', 1),
          { limits: [1, 1] },
        ),
        number(
          'Draining',
          'none',
          'EdgeStores that are removing a replica. Each removes one at a time.',
          `sum(edgestore_resource_draining{${SELECTED}})`,
        ),
        lines('Replicas', 'none', 'Desired replicas, replicas of the StatefulSet, and ready replicas.', {
          '{{namespace}}/{{name}} {{state}}': `edgestore_resource_replicas{${SELECTED}}`,
        }),
        lines(
          'Primary',
          'none',
          'The ordinal of the pod that is the primary. It is -1 while there is none.',
          {
            '{{namespace}}/{{name}}': `edgestore_resource_primary_ordinal{${SELECTED}}`,
          },
        ),
        table(
          'Conditions',
          'none',
          '1 if the condition is True, otherwise 0.',
          `edgestore_resource_condition{${SELECTED}}`,
        ),
        table(
          'Certificates expire in',
          's',
          'The time until the certificate of a port expires.',
          `edgestore_resource_certificate_expiry_timestamp_seconds{${SELECTED}} - time()`,
          { limits: [14 * 86_400, 86_400] },
        ),
        table(
          'Backups overdue by',
          's',
          'The time since a scheduled backup was due, if none has succeeded since.',
          `clamp_min(time() - edgestore_resource_backup_due_timestamp_seconds{${SELECTED}}, 0)`,
          { limits: [3_600, 86_400] },
        ),
        lines('Phases', 'none', 'Number of EdgeStores by phase.', {
          '{{phase}}': 'max by (phase) (edgestore_resources)',
        }),
      ],
    },
    {
      title: 'Operator',
      panels: [
        number(
          'Leaders',
          'none',
          'Exactly one of the operator pods should be the leader.',
          // Without a value, Grafana would go on showing the last one.
          'sum(leader_election_master_status) or vector(0)',
          { limits: [1, 0] },
        ),
        number(
          'Queue wait',
          's',
          'How long EdgeStores wait to be reconciled, 99th percentile.',
          p99('workqueue_queue_duration_seconds', 'name'),
          { limits: [1, 10] },
        ),
        lines('Reconciliations', 'ops', 'Reconciliations by result.', {
          '{{controller}} {{result}}': rateBy('controller_runtime_reconcile_total', 'controller, result'),
        }),
        lines('Failed reconciliations', 'ops', 'Failed reconciliations. They are retried with backoff.', {
          '{{controller}}': rateBy('controller_runtime_reconcile_errors_total', 'controller'),
        }),
        lines('Reconciliation duration, 99th percentile', 's', 'Duration of a reconciliation.', {
          '{{controller}}': p99('controller_runtime_reconcile_time_seconds', 'controller'),
        }),
        lines('Queue length', 'short', 'EdgeStores waiting to be reconciled.', {
          '{{name}}': 'sum by (name) (workqueue_depth and on (instance) leader_election_master_status == 1)',
        }),
        lines('Apiserver requests', 'reqps', 'Requests to the apiserver by method and status code.', {
          '{{method}} {{code}}': `${rateBy('rest_client_requests_total', 'method, code')} > 0`,
        }),
        lines(
          'Applied objects',
          'ops',
          'Objects that were applied, or skipped because they were unchanged. An idle operator applies none.',
          { '{{kind}} {{result}}': rateBy('edgestore_operator_applies_total', 'kind, result') },
        ),
        lines('Replica requests', 'ops', 'Requests to replicas by outcome.', {
          '{{outcome}}': rateBy('edgestore_operator_replica_requests_total', 'outcome'),
        }),
        lines('Full lists', 'ops', 'Full lists of a resource, at startup and after expired watches.', {
          '{{resource}}': rateBy('edgestore_operator_relists_total', 'resource'),
        }),
      ],
    },
  ],
};
