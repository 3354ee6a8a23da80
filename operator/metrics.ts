/**
 * The operator's metrics. Where the meaning is the same, they have the names of controller-runtime and
 * client-go, so that existing dashboards work.
 */
import { Counter, Gauge, Histogram, Registry, collectDefaultMetrics } from 'prom-client';
import { kinds } from './desired/kinds.ts';

/** The range of controller-runtime: 5 ms to 60 s. */
const RECONCILE_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60];
/** The buckets of client-go's workqueue, without those below the resolution of Node's clock. */
const QUEUE_SECONDS = [1e-5, 1e-4, 1e-3, 1e-2, 1e-1, 1, 10, 100, 1_000];
const DRAIN_SECONDS = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1_800, 3_600];

/** What an apiserver, or a proxy before it, answers. */
const RESPONSE_CODES =
  '200 201 202 400 401 403 404 405 409 410 413 415 422 429 500 502 503 504 <error>'.split(' ');

export type OperatorMetrics = ReturnType<typeof createMetrics>;

/** @param withProcess also collect CPU, memory and event loop metrics of the process */
export function createMetrics(withProcess: boolean) {
  const registry = new Registry();
  const registers = [registry];
  const controller = ['controller'];
  const queue = ['name', 'controller'];
  const resource = ['namespace', 'name'];
  if (withProcess) collectDefaultMetrics({ register: registry });
  return {
    registry,
    reconciles: new Counter({
      name: 'controller_runtime_reconcile_total',
      help: 'Total number of reconciliations, by result: success, error or requeue_after.',
      labelNames: ['controller', 'result'],
      registers,
    }),
    reconcileErrors: new Counter({
      name: 'controller_runtime_reconcile_errors_total',
      help: 'Total number of failed reconciliations.',
      labelNames: controller,
      registers,
    }),
    reconcileSeconds: new Histogram({
      name: 'controller_runtime_reconcile_time_seconds',
      help: 'Duration of a reconciliation.',
      labelNames: controller,
      buckets: RECONCILE_SECONDS,
      registers,
    }),
    activeWorkers: new Gauge({
      name: 'controller_runtime_active_workers',
      help: 'Number of reconciliations in progress.',
      labelNames: controller,
      registers,
    }),
    maxWorkers: new Gauge({
      name: 'controller_runtime_max_concurrent_reconciles',
      help: 'Maximum number of concurrent reconciliations.',
      labelNames: controller,
      registers,
    }),
    queueDepth: new Gauge({
      name: 'workqueue_depth',
      help: 'Number of EdgeStores waiting in the work queue.',
      labelNames: queue,
      registers,
    }),
    queueAdds: new Counter({
      name: 'workqueue_adds_total',
      help: 'Total number of additions to the work queue.',
      labelNames: queue,
      registers,
    }),
    queueSeconds: new Histogram({
      name: 'workqueue_queue_duration_seconds',
      help: 'How long an EdgeStore waits in the work queue.',
      labelNames: queue,
      buckets: QUEUE_SECONDS,
      registers,
    }),
    workSeconds: new Histogram({
      name: 'workqueue_work_duration_seconds',
      help: 'How long processing an item from the work queue takes.',
      labelNames: queue,
      buckets: QUEUE_SECONDS,
      registers,
    }),
    queueRetries: new Counter({
      name: 'workqueue_retries_total',
      help: 'Total number of retries after a failure.',
      labelNames: queue,
      registers,
    }),
    requests: new Counter({
      name: 'rest_client_requests_total',
      help: 'Total number of requests to the apiserver, by status code, method and host.',
      labelNames: ['code', 'method', 'host'],
      registers,
    }),
    leader: new Gauge({
      name: 'leader_election_master_status',
      help: 'Whether this operator is the leader (1) or not (0).',
      labelNames: ['name'],
      registers,
    }),
    relists: new Counter({
      name: 'edgestore_operator_relists_total',
      help: 'Total number of full lists of a resource, at startup and after expired watches.',
      labelNames: ['resource'],
      registers,
    }),
    applies: new Counter({
      name: 'edgestore_operator_applies_total',
      help: 'Total number of objects that were applied, or skipped because they were unchanged.',
      labelNames: ['kind', 'result'],
      registers,
    }),
    replicaRequests: new Counter({
      name: 'edgestore_operator_replica_requests_total',
      help: 'Total number of requests to replicas, by outcome: ok, refused or unreachable.',
      labelNames: ['outcome'],
      registers,
    }),
    edgestores: new Gauge({
      name: 'edgestore_resources',
      help: 'Number of EdgeStores by phase (status.phase).',
      labelNames: ['phase'],
      registers,
    }),
    condition: new Gauge({
      name: 'edgestore_resource_condition',
      help: 'Whether a condition of an EdgeStore is True (1) or not (0).',
      labelNames: [...resource, 'type'],
      registers,
    }),
    replicas: new Gauge({
      name: 'edgestore_resource_replicas',
      help: 'Number of replicas of an EdgeStore: desired, current (in the StatefulSet) or ready.',
      labelNames: [...resource, 'state'],
      registers,
    }),
    primary: new Gauge({
      name: 'edgestore_resource_primary_ordinal',
      help: 'The ordinal of the pod that is the primary of an EdgeStore, or -1 if no ready pod is.',
      labelNames: resource,
      registers,
    }),
    certificateExpiry: new Gauge({
      name: 'edgestore_resource_certificate_expiry_timestamp_seconds',
      help: 'When the certificate of a port of an EdgeStore expires, in seconds since 1970.',
      labelNames: [...resource, 'port'],
      registers,
    }),
    backupSuccess: new Gauge({
      name: 'edgestore_resource_backup_last_success_timestamp_seconds',
      help: 'When the last successful backup of an EdgeStore ended, in seconds since 1970.',
      labelNames: resource,
      registers,
    }),
    backupDue: new Gauge({
      name: 'edgestore_resource_backup_due_timestamp_seconds',
      help: 'The first time of the schedule after the last successful backup, in seconds since 1970.',
      labelNames: resource,
      registers,
    }),
    draining: new Gauge({
      name: 'edgestore_resource_draining',
      help: 'Whether a replica of an EdgeStore is being removed (1) or not (0).',
      labelNames: resource,
      registers,
    }),
    drains: new Counter({
      name: 'edgestore_operator_drains_total',
      help: 'Total number of finished drains, by result: done or cancelled.',
      labelNames: ['result'],
      registers,
    }),
    drainSeconds: new Histogram({
      name: 'edgestore_operator_drain_duration_seconds',
      help: 'Time from the start of a drain until the replica has left the cluster.',
      labelNames: [],
      buckets: DRAIN_SECONDS,
      registers,
    }),
  };
}

/**
 * Creates the series of counters and histograms with the value 0: a rate misses the increase with which a
 * series appears.
 * @param host of the apiserver
 */
export function startAtZero(metrics: OperatorMetrics, controller: string, host: string): void {
  const queue = { name: controller, controller };
  for (const result of ['success', 'error', 'requeue_after'])
    metrics.reconciles.inc({ controller, result }, 0);
  metrics.reconcileErrors.inc({ controller }, 0);
  metrics.reconcileSeconds.zero({ controller });
  for (const counter of [metrics.queueAdds, metrics.queueRetries]) counter.inc(queue, 0);
  for (const histogram of [metrics.queueSeconds, metrics.workSeconds]) histogram.zero(queue);
  for (const method of ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'])
    for (const code of RESPONSE_CODES) metrics.requests.inc({ method, code, host }, 0);
  for (const { kind, plural } of Object.values(kinds)) {
    metrics.relists.inc({ resource: plural }, 0);
    for (const result of ['applied', 'unchanged']) metrics.applies.inc({ kind, result }, 0);
  }
  for (const outcome of ['ok', 'refused', 'unreachable']) metrics.replicaRequests.inc({ outcome }, 0);
  for (const result of ['done', 'cancelled']) metrics.drains.inc({ result }, 0);
  const collections = metrics.registry.getSingleMetric('nodejs_gc_duration_seconds') as Histogram | undefined;
  for (const kind of ['major', 'minor', 'incremental', 'weakcb']) collections?.zero({ kind });
}
